# Flags for all of our targets; third-party headers are system headers and exempt from warnings.
add_library(edgelog_flags INTERFACE)
target_include_directories(edgelog_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_link_libraries(edgelog_flags INTERFACE fmt::fmt)  # part of the precompiled headers
target_compile_options(edgelog_flags INTERFACE
  -Wall -Wextra -Wpedantic $<$<BOOL:${EDGELOG_WERROR}>:-Werror> -Wconversion -Wnon-virtual-dtor -Wold-style-cast
  -Woverloaded-virtual -Wno-missing-field-initializers -fno-omit-frame-pointer)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC reports these inside the standard library's own templates once sanitizers or LTO move code about.
  target_compile_options(edgelog_flags INTERFACE -Wno-maybe-uninitialized -Wno-stringop-overflow
    -Wno-array-bounds -Wno-restrict)
  if(CMAKE_INTERPROCEDURAL_OPTIMIZATION)
    target_link_options(edgelog_flags INTERFACE -Wno-stringop-overflow -Wno-stringop-overread)
  endif()
  # Not all of -Wshadow: in a unit it would report the file-local names of neighbouring files.
  target_compile_options(edgelog_flags INTERFACE $<IF:$<BOOL:${EDGELOG_UNITY}>,-Wshadow=local,-Wshadow>)
  # Fewer garbage collections in the compiler.
  target_compile_options(edgelog_flags INTERFACE --param=ggc-min-heapsize=600000)
  # GCC takes the files of a unity build for headers, in which it dislikes anonymous namespaces.
  target_compile_options(edgelog_flags INTERFACE -Wno-subobject-linkage -Wno-error=invalid-pch)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # libstdc++'s own algorithms use what it has deprecated (std::get_temporary_buffer in stable_sort).
  # In GCC's C++ -Wconversion does not include the signs.
  target_compile_options(edgelog_flags INTERFACE -Wno-deprecated-declarations -Wno-sign-conversion)
  target_compile_options(edgelog_flags INTERFACE "SHELL:-Xclang -fno-pch-timestamp")  # for ccache
  if(CMAKE_BUILD_TYPE STREQUAL "Debug" AND CMAKE_CXX_FLAGS_DEBUG STREQUAL "-O0")
    # Checking format strings would take a twentieth of the demo's build. All other presets check them.
    target_compile_definitions(edgelog_flags INTERFACE FMT_CONSTEVAL=)
  endif()
endif()
if(EDGELOG_SANITIZE)
  target_compile_options(edgelog_flags INTERFACE -fsanitize=${EDGELOG_SANITIZE} -fno-sanitize-recover=all)
  target_link_options(edgelog_flags INTERFACE -fsanitize=${EDGELOG_SANITIZE})
  if(EDGELOG_SANITIZE STREQUAL "thread")
    # ThreadSanitizer does not know fences; Asio's are beside the mutexes that order everything here.
    target_compile_definitions(edgelog_flags INTERFACE BOOST_ASIO_DISABLE_FENCED_BLOCK)
    add_library(tsan_support STATIC tests/c11_threads.cc tests/tsan_accept.cc)
    # Its callers are shared libraries, for which the linker would take nothing from an archive.
    target_link_libraries(edgelog_flags INTERFACE "$<LINK_LIBRARY:WHOLE_ARCHIVE,tsan_support>")
  elseif(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Beside a shared ASan, UBSan ignores its log_path, and ./run would miss the reports of background processes.
    target_link_options(edgelog_flags INTERFACE -static-libasan -static-libubsan)
  endif()
endif()

find_program(EDGELOG_MOLD mold)
if(EDGELOG_MOLD AND NOT CMAKE_INTERPROCEDURAL_OPTIMIZATION)
  target_link_options(edgelog_flags INTERFACE -fuse-ld=mold)
endif()
find_program(EDGELOG_CCACHE ccache)
if(EDGELOG_CCACHE)
  # Paths are hashed relative to the checkout, so that a second clone finds what the first one compiled.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
    CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${EDGELOG_CCACHE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # ccache cannot tell that c++ is GCC. It would then reject each checkout's precompiled header for its time, as it must
    # for clang, and with it every unit.
    list(INSERT CMAKE_CXX_COMPILER_LAUNCHER 1 CCACHE_COMPILERTYPE=gcc)
  endif()
  set(CMAKE_C_COMPILER_LAUNCHER ${CMAKE_CXX_COMPILER_LAUNCHER})
endif()
