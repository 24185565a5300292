# How the rooms are built. A room has all sources in its folders, and one precompiled header serves all rooms.
# Their tests have a second one.

# All targets share these flags, because the precompiled header needs the same flags everywhere.
add_library(house_flags INTERFACE)
if(ROSTER_WERROR)
  target_compile_options(house_flags INTERFACE
    -Werror -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion
    $<$<COMPILE_LANGUAGE:CXX>:-Wold-style-cast -Woverloaded-virtual>
    $<$<CXX_COMPILER_ID:GNU>:-Wduplicated-cond -Wlogical-op>
    $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-mismatched-new-delete>)  # g++ 12 gives false warnings for coroutines
else()
  target_compile_options(house_flags INTERFACE -w)  # Without warnings, compiling takes 10 % less time.
endif()
# GCC spends a tenth of its time collecting garbage. Where memory is plentiful, it begins at 2 GiB instead of 128 MiB.
cmake_host_system_information(RESULT machine QUERY TOTAL_PHYSICAL_MEMORY NUMBER_OF_LOGICAL_CORES)
list(JOIN machine / mebibytes_per_core)
math(EXPR mebibytes_per_core ${mebibytes_per_core})
if(mebibytes_per_core GREATER 6000)
  target_compile_options(house_flags INTERFACE
    $<$<COMPILE_LANG_AND_ID:CXX,GNU>:--param=ggc-min-heapsize=2097152>)
endif()
# The hardening that Debian uses for its packages (dpkg-buildflags), and control-flow protection: CET on
# x86-64, BTI and PAC on arm64. FORTIFY_SOURCE needs optimisation.
target_compile_options(house_flags INTERFACE
  -fstack-protector-strong -fstack-clash-protection -Wformat -Werror=format-security
  $<$<NOT:$<CONFIG:Debug>>:-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2>)
target_link_options(house_flags INTERFACE -Wl,-z,relro,-z,now)
find_program(LLD ld.lld)  # With debug information, it links five times as fast.
if(LLD)
  target_link_options(house_flags INTERFACE $<$<CONFIG:Debug>:-fuse-ld=lld>)
endif()
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|amd64")
  target_compile_options(house_flags INTERFACE -fcf-protection)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  target_compile_options(house_flags INTERFACE -mbranch-protection=standard)
endif()
if(ROSTER_FUZZ)  # All rooms are instrumented for coverage. Only fuzz targets link libFuzzer and its main().
  # Clang 14 cannot assemble coroutines with -fsanitize=function.
  set(fuzz_sanitizers -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize=function
    -fno-sanitize-recover=all)
  target_compile_options(house_flags INTERFACE ${fuzz_sanitizers})
  target_link_options(house_flags INTERFACE ${fuzz_sanitizers})
endif()
target_compile_definitions(house_flags INTERFACE
  _GLIBCXX_ASSERTIONS BOOST_ASIO_SEPARATE_COMPILATION BOOST_ASIO_NO_DEPRECATED
  BOOST_BEAST_SEPARATE_COMPILATION SPDLOG_FMT_EXTERNAL
  ROSTER_VERSION="0.1.0")
target_include_directories(house_flags INTERFACE ${PROJECT_SOURCE_DIR})
target_include_directories(house_flags SYSTEM INTERFACE ${CLI11_INCLUDE} ${MUSTACHE_INCLUDE})
target_link_libraries(house_flags INTERFACE Boost::headers OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
if(ROSTER_PORTABLE)  # Use spdlog, fmt and toml++ as header-only libraries.
  target_compile_definitions(house_flags INTERFACE FMT_HEADER_ONLY)
else()
  target_compile_definitions(house_flags INTERFACE SPDLOG_COMPILED_LIB)
  target_link_libraries(house_flags INTERFACE spdlog::spdlog tomlplusplus::tomlplusplus)
endif()

# The header-only parts of Boost, compiled once, and the precompiled header.
add_library(house STATIC ${PROJECT_SOURCE_DIR}/cmake/boost_sources.cpp)
target_link_libraries(house PUBLIC house_flags)
precompile(house ${PROJECT_SOURCE_DIR}/cmake/house_pch.hpp)

# in_units(OUTPUT FOLDERS PATTERN SIZE): finds the sources in FOLDERS, without their subfolders. SIZE of them are
# compiled together, because their common headers take longer to compile than the sources. So names in
# anonymous namespaces must be unique within FOLDERS.
function(in_units output folders pattern size)
  list(GET folders 0 folder)
  list(TRANSFORM folders APPEND /${pattern})
  file(GLOB found CONFIGURE_DEPENDS ${folders})
  set(place 0)
  foreach(source ${found})
    math(EXPR unit "${place} / ${size}")
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP "${folder}_${unit}")
    math(EXPR place "${place} + 1")
  endforeach()
  set(${output} ${found} PARENT_SCOPE)
