# Checks the compiler's version, and gives the programs the C++ runtime that they were compiled for.
include(CheckCXXSourceCompiles)
if(EDGELOG_AGENT_ONLY)
  set(oldest_gcc 14)  # Debian 13 has no newer cross compiler for ARM.
else()
  set(oldest_gcc 16)
endif()
check_cxx_source_compiles("#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= ${oldest_gcc});\nint main() {}"
  EDGELOG_HAS_LIBSTDCXX_${oldest_gcc})
if(NOT EDGELOG_HAS_LIBSTDCXX_${oldest_gcc}
    OR (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "edgelog needs GCC ${oldest_gcc}, or clang 22 with that GCC's libstdc++; found ${CMAKE_CXX_COMPILER_ID} "
    "${CMAKE_CXX_COMPILER_VERSION}. ./run build finds or fetches them.")
endif()
if(EDGELOG_AGENT_ONLY)
  return()  # An archive bundles all of its libraries.
endif()

# Debian's runtime is older. Programs load ours from ../lib/edgelog, in a build folder as in an installation.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/lib/edgelog)
foreach(name libgcc_s.so.1 libstdc++.so.6)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${CMAKE_CXX_FLAGS_INIT} -print-file-name=${name} OUTPUT_VARIABLE library
    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${library} library)
  file(COPY_FILE ${library} ${CMAKE_BINARY_DIR}/lib/edgelog/${name} ONLY_IF_DIFFERENT)
  install(FILES ${CMAKE_BINARY_DIR}/lib/edgelog/${name} DESTINATION lib/edgelog COMPONENT programs)
endforeach()
# Unlike RUNPATH, RPATH comes before LD_LIBRARY_PATH and also applies to the libraries' own dependencies.
add_link_options("LINKER:--disable-new-dtags,-rpath,$ORIGIN/../lib/edgelog")
if(EDGELOG_TESTS)  # Some tests copy a program elsewhere.
  cmake_path(GET library PARENT_PATH runtime_folder)
  add_link_options(LINKER:-rpath,${runtime_folder})
endif()
