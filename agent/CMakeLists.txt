room(agent model
  TOGETHER net host config sources registry dns_updates catalog following journal consul checks sinks rights authority
  coordination overview shares orders repair files
  OPTIMISE -O1 USES coord_recipe PkgConfig::re2 PkgConfig::systemd)
room(agent_cli cli BELOW cli/services cli/programs cli/fleet cli/cluster cli/host cli/resolver
  OPTIMISE -Og USES agent coord_server release PkgConfig::ldns)
