if(ROSTER_FUZZ)  # Another compiler, and nothing but the fuzz targets.
  add_subdirectory(fuzz)
  return()
endif()

# After so many seconds a test hangs. Under a sanitizer all takes several times as long.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
  set(hanging 1800)
else()
  set(hanging 600)
  add_compile_options(-g0)  # GoogleTest names the line that fails. This saves a seventh of the time to compile.
endif()

find_package(GTest REQUIRED)
include(GoogleTest)

file(GLOB support CONFIGURE_DEPENDS support/*.cpp)
add_library(tests_support STATIC ${support})
target_link_libraries(tests_support PUBLIC coord_server coord_recipe GTest::gtest)
precompile(tests_support ${PROJECT_SOURCE_DIR}/cmake/tests_pch.hpp)

add_executable(house_test house_test.cpp)
target_link_libraries(house_test PRIVATE house_flags GTest::gtest_main)
target_compile_definitions(house_test PRIVATE HOUSE_ROOT="${PROJECT_SOURCE_DIR}")
gtest_discover_tests(house_test PROPERTIES LABELS quick)

room_test(coord_base_test coord/base USES coord_base)
room_test(coord_proto_test coord/proto USES coord_proto)
room_test(coord_tree_test coord/tree USES coord_tree)
room_test(coord_raft_test coord/raft USES coord_raft)
add_library(engine_scenarios OBJECT coord/raft/engine_scenarios.c)  # C: see coord/raft/raft_bridge.c
target_link_libraries(engine_scenarios PRIVATE house_flags raft)
target_sources(coord_raft_test PRIVATE $<TARGET_OBJECTS:engine_scenarios>)
room_test(coord_server_test coord/server USES coord_server)
room_test(coord_client_test coord/client USES coord_client coord_server)
room_test(coord_recipe_test coord/recipe USES coord_recipe coord_server)
room_test(agent_test agent/model agent/net agent/host agent/config agent/sources agent/registry
  agent/dns_updates agent/catalog agent/following agent/journal agent/consul agent/checks agent/sinks agent/rights agent/authority
  agent/coordination agent/overview agent/shares agent/orders agent/repair agent/files USES agent coord_server)
target_compile_definitions(agent_test PRIVATE TEMPLATES="${PROJECT_SOURCE_DIR}/packaging/templates/")
room_test(agent_cli_test agent/cli BELOW agent/cli/services agent/cli/programs agent/cli/fleet agent/cli/cluster
  agent/cli/host agent/cli/resolver USES agent_cli)
target_compile_definitions(agent_cli_test PRIVATE COMMANDS="${PROJECT_SOURCE_DIR}/agent/cli")
room_test(dns_test dns dns/wire dns/names dns/answering dns/forward dns/update dns/transfer
  USES dns PkgConfig::ldns)
room_test(http_test http http/api http/page USES http)
room_test(nss_roster_test packaging/nss USES nss_roster_inside)

# Clusters on simulated machines, from seeds; minutes by hand: see its first lines.
in_units(simulation ${CMAKE_CURRENT_SOURCE_DIR}/coord/simulation *.cpp 12)
add_executable(simulation_test coord/simulation_test.cpp ${simulation})
target_link_libraries(simulation_test PRIVATE agent coord_server house tests_support GTest::gtest)
compile_in_units(simulation_test tests_support)
gtest_discover_tests(simulation_test PROPERTIES LABELS cluster TIMEOUT 1800 COST 200 PROCESSORS 2 DISCOVERY_TIMEOUT 60)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/system/CMakeLists.txt)
  add_subdirectory(system)
endif()
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/bench/CMakeLists.txt)
  add_subdirectory(bench)
endif()
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/CMakeLists.txt)
  add_subdirectory(fuzz)
endif()
