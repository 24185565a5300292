room(agent . EXCEPT cli main UNITS 2 OPTIMISE -O1 USES coord PkgConfig::nghttp2 PkgConfig::re2 PkgConfig::systemd)
room(agent_cli cli UNITS 1 OPTIMISE -Og USES agent release PkgConfig::ldns)
