find_sources(sources *.cpp .)
add_library(agent_main OBJECT ${sources})
target_link_libraries(agent_main PUBLIC agent_cli dns http)
target_compile_options(agent_main PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og>)
compile_in_units(agent_main house_pch 1)

add_executable(roster)
target_link_libraries(roster PRIVATE agent_main module_list)

# The same objects without any module, for the tests.
add_executable(roster_without_modules EXCLUDE_FROM_ALL)
target_link_libraries(roster_without_modules PRIVATE agent_main empty_module_list)

set_target_properties(roster roster_without_modules PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
