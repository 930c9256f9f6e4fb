# Checks the compiler's version, and gives the programs the C++ runtime that they were compiled for.
include(CheckCXXSourceCompiles)
if(CMAKE_CROSSCOMPILING)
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
if(CMAKE_CROSSCOMPILING)
  return()  # That compiler is Debian's own, and so is its runtime.
endif()

# Debian's runtime is older. Programs load ours from ../lib/edgelog, in a build folder as in an installation.
set(runtime ${CMAKE_BINARY_DIR}/lib/edgelog)
file(MAKE_DIRECTORY ${runtime})
foreach(name libgcc_s.so.1 libstdc++.so.6)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${CMAKE_CXX_FLAGS_INIT} -print-file-name=${name} OUTPUT_VARIABLE library
    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  # A running program keeps the file that it has loaded.
  execute_process(COMMAND strip --strip-unneeded -o ${runtime}/draft ${library} COMMAND_ERROR_IS_FATAL ANY)
  file(RENAME ${runtime}/draft ${runtime}/${name})
  install(FILES ${runtime}/${name} DESTINATION lib/edgelog COMPONENT programs)
endforeach()
# Unlike RUNPATH, RPATH comes before LD_LIBRARY_PATH and also applies to the libraries' own dependencies.
add_link_options("LINKER:--disable-new-dtags,-rpath,$ORIGIN/../lib/edgelog")
if(EDGELOG_TESTS)  # Some tests copy a program elsewhere.
  add_link_options(LINKER:-rpath,${runtime})
endif()
