room(coord . UNITS 1 OPTIMISE -O2 USES raft)

add_library(raft_bridge OBJECT raft/raft_bridge.c)  # C cannot use the precompiled header.
target_link_libraries(raft_bridge PRIVATE house_flags raft)
target_sources(coord PRIVATE $<TARGET_OBJECTS:raft_bridge>)
