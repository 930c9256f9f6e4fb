# Makes the build use Debian's libraries on a machine that has other copies of them. CMake, pkg-config, the compiler and
# the dynamic loader all prefer /usr/local, and would each pair a different copy with the rest.
if(NOT EDGELOG_DEBIAN_ONLY)
  return()
endif()
set(debian_libraries /usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
set(CMAKE_IGNORE_PREFIX_PATH /usr/local /opt)
set(CMAKE_FIND_USE_PACKAGE_REGISTRY OFF)
set(CMAKE_FIND_USE_PACKAGE_ROOT_PATH OFF)
set(ENV{PKG_CONFIG_LIBDIR} ${debian_libraries}/pkgconfig:/usr/lib/pkgconfig:/usr/share/pkgconfig)
# Otherwise the programs, and packages made of them, would look for libraries in this checkout's build/debian first.
set(CMAKE_SKIP_BUILD_RPATH ON)

# Sets `out` to those of the paths whose name also exists in Debian's folder.
function(edgelog_shadows out folder)
  set(found "")
  foreach(path ${ARGN})
    get_filename_component(name ${path} NAME)
    if(NOT EXISTS ${folder}/${name})
      continue()
    endif()
    file(REAL_PATH ${path} theirs)
    file(REAL_PATH ${folder}/${name} ours)
    if(NOT ours STREQUAL theirs)
      list(APPEND found ${path})
    endif()
  endforeach()
  if(found)
    list(SUBLIST found 0 5 first)
    list(JOIN first ", " first)
    message(STATUS "Preferring Debian's files in ${folder} to ${first}")
  endif()
  set(${out} ${found} PARENT_SCOPE)
endfunction()

file(GLOB local_headers /usr/local/include/*)
edgelog_shadows(shadows /usr/include ${local_headers})
edgelog_shadows(multiarch_shadows /usr/include/${CMAKE_LIBRARY_ARCHITECTURE} ${local_headers})  # such as curl
if(shadows OR multiarch_shadows)
  # Naming all other standard folders, in their order, moves /usr/local/include to the end.
  foreach(folder ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES})
    if(NOT folder MATCHES "^/usr/local/")
      add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:SHELL:-isystem ${folder}>")
    endif()
  endforeach()
endif()

string(REPLACE ":" ";" folders "$ENV{LD_LIBRARY_PATH}")
set(local_libraries "")
foreach(folder /usr/local/lib /usr/local/lib/${CMAKE_LIBRARY_ARCHITECTURE} ${folders})
  file(GLOB found ${folder}/lib*.so*)
  list(APPEND local_libraries ${found})
endforeach()
edgelog_shadows(shadows ${debian_libraries} ${local_libraries})
if(shadows)
  # Unlike RUNPATH, RPATH comes before LD_LIBRARY_PATH and also applies to the libraries' own dependencies.
  # A newer compiler's own libstdc++ must still come first.
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so.6 OUTPUT_VARIABLE runtime
    OUTPUT_STRIP_TRAILING_WHITESPACE)
  file(REAL_PATH ${runtime} runtime)
  cmake_path(GET runtime PARENT_PATH runtime)
  add_link_options(LINKER:--disable-new-dtags,-rpath,${runtime},-rpath,${debian_libraries})
endif()
