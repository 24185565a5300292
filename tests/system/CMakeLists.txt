# The real binary against the real world: each *_test.py here is one test, run by Debian's Python.
# They wait more than they compute and share nothing, so ctest -j runs them side by side, the longest (COST) first.
# core/ has those of the coordination core alone, with stock clients; recipes/ what others built upon those;
# tools/ what people run on Consul.
find_program(SYSTEM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)

# script_test(NAME LABEL SCRIPT ARGUMENTS...)
function(script_test name label script)
  add_test(NAME ${name} COMMAND ${SYSTEM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS "${label}" TIMEOUT ${hanging} COST 30
    ENVIRONMENT "ROSTER_BINARY=$<TARGET_FILE:roster>;PYTHONDONTWRITEBYTECODE=1")
endfunction()

add_subdirectory(core EXCLUDE_FROM_ALL)
add_subdirectory(recipes)
add_subdirectory(tools)

set(main_job main_job_test command_line_test summary_test)  # They need no package beyond `packaging/install-deps test`.
if(ROSTER_WITHOUT)
  list(REMOVE_ITEM main_job command_line_test)  # It tries the commands of all modules.
endif()
file(GLOB scripts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *_test.py)
list(REMOVE_ITEM scripts end_to_end_test.py without_modules_test.py xds_clients_test.py)
foreach(script ${scripts})
  cmake_path(GET script STEM name)
  if(name IN_LIST main_job)
    script_test(system.${name} main ${script} -v)
  else()
    script_test(system.${name} all ${script} -v)
  endif()
endforeach()
script_test(system.end_to_end_test main end_to_end_test.py -v OnTheEmbeddedCore)
script_test(system.apache.end_to_end_test all end_to_end_test.py -v OnApacheZooKeeper)
script_test(tools.xds_clients_test "slow;tools" xds_clients_test.py -v)

add_dependencies(all_tests roster_without_modules)
foreach(name without_modules_test main_job_test)
  script_test(system.no_modules.${name} all ${name}.py -v)
  set_property(TEST system.no_modules.${name} APPEND PROPERTY ENVIRONMENT "ROSTER_BINARY=$<TARGET_FILE:roster_without_modules>")
endforeach()

option(ROSTER_TEST_ASKED "Run all tests of DNS and HTTP also with agents that follow what they are asked for" OFF)
set(ASKED dns_names dns_routes dns_stranger consul_clients guard site_names prepared_queries
  bad_input command_line dns_secondaries dns_update drain end_to_end forwarder haproxy host_resolvers journal lock
  name_links names nss_roster one_address page page_input page_tls rights stub_resolvers)
if(NOT ROSTER_TEST_ASKED)
  list(SUBLIST ASKED 0 7 ASKED)
endif()
foreach(name ${ASKED})
  script_test(system.asked.${name}_test all ${name}_test.py -v)
  set_property(TEST system.asked.${name}_test APPEND PROPERTY ENVIRONMENT TEST_FOLLOW=asked)
endforeach()

# declare(PROPERTY VALUE NAMES...)
function(declare property value)
  foreach(name ${ARGN})
    set_tests_properties(system.${name}_test PROPERTIES ${property} ${value})
  endforeach()
endfunction()
declare(COST 200 bridge haproxy_3 replays sinks)
declare(COST 100 cluster_faults cluster_network findings guide hosts import_stages jobs join kubernetes named_servers openapi outages
  real_clients repair rolling site_failover sites standby xds)
# These start early. Otherwise ctest would give each slot that becomes free to a lighter test, and run them last.
set(heavy ansible_role compose containers image kv_export lint page page_edit page_input page_tls release resolver_service service units)
declare(PROCESSORS ${most_of_a_processor} ${heavy})
declare(COST 150 ${heavy})
