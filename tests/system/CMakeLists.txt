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
option(ROSTER_TEST_ASKED "Run all tests of DNS and HTTP also with agents that follow what they are asked for" OFF)
set(ASKED dns_names dns_routes dns_stranger consul_clients guard
  bad_input command_line dns_secondaries dns_update drain end_to_end forwarder haproxy host_resolvers journal lock
  name_links names nss_roster one_address page page_input page_tls rights stub_resolvers)
if(NOT ROSTER_TEST_ASKED)
  list(SUBLIST ASKED 0 5 ASKED)
endif()
list(TRANSFORM ASKED APPEND _test)
foreach(name ${ASKED})
  add_test(NAME system.asked.${name} COMMAND ${SYSTEM_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py -v
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(system.asked.${name} PROPERTIES LABELS system TIMEOUT ${hanging} COST 30
    ENVIRONMENT "ROSTER_BINARY=$<TARGET_FILE:roster>;PYTHONDONTWRITEBYTECODE=1;TEST_FOLLOW=asked")
endforeach()
set_tests_properties(system.sinks_test PROPERTIES COST 200)
set_tests_properties(system.readme_test system.rolling_test system.standby_test PROPERTIES COST 100)
set_tests_properties(system.repair_test PROPERTIES COST 150)
