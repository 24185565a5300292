room(http . UNITS 1 OPTIMISE -O1 USES agent page_assets)

# A change to the web page compiles only this small source again. It is a library of its own: with a generated source,
# `http` would wait for all libraries that it uses.
file(GLOB page_files CONFIGURE_DEPENDS page/files/*.html page/files/*.css page/files/*.js page/files/*.svg)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_page.cmake)
set(assets ${CMAKE_CURRENT_BINARY_DIR}/page_assets.cpp)
add_custom_command(OUTPUT ${assets} DEPENDS ${embed} ${page_files} VERBATIM
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -DOUTPUT=${assets} -P ${embed})
add_library(page_assets STATIC ${assets})
target_link_libraries(page_assets PRIVATE house_flags)
