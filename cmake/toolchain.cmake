# Runs before project(). All programs use the standard library of GCC 16, also those that clang compiles.
# Left alone, clang would take the older one in /usr.
if(CMAKE_CXX_COMPILER MATCHES "clang")
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${libgcc} libgcc)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${gcc_folder})
endif()
