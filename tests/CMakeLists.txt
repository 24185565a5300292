# Each test has one label:
#   unit    the tests of the rooms, which need nothing but the build
#   main    the main job with real processes
#   all     everything else: real peers, browsers, hosts with systemd, benchmarks and fuzz targets
# The default target builds what the first two need. `all_tests` builds the rest.
add_custom_target(all_tests)

if(ROSTER_FUZZ)  # Another compiler, and nothing but the fuzz targets.
  add_subdirectory(fuzz)
  return()
endif()

set(hanging 900)  # After so many seconds a test hangs.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
  set(hanging 1800)
endif()

# Most tests wait more than they compute, so tests/run gives ctest three slots for each processor. PROCESSORS counts those slots.
set(most_of_a_processor 2)
set(one_processor 3)
ProcessorCount(processors)
math(EXPR all_processors "${one_processor} * ${processors}")

find_package(GTest REQUIRED)
include(GoogleTest)

# The tests link the product as it is. Their own code is hardly optimised, and that of the cases not at all.
# GoogleTest names the line that fails, so they need no debug information.
add_compile_options(-Og -g0)
precompile(tests_pch ${PROJECT_SOURCE_DIR}/cmake/tests_pch.hpp)
set(unoptimised -O0 $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-ffold-simple-inlines>)
target_compile_options(tests_pch PRIVATE ${unoptimised})
target_link_libraries(tests_pch PRIVATE GTest::gtest)

# room_test(NAME FOLDER [EXCEPT FOLDERS...] UNITS COUNT USES rooms...): a program with every *_test.cpp below FOLDER.
function(room_test name)
  cmake_parse_arguments(arg "" "UNITS" "USES" ${ARGN})
  find_sources(sources *_test.cpp ${arg_UNPARSED_ARGUMENTS})
  add_executable(${name} ${sources})
  target_compile_options(${name} PRIVATE ${unoptimised})
  compile_in_units(${name} tests_pch ${arg_UNITS})
  target_link_libraries(${name} PRIVATE ${arg_USES} tests_support GTest::gmock GTest::gtest_main)
  set(with_peers "*Apache*:*promtool*")  # A test that needs another program has it in its name.
  gtest_discover_tests(${name} TEST_FILTER -${with_peers} DISCOVERY_TIMEOUT 60 PROPERTIES LABELS unit TIMEOUT ${hanging})
  gtest_discover_tests(${name} TEST_FILTER ${with_peers} DISCOVERY_TIMEOUT 60 PROPERTIES LABELS all TIMEOUT ${hanging})
endfunction()

room_test(agent_test agent EXCEPT agent/cli agent/main UNITS 3 USES agent)
target_compile_definitions(agent_test PRIVATE TEMPLATES="${PROJECT_SOURCE_DIR}/packaging/templates/")
room_test(agent_main_test agent/main UNITS 1 USES agent_main module_list)
room_test(coord_test coord EXCEPT coord/simulation UNITS 2 USES coord engine_scenarios)
room_test(dns_test dns UNITS 1 USES dns PkgConfig::ldns)
if(NOT ROSTER_WITHOUT)  # These test the routes and commands of all modules.
  room_test(modules_test modules UNITS 1 USES module_list)
  room_test(http_test http UNITS 1 USES module_list)
  room_test(agent_cli_test agent/cli UNITS 1 USES module_list)
  target_compile_definitions(agent_cli_test PRIVATE COMMANDS="${PROJECT_SOURCE_DIR}")
endif()
room_test(nss_roster_test packaging/nss UNITS 1 USES nss_roster_inside)

find_sources(support *.cpp support)
add_library(tests_support STATIC ${support})
compile_in_units(tests_support house_pch 1)
target_link_libraries(tests_support PUBLIC coord GTest::gtest)

add_library(engine_scenarios OBJECT coord/raft/engine_scenarios.c)  # C: see coord/raft/raft_bridge.c
target_link_libraries(engine_scenarios PRIVATE house_flags raft)

add_executable(house_test house_test.cpp)
target_link_libraries(house_test PRIVATE house_flags GTest::gtest_main)
target_compile_options(house_test PRIVATE -O1)  # It matches every line of the project.
target_compile_definitions(house_test PRIVATE HOUSE_ROOT="${PROJECT_SOURCE_DIR}")
gtest_discover_tests(house_test PROPERTIES LABELS unit)

# Clusters on simulated machines, from seeds; minutes by hand: see its first lines. Repair and shares are among their users.
# They are slow under TSan, which could find nothing in them because they have one thread.
if(NOT fleet IN_LIST ROSTER_WITHOUT AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  find_sources(simulation *.cpp coord/simulation)
  add_executable(simulation_test ${simulation})
  compile_in_units(simulation_test house_pch 1)
  target_link_libraries(simulation_test PRIVATE modules tests_support)
  gtest_discover_tests(simulation_test DISCOVERY_TIMEOUT 60 PROPERTIES LABELS unit TIMEOUT 1800 COST 300 PROCESSORS ${all_processors})
endif()

add_subdirectory(system)
if(NOT ROSTER_WITHOUT AND NOT ROSTER_PORTABLE AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  add_subdirectory(simulation)  # It needs all modules, replaces functions of shared libraries, and runs one thread at a time.
endif()
add_subdirectory(bench EXCLUDE_FROM_ALL)
add_subdirectory(fuzz EXCLUDE_FROM_ALL)
