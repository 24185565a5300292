room(agent . ../modules/consul_move/bridge EXCEPT cli main UNITS 2 OPTIMISE -O1 USES coord PkgConfig::nghttp2 PkgConfig::re2 PkgConfig::systemd PkgConfig::yaml)
room(agent_cli cli ../modules/consul_move/commands UNITS 1 OPTIMISE -Og USES agent release PkgConfig::ldns)
