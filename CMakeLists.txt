cmake_minimum_required(VERSION 3.25...4.4)
project(roster VERSION 0.6.0 LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # Roster has no C++ modules, and CMake joins no scanned sources into units.
set(CMAKE_C_STANDARD 23)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
option(ROSTER_WERROR "Treat warnings as errors (for developers)" OFF)
option(ROSTER_SMALL_UNITS "Compile in small units: slower at first, faster after a change (for developers)" OFF)
option(ROSTER_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(ROSTER_PORTABLE "Statically link the libraries that differ between distributions" OFF)
option(ROSTER_FASTEST "Optimise every room fully, and again at link time: the slowest build (for packages)" OFF)
option(BUILD_TESTING "Build the tests" ON)
# Assertions stay enabled in every build: a fast program with wrong results is useless.
string(REPLACE "-DNDEBUG" "" CMAKE_CXX_FLAGS_RELWITHDEBINFO "${CMAKE_CXX_FLAGS_RELWITHDEBINFO}")
string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_RELWITHDEBINFO "${CMAKE_C_FLAGS_RELWITHDEBINFO}")

include(cmake/dependencies.cmake)
include(cmake/compiler_cache.cmake)
include(cmake/compile_jobs.cmake)
include(cmake/room.cmake)
include(cmake/release.cmake)

enable_testing()
# Ninja begins with the first. The largest units come first, so that no processor waits for one at the end.
add_subdirectory(agent)
add_subdirectory(modules)
add_subdirectory(coord)
add_subdirectory(http)
add_subdirectory(dns)
add_subdirectory(agent/main)

include(cmake/install.cmake)
add_subdirectory(packaging/nss)

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()

# Formats the sources in git. tests/lint checks them.
add_custom_target(format COMMAND git ls-files *.cpp *.hpp *.c *.h | xargs clang-format -i
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} VERBATIM COMMENT "clang-format")
