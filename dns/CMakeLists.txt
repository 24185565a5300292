room(dns . UNITS 1 OPTIMISE -O2 USES agent PkgConfig::urcu_qsbr PkgConfig::cares)
