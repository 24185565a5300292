# The core alone, against stock clients: kazoo and ZooKeeper's own C client.
add_executable(core_for_tests core_main.cpp)
target_link_libraries(core_for_tests PRIVATE coord)
target_precompile_headers(core_for_tests REUSE_FROM house_pch)

foreach(program c_client_test c_client_faults_test)
  add_executable(${program} ${program}.cpp)
  target_compile_definitions(${program} PRIVATE THREADED)
  target_link_libraries(${program} PRIVATE house_flags zookeeper_mt)
endforeach()
add_dependencies(all_tests core_for_tests c_client_test c_client_faults_test)

foreach(name kazoo quota kill_loop differential upgrade)
  script_test(core.${name}_test all ${name}_test.py)
  set_property(TEST core.${name}_test APPEND PROPERTY ENVIRONMENT "CORE_BINARY=$<TARGET_FILE:core_for_tests>")
endforeach()
script_test(core.c_client_test all core_process.py $<TARGET_FILE:core_for_tests> $<TARGET_FILE:c_client_test>)
set_tests_properties(core.differential_test PROPERTIES COST 120)
