# Benchmarks. The tests below only check that they run.
add_executable(tree_bench tree_bench.cpp)
target_link_libraries(tree_bench PRIVATE coord_tree house)
target_precompile_headers(tree_bench REUSE_FROM house)

add_executable(coord_load coord_load.cpp load_client.cpp)
target_link_libraries(coord_load PRIVATE coord_proto house)
target_precompile_headers(coord_load REUSE_FROM house)

add_test(NAME bench.coord_smoke
  COMMAND ${SYSTEM_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/coord_bench.py --smoke ${CMAKE_BINARY_DIR})
set_tests_properties(bench.coord_smoke PROPERTIES LABELS system TIMEOUT ${hanging} COST 20
  ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1")

add_test(NAME bench.cluster_smoke
  COMMAND ${SYSTEM_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/cluster_bench.py --smoke --build ${CMAKE_BINARY_DIR}
    cut snapshot dns)
set_tests_properties(bench.cluster_smoke PROPERTIES LABELS system TIMEOUT ${hanging} COST 20
  ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1")

add_executable(reread_bench reread_bench.cpp load_client.cpp)
target_link_libraries(reread_bench PRIVATE coord_recipe coord_server tests_support house)
target_precompile_headers(reread_bench REUSE_FROM house)

add_executable(follow_bench follow_bench.cpp simulated_followers.cpp)
target_link_libraries(follow_bench PRIVATE coord_recipe coord_server tests_support house)
target_precompile_headers(follow_bench REUSE_FROM house)

add_executable(journal_bench journal_bench.cpp)
target_link_libraries(journal_bench PRIVATE agent house)
target_precompile_headers(journal_bench REUSE_FROM house)

add_executable(simulated_hosts simulated_hosts.cpp)
target_link_libraries(simulated_hosts PRIVATE agent house)
target_precompile_headers(simulated_hosts REUSE_FROM house)

add_executable(dns_face dns_face.cpp)
target_link_libraries(dns_face PRIVATE dns house)
target_precompile_headers(dns_face REUSE_FROM house)

add_executable(registration_load registration_load.cpp load_client.cpp)
target_link_libraries(registration_load PRIVATE agent coord_proto house)
target_precompile_headers(registration_load REUSE_FROM house)

add_executable(fresh_connections fresh_connections.cpp)
target_link_libraries(fresh_connections PRIVATE house)
target_precompile_headers(fresh_connections REUSE_FROM house)

add_executable(udp_echo udp_echo.c)
target_compile_options(udp_echo PRIVATE -Wall -Wextra -Wpedantic)

add_test(NAME bench.dns_smoke
  COMMAND ${SYSTEM_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/dns_bench.py compare --smoke --servers echo,roster
    --build ${CMAKE_BINARY_DIR})
set_tests_properties(bench.dns_smoke PROPERTIES LABELS system TIMEOUT ${hanging} COST 20
  ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1")
