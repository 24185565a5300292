# What others wrote, unmodified, against a real agent's core and against Apache ZooKeeper.
file(GLOB scripts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *_test.py)
foreach(script ${scripts})
  cmake_path(GET script STEM name)
  script_test(recipes.${name} all ${script} -v)
  set_property(TEST recipes.${name} APPEND PROPERTY ENVIRONMENT "C_CLIENT_FAULTS=$<TARGET_FILE:c_client_faults_test>")
endforeach()
