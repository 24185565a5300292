# How the rooms are built. A room has all sources in its folders, and one precompiled header serves all rooms.
# Their tests have a second one.

# All targets share these flags, because the precompiled header needs the same flags everywhere.
add_library(house_flags INTERFACE)
if(ROSTER_WERROR)
  target_compile_options(house_flags INTERFACE
    -Werror -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion
    $<$<COMPILE_LANGUAGE:CXX>:-Wold-style-cast -Woverloaded-virtual>
    $<$<CXX_COMPILER_ID:GNU>:-Wduplicated-cond -Wlogical-op -Wshadow=local>  # A unit shares the names at file scope.
    $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-mismatched-new-delete>  # g++ 12 gives false warnings for coroutines,
    $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-maybe-uninitialized -Wno-restrict>  # and for std::optional and std::string.
    $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-dangling-reference>)  # g++ 16 suspects a returned reference if any argument is a temporary.
else()
  target_compile_options(house_flags INTERFACE -w)  # Without warnings, compiling takes 10 % less time.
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
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13)
    # -O2 implies these. Without them, the precompiled header would not fit the rooms with a lower level.
    target_compile_options(house_flags INTERFACE -munroll-only-small-loops -mvzeroupper)
  endif()
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  target_compile_options(house_flags INTERFACE -mbranch-protection=standard)
endif()
if(ROSTER_FASTEST)
  target_compile_options(house_flags INTERFACE -O2)  # It comes after a room's own level, so it wins.
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
  foreach(language C CXX)  # Otherwise GCC gives the sections of each object random names.
    string(APPEND CMAKE_${language}_COMPILE_OBJECT " -frandom-seed=<OBJECT>")
  endforeach()
endif()
if(ROSTER_FUZZ)  # All rooms are instrumented for coverage. Only fuzz targets link libFuzzer and its main().
  set(fuzz_sanitizers -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all)
  target_compile_options(house_flags INTERFACE ${fuzz_sanitizers})
  target_link_options(house_flags INTERFACE ${fuzz_sanitizers})
endif()
target_compile_definitions(house_flags INTERFACE
  _GLIBCXX_ASSERTIONS BOOST_ASIO_SEPARATE_COMPILATION BOOST_ASIO_NO_DEPRECATED
  BOOST_BEAST_SEPARATE_COMPILATION SPDLOG_FMT_EXTERNAL)
target_include_directories(house_flags INTERFACE ${PROJECT_SOURCE_DIR})
target_include_directories(house_flags SYSTEM INTERFACE ${CLI11_INCLUDE} ${MUSTACHE_INCLUDE} ${PROTOZERO_INCLUDE})
target_link_libraries(house_flags INTERFACE Boost::headers OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
if(ROSTER_PORTABLE)  # Use spdlog, fmt and toml++ as header-only libraries.
  target_compile_definitions(house_flags INTERFACE FMT_HEADER_ONLY)
else()
  target_compile_definitions(house_flags INTERFACE SPDLOG_COMPILED_LIB)
  target_link_libraries(house_flags INTERFACE spdlog::spdlog tomlplusplus::tomlplusplus)
endif()

# The header-only parts of Boost, compiled once, and the precompiled header. They are compiled side by side.
add_library(house STATIC ${PROJECT_SOURCE_DIR}/cmake/boost_sources.cpp ${PROJECT_SOURCE_DIR}/cmake/older_libstdcxx.cpp)
target_link_libraries(house PUBLIC house_flags)
precompile(house_pch ${PROJECT_SOURCE_DIR}/cmake/house_pch.hpp)

# describe_for_editors(TARGET SOURCES...): gives each source an entry of its own in compile_commands.json, which otherwise has only
# the units. Nothing builds these objects.
function(describe_for_editors target)
  add_library(${target}_for_editors OBJECT EXCLUDE_FROM_ALL ${ARGN})
  target_compile_definitions(${target}_for_editors PRIVATE $<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS>)
  target_include_directories(${target}_for_editors PRIVATE $<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>)
endfunction()

# compile_in_units(TARGET OWNER COUNT): compiles the sources of the target as COUNT units of about the same size, or a
# multiple of that on a large machine, with the precompiled header of OWNER.
# Every unit instantiates and optimises the same templates again, so few units take the least processor time.
# A folder is never divided. Names in anonymous namespaces must be unique within a unit.
function(compile_in_units target owner count)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cpp$")
  describe_for_editors(${target} ${sources})
  math(EXPR count "${count} * ${parts_of_a_unit}")
  set(total 0)
  foreach(source ${sources})
    file(SIZE ${source} bytes)
    math(EXPR total "${total} + ${bytes}")
  endforeach()
  set(before 0)
  foreach(source ${sources})
    cmake_path(GET source PARENT_PATH folder)
    string(MAKE_C_IDENTIFIER ${folder} folder)
    if(NOT DEFINED unit_of_${folder})
      math(EXPR unit_of_${folder} "${before} * ${count} / ${total}")
      set(place_in_${folder} 0)
    endif()
    set(unit ${unit_of_${folder}})
    if(ROSTER_SMALL_UNITS)
      math(EXPR unit "${place_in_${folder}} / 12")
      math(EXPR place_in_${folder} "${place_in_${folder}} + 1")
      string(PREPEND unit ${folder}_)
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP "unit_${unit}")
    file(SIZE ${source} bytes)
    math(EXPR before "${before} + ${bytes}")
  endforeach()
  target_precompile_headers(${target} REUSE_FROM ${owner})
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  # In a unit, GCC treats the sources as headers and warns about types in their anonymous namespaces.
  target_compile_options(${target} PRIVATE $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)
endfunction()

# find_sources(OUTPUT PATTERN FOLDERS... [EXCEPT FOLDERS...]): the sources in these folders and below.
function(find_sources output pattern)
  cmake_parse_arguments(arg "" "" "EXCEPT" ${ARGN})
  list(TRANSFORM arg_UNPARSED_ARGUMENTS APPEND /${pattern})
  file(GLOB_RECURSE found CONFIGURE_DEPENDS ${arg_UNPARSED_ARGUMENTS})
  list(TRANSFORM found REPLACE "/\\./" /)
  foreach(folder ${arg_EXCEPT})
    file(GLOB_RECURSE others ${folder}/${pattern})
    list(REMOVE_ITEM found ${others})
  endforeach()
  set(${output} ${found} PARENT_SCOPE)
endfunction()

# room(NAME FOLDER [EXCEPT FOLDERS...] UNITS COUNT OPTIMISE -O1 USES rooms and libraries...)
# OPTIMISE: the level of a release build. -O1 takes 80 % of the time of -O2 to compile, -Og 67 %.
function(room name)
  cmake_parse_arguments(arg "" "UNITS;OPTIMISE" "USES" ${ARGN})
  find_sources(sources *.cpp ${arg_UNPARSED_ARGUMENTS})
  add_library(${name} STATIC ${sources})
  target_link_libraries(${name} PUBLIC house ${arg_USES})
  target_compile_options(${name} PRIVATE $<$<NOT:$<CONFIG:Debug>>:${arg_OPTIMISE}>)
  compile_in_units(${name} house_pch ${arg_UNITS})
endfunction()
