# The files that `cmake --install` installs. The program itself writes its manual pages and completions.

include(GNUInstallDirs)
install(TARGETS roster)
install(CODE "  # does not overwrite an existing configuration
  if(NOT EXISTS \"\$ENV{DESTDIR}/etc/roster/roster.toml\")
    file(INSTALL \"${PROJECT_SOURCE_DIR}/packaging/roster.toml\" DESTINATION \"/etc/roster\")
  endif()")
install(DIRECTORY DESTINATION /etc/roster/roster.d)
install(DIRECTORY DESTINATION /etc/roster/services.d)
install(FILES packaging/roster.sysusers DESTINATION lib/sysusers.d RENAME roster.conf)
install(FILES README.md CHANGELOG.md SECURITY.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES packaging/xds.json DESTINATION ${CMAKE_INSTALL_DATADIR}/roster)
install(DIRECTORY packaging/templates DESTINATION ${CMAKE_INSTALL_DATADIR}/roster)
install(DIRECTORY docs examples packaging/monitoring DESTINATION ${CMAKE_INSTALL_DOCDIR}
  REGEX "/examples/(recipes/[^/]+|three_agents|[^/]+[.]py)$"
  PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
# The manual links to these.
install(DIRECTORY packaging/monitoring DESTINATION ${CMAKE_INSTALL_DOCDIR}/packaging)
foreach(folder agent coord dns http modules modules/consul_move modules/containers modules/fleet modules/kubernetes modules/page modules/xds packaging/nss tests tests/bench tests/released tests/simulation)
  install(FILES ${folder}/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/${folder})
endforeach()

foreach(name roster.service roster-host.service roster-host.socket)
  file(READ packaging/${name} unit)
  string(REPLACE /usr/bin/ ${CMAKE_INSTALL_FULL_BINDIR}/ unit "${unit}")
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/${name} CONTENT "${unit}" @ONLY)
  install(FILES ${CMAKE_BINARY_DIR}/${name} DESTINATION lib/systemd/system)
endforeach()

install(CODE "
  set(roster ${CMAKE_CROSSCOMPILING_EMULATOR} \"$<TARGET_FILE:roster>\")
  set(share \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share\")
  execute_process(COMMAND_ERROR_IS_FATAL ANY
    COMMAND \${roster} manual \${share}/man \"${PROJECT_SOURCE_DIR}/packaging/roster.toml\")
  foreach(completion bash:bash-completion/completions/roster zsh:zsh/vendor-completions/_roster
      fish:fish/vendor_completions.d/roster.fish)
    string(REPLACE : \";\" completion \${completion})
    list(GET completion 0 shell)
    list(GET completion 1 file)
    execute_process(COMMAND_ERROR_IS_FATAL ANY OUTPUT_VARIABLE script
      COMMAND \${roster} completion \${shell})
    file(WRITE \${share}/\${file} \"\${script}\")
  endforeach()")
