# Whole fleets in one process: README.md explains them.
find_sources(sources *.cpp simulator)
add_executable(fleet_simulator ${sources})
compile_in_units(fleet_simulator house_pch 1)
target_link_libraries(fleet_simulator PRIVATE agent_main module_list ${CMAKE_DL_LIBS})
target_compile_options(fleet_simulator PRIVATE $<$<NOT:$<CONFIG:Debug>>:-O2>)

find_program(PYTHON python3 REQUIRED)  # Unlike the system tests, these need none of Debian's modules.
foreach(name simulator_test replacement_test seeds_test silent_hosts_test times_test)
  add_test(NAME simulation.${name} COMMAND ${PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py -v)
  set_tests_properties(simulation.${name} PROPERTIES LABELS unit TIMEOUT ${hanging} COST 200 PROCESSORS ${one_processor}
    ENVIRONMENT "FLEET_SIMULATOR=$<TARGET_FILE:fleet_simulator>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/system")
endforeach()
set_tests_properties(simulation.seeds_test PROPERTIES COST 300 PROCESSORS ${all_processors})
