# Builds libnss_roster.so.2. This folder can also be built alone and needs no library, for example for 32-bit programs:
#   cmake -S packaging/nss -B build/nss32 -DCMAKE_C_FLAGS=-m32 && cmake --build build/nss32
cmake_minimum_required(VERSION 3.25...4.4)
project(libnss_roster LANGUAGES C)
include(GNUInstallDirs)

add_library(nss_roster SHARED nss_roster.c)
set_target_properties(nss_roster PROPERTIES
  C_STANDARD 23 C_VISIBILITY_PRESET hidden VERSION 2 SOVERSION 2)
if(TARGET house_flags)  # Use the project's warnings and hardening, but not its libraries.
  target_compile_options(nss_roster PRIVATE $<TARGET_PROPERTY:house_flags,INTERFACE_COMPILE_OPTIONS>)
  target_link_options(nss_roster PRIVATE $<TARGET_PROPERTY:house_flags,INTERFACE_LINK_OPTIONS>)

  # For a test that contains the module and replaces its readlink() and clock_gettime().
  add_library(nss_roster_inside OBJECT EXCLUDE_FROM_ALL nss_roster.c)
  target_link_libraries(nss_roster_inside PRIVATE house_flags)
  target_link_options(nss_roster_inside INTERFACE LINKER:--wrap=readlink,--wrap=clock_gettime)
endif()
# Programs that were built without a sanitizer load it.
target_compile_options(nss_roster PRIVATE -fno-sanitize=all)
target_link_options(nss_roster PRIVATE -fno-sanitize=all -Wl,--no-undefined)
set(CMAKE_LINK_DEPENDS_USE_LINKER OFF)  # Newer versions of CMake would use the next option themselves.
target_link_options(nss_roster PRIVATE LINKER:--dependency-file=$<TARGET_FILE:nss_roster>.inputs)  # for packaging/notices

# Every process of the host loads this module, so it is installed only if its component is requested.
install(TARGETS nss_roster LIBRARY COMPONENT nss EXCLUDE_FROM_ALL NAMELINK_SKIP)
