room(http . api page OPTIMISE -O1 USES agent)

# A change to the web page compiles only this small source again.
file(GLOB page_files CONFIGURE_DEPENDS page/files/*.html page/files/*.css page/files/*.js page/files/*.svg)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_page.cmake)
set(assets ${CMAKE_CURRENT_BINARY_DIR}/page_assets.cpp)
add_custom_command(OUTPUT ${assets} DEPENDS ${embed} ${page_files} VERBATIM
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -DOUTPUT=${assets} -P ${embed})
set_source_files_properties(${assets} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
target_sources(http PRIVATE ${assets})
