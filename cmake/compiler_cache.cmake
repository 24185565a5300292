# If ccache is installed, building the same sources again takes a minute, even in a new clone at the same path.

if(NOT DEFINED CCACHE)  # Look only once: a build that began to use it later would compile everything again.
  find_program(CCACHE ccache)
endif()
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # The precompiled header is a different file in each build. ccache compares this checksum of its content
  # instead.
  set(launcher ${CMAKE_COMMAND} -E env CCACHE_PCH_EXTSUM=1
    CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher})
  set(CMAKE_C_COMPILER_LAUNCHER ${launcher})
  set(ccache_is_used ON)
endif()

# precompile(TARGET HEADER): adds a target that precompiles the header, for others to reuse.
function(precompile target header)
  file(CONFIGURE OUTPUT ${target}.cpp CONTENT "")  # A target needs a source.
  add_library(${target} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp)
  target_link_libraries(${target} PRIVATE house_flags)
  target_precompile_headers(${target} PRIVATE ${header})
  if(NOT ccache_is_used)
    return()
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${header}
    ${PROJECT_SOURCE_DIR}/cmake/house_pch.hpp ${Boost_INCLUDE_DIRS}/boost/version.hpp ${CMAKE_CXX_COMPILER})
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -std=c++${CMAKE_CXX_STANDARD} ${flags} -E -P -dD ${header}
    OUTPUT_VARIABLE text ERROR_QUIET)
  string(SHA256 sum "${CMAKE_BUILD_TYPE} ${CMAKE_CXX_COMPILER_VERSION} ${text}")
  file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/cmake_pch.hxx.gch.sum ${sum})
endfunction()
