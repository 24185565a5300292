# Each folder here is a module. One library has all of them, because every unit repeats the same templates.
file(GLOB all_modules RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */module.hpp)
list(TRANSFORM all_modules REPLACE /.* "")
set(ROSTER_WITHOUT "" CACHE STRING "The modules to leave out, of: ${all_modules}")
set(built ${all_modules})
foreach(name ${ROSTER_WITHOUT})
  if(NOT name IN_LIST all_modules)
    message(FATAL_ERROR "ROSTER_WITHOUT: ${name} is not one of the modules ${all_modules}")
  endif()
  list(REMOVE_ITEM built ${name})
endforeach()

# module_list(TARGET LEFT_OUT...): the object of list.cpp. A program gets it only if it names the target itself.
function(module_list target)
  add_library(${target} OBJECT list.cpp)
  list(JOIN ARGN , left_out)
  target_compile_definitions(${target} PRIVATE ROSTER_WITHOUT="${left_out}")
  target_compile_options(${target} PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og>)
  target_precompile_headers(${target} REUSE_FROM house_pch)
  target_link_libraries(${target} PUBLIC agent_cli http)
endfunction()
module_list(module_list ${ROSTER_WITHOUT})
module_list(empty_module_list ${all_modules})
set_target_properties(empty_module_list PROPERTIES EXCLUDE_FROM_ALL ON)

if(built)
  room(modules ${built} UNITS 1 OPTIMISE -O1 USES agent_cli http)
  target_link_libraries(module_list PUBLIC modules)
endif()

if(kubernetes IN_LIST built)
  target_link_libraries(modules PUBLIC PkgConfig::yaml)
endif()

if(xds IN_LIST built)
  target_link_libraries(modules PUBLIC PkgConfig::nghttp2)
endif()

if(page IN_LIST built)
  # A change to the web page compiles only this small source again. It is a library of its own: with a generated source,
  # `modules` would wait for all libraries that it uses.
  file(GLOB page_files CONFIGURE_DEPENDS page/files/*.html page/files/*.css page/files/*.js page/files/*.svg)
  set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_page.cmake)
  set(assets ${CMAKE_CURRENT_BINARY_DIR}/page_assets.cpp)
  add_custom_command(OUTPUT ${assets} DEPENDS ${embed} ${page_files} VERBATIM
    COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -DOUTPUT=${assets} -P ${embed})
  add_library(page_assets STATIC ${assets})
  target_link_libraries(page_assets PRIVATE house_flags)
  target_link_libraries(modules PUBLIC page_assets)
endif()
