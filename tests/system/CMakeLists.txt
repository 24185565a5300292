# The real binary against the real world: each *_test.py here is one test, run by Debian's Python.
# They wait more than they compute and share nothing, so ctest -j runs them side by side, the longest (COST) first.
# core/ has those of the coordination core alone, with stock clients; recipes/ what others built upon those.
find_program(SYSTEM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)
add_subdirectory(core)
add_subdirectory(recipes)

file(GLOB scripts CONFIGURE_DEPENDS *_test.py)
foreach(script ${scripts})
  get_filename_component(name ${script} NAME_WE)
  add_test(NAME system.${name} COMMAND ${SYSTEM_PYTHON} ${script} -v WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(system.${name} PROPERTIES LABELS system TIMEOUT ${hanging} COST 30
    ENVIRONMENT "ROSTER_BINARY=$<TARGET_FILE:roster>;PYTHONDONTWRITEBYTECODE=1")
endforeach()
foreach(name dns_names_test dns_routes_test dns_stranger_test consul_clients_test guard_test)
  add_test(NAME system.asked.${name} COMMAND ${SYSTEM_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py -v
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(system.asked.${name} PROPERTIES LABELS system TIMEOUT ${hanging} COST 30
    ENVIRONMENT "ROSTER_BINARY=$<TARGET_FILE:roster>;PYTHONDONTWRITEBYTECODE=1;TEST_FOLLOW=asked")
endforeach()
set_tests_properties(system.sinks_test PROPERTIES COST 200)
set_tests_properties(system.readme_test system.rolling_test system.standby_test PROPERTIES COST 100)
set_tests_properties(system.repair_test PROPERTIES COST 150)