endfunction()
# Small units are faster after a change to one source. Large ones are faster for a complete build.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  set(room_unit 12)
else()
  set(room_unit 48)
endif()

# compile_in_units(TARGET OWNER): OWNER is the target whose precompiled header it uses.
function(compile_in_units target owner)
  target_precompile_headers(${target} REUSE_FROM ${owner})
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  # In a unit, GCC treats the sources as headers and warns about types in their anonymous namespaces.
  target_compile_options(${target} PRIVATE
    $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)
endfunction()

# room(NAME FOLDERS... [BELOW FOLDERS...] [TOGETHER FOLDERS...] [OPTIMISE -O1] USES rooms and libraries...)
# BELOW: subfolders of the first folder that are compiled together with it.
# TOGETHER: further folders, each with a namespace of its own. Except in a debug build they share units, because
# each unit compiles the same templates of Asio and the standard library again.
# OPTIMISE: a lower level than -O2 for rooms that do not need it. -O1 takes 80 % of the time to compile, -Og
# 67 %.
function(room name)
  cmake_parse_arguments(arg "" "OPTIMISE" "BELOW;TOGETHER;USES" ${ARGN})
  set(sources)
  set(bridges)
  if(CMAKE_BUILD_TYPE STREQUAL "Debug")
    list(APPEND arg_UNPARSED_ARGUMENTS ${arg_TOGETHER})
  elseif(arg_TOGETHER)
    in_units(sources "${arg_TOGETHER}" *.cpp ${room_unit})
  endif()
  foreach(folder ${arg_UNPARSED_ARGUMENTS})
    set(folders ${folder} ${arg_BELOW})
    in_units(found "${folders}" *.cpp ${room_unit})
    list(APPEND sources ${found})
    file(GLOB found CONFIGURE_DEPENDS ${folder}/*.c)
    list(APPEND bridges ${found})
  endforeach()
  if(NOT sources)
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE house ${arg_USES})
    return()
  endif()
  add_library(${name} STATIC ${sources})
  target_link_libraries(${name} PUBLIC house ${arg_USES})
  compile_in_units(${name} house)
  if(arg_OPTIMISE)
    target_compile_options(${name} PRIVATE $<$<NOT:$<CONFIG:Debug>>:${arg_OPTIMISE}>)
  endif()
  if(bridges)  # C sources cannot use the precompiled header.
    add_library(${name}_bridge OBJECT ${bridges})
    target_link_libraries(${name}_bridge PRIVATE house_flags ${arg_USES})
    target_sources(${name} PRIVATE $<TARGET_OBJECTS:${name}_bridge>)
  endif()
endfunction()

# room_test(NAME FOLDERS... USES rooms...): a program with every *_test.cpp in the FOLDERS, without subfolders.
function(room_test name)
  cmake_parse_arguments(arg "" "" "BELOW;USES" ${ARGN})
  set(sources)
  foreach(folder ${arg_UNPARSED_ARGUMENTS})
    set(folders ${folder} ${arg_BELOW})
    in_units(found "${folders}" *_test.cpp 12)
    list(APPEND sources ${found})
  endforeach()
  if(NOT sources)
    return()
  endif()
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${arg_USES} house tests_support GTest::gmock GTest::gtest_main)
  compile_in_units(${name} tests_support)
  set_target_properties(${name} PROPERTIES  # A local name may exist at file scope in another test of the unit.
    UNITY_BUILD_CODE_BEFORE_INCLUDE "#pragma GCC diagnostic ignored \"-Wshadow\"")
  gtest_discover_tests(${name} PROPERTIES LABELS quick DISCOVERY_TIMEOUT 60)
endfunction()
