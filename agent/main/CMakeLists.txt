find_sources(sources *.cpp .)
list(FILTER sources EXCLUDE REGEX /main.cpp$)
add_library(agent_main STATIC ${sources})
target_link_libraries(agent_main PUBLIC agent_cli dns http)
compile_in_units(agent_main house_pch 1)

# Tests build an agent without this.
add_library(program_main OBJECT main.cpp)
target_link_libraries(program_main PUBLIC agent_main)
target_precompile_headers(program_main REUSE_FROM house_pch)
foreach(target agent_main program_main)
  target_compile_options(${target} PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og>)
endforeach()

add_executable(roster)
target_link_libraries(roster PRIVATE program_main module_list)
set(CMAKE_LINK_DEPENDS_USE_LINKER OFF)  # Newer versions of CMake would use the next option themselves.
target_link_options(roster PRIVATE LINKER:--dependency-file=$<TARGET_FILE:roster>.inputs)  # for packaging/notices
if(CMAKE_CXX_FLAGS MATCHES "--coverage")
  target_sources(roster PRIVATE ${PROJECT_SOURCE_DIR}/cmake/save_counts.c)
endif()

# The same objects without any module, for the tests.
add_executable(roster_without_modules EXCLUDE_FROM_ALL)
target_link_libraries(roster_without_modules PRIVATE program_main empty_module_list)

set_target_properties(roster roster_without_modules PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
