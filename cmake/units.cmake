# Unity builds and precompiled headers. Parsing headers and instantiating their templates takes most of the time of a
# small file, so the files of a target compile as one unit. File-local names must therefore be unique in their folder.

# Files that compile on their own. The runner of the mutants names more.
list(APPEND EDGELOG_COMPILED_ALONE
  common/config/flags.cc
  common/json/writer.cc  # so that a program that only writes JSON does not load simdjson
  tests/unit/edge-agent/adapters/power_cut_vfs.cc)

# edgelog_unit(TARGET NAME FILE...): adds the files to the target as one unit. Unlike CMake's UNITY_BUILD it includes them
# by relative path, so ccache finds what another checkout has compiled.
function(edgelog_unit target name)
  set(text "")
  foreach(source ${ARGN})
    get_filename_component(source ${source} ABSOLUTE)
    file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${source})
    if(NOT EDGELOG_UNITY OR path IN_LIST EDGELOG_COMPILED_ALONE)
      target_sources(${target} PRIVATE ${source})
      continue()
    endif()
    string(APPEND text "#include \"${path}\"\n")
  endforeach()
  if(text)
    file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/units/${name}.cc CONTENT "${text}")
    target_sources(${target} PRIVATE ${CMAKE_BINARY_DIR}/units/${name}.cc)
  endif()
endfunction()

# One precompiled header for each optimisation level: GCC 12 crashes on one that was made at another level.
function(edgelog_header_set name)
  cmake_parse_arguments(ARG "" "" "OPTIONS;HEADERS" ${ARGN})
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/units/empty.cc CONTENT "")
  add_library(headers_${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/units/empty.cc)
  target_link_libraries(headers_${name} PRIVATE edgelog_flags)
  target_compile_options(headers_${name} PRIVATE ${ARG_OPTIONS})
  target_precompile_headers(headers_${name} PRIVATE <algorithm> <array> <atomic> <charconv> <chrono> <deque>
    <functional> <map> <memory> <mutex> <optional> <set> <span> <string> <thread> <variant> <vector> <fmt/format.h>
    ${ARG_HEADERS})
endfunction()
edgelog_header_set(optimised)
edgelog_header_set(hot OPTIONS ${EDGELOG_HOT_FLAGS})
edgelog_header_set(tests OPTIONS -O0 -DGTEST_HAS_PTHREAD=1 HEADERS <filesystem> <fstream> <gtest/gtest.h> <gmock/gmock.h>)

# edgelog_compile(TARGET optimised|hot|tests FILE...): the target's sources and its precompiled header. Tests are not
# optimised, which halves their compile time.
function(edgelog_compile target headers)
  edgelog_unit(${target} ${target} ${ARGN})
  target_precompile_headers(${target} REUSE_FROM headers_${headers})
  if(headers STREQUAL tests)
    target_compile_options(${target} PRIVATE -O0)
  elseif(headers STREQUAL hot)
    target_compile_options(${target} PRIVATE ${EDGELOG_HOT_FLAGS})
  endif()
endfunction()
