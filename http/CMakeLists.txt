room(http . UNITS 1 OPTIMISE -O2 USES agent PkgConfig::zlib openapi_document)

# A change to the OpenAPI document compiles only this small source again. It is a library of its own: with a generated
# source, `http` would wait for all libraries that it uses.
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_openapi.cmake)
set(document ${PROJECT_SOURCE_DIR}/docs/openapi.json)
set(source ${CMAKE_CURRENT_BINARY_DIR}/openapi_document.cpp)
add_custom_command(OUTPUT ${source} DEPENDS ${embed} ${document} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DDOCUMENT=${document} -DOUTPUT=${source} -P ${embed})
add_library(openapi_document STATIC ${source})
target_link_libraries(openapi_document PRIVATE house_flags)
set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS -Wno-overlength-strings)
