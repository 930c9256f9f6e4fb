# Groups that ./run builds: `programs` is what runs, `simulators` and `fuzzers` what their names say.
add_custom_target(programs)
add_custom_target(demo)  # the programs that ./run demo starts
add_custom_target(pipeline)  # those of them that its first event needs
add_custom_target(test_helpers)  # what Python tests start or preload besides the programs
add_custom_target(simulators)
add_custom_target(fuzzers)
add_custom_target(benchmarks)
add_custom_target(slow_tests)  # what ./run check runs besides `all`
add_custom_target(decoders)  # tests of what reads data from outside: the ones that ./run test also runs sanitized

# edgelog_library(common/base [HOT] DEPENDS ...): one static library of a folder's own .cc files, named after
# its path. main.cc is never part of a library. HOT: the folder touches every event or byte, and is optimised harder.
# SUBFOLDERS names folders below it that belong to the same library; each of them compiles as a unit of its own.
function(edgelog_library folder)
  cmake_parse_arguments(ARG "HOT" "" "DEPENDS;SUBFOLDERS" ${ARGN})
  string(REPLACE "/" "_" name ${folder})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
  if(sources)
    add_library(${name} STATIC)
    if(ARG_HOT AND EDGELOG_HOT_FLAGS)
      edgelog_compile(${name} hot ${sources})
    else()
      edgelog_compile(${name} optimised ${sources})
    endif()
    foreach(subfolder ${ARG_SUBFOLDERS})
      file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/${subfolder}/*.cc)
      edgelog_unit(${name} ${name}_${subfolder} ${sources})
    endforeach()
    target_link_libraries(${name} PUBLIC edgelog_flags ${ARG_DEPENDS})
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE edgelog_flags ${ARG_DEPENDS})
  endif()
endfunction()

# edgelog_program(edgelog-broker cloud-broker/main.cc DEPENDS ...)
function(edgelog_program name main)
  cmake_parse_arguments(ARG "" "" "DEPENDS" ${ARGN})
  add_executable(${name})
  edgelog_compile(${name} optimised ${CMAKE_SOURCE_DIR}/${main})
  target_link_libraries(${name} PRIVATE edgelog_flags ${ARG_DEPENDS})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
  # Each Debian package brings its own C++ runtime, so that it installs from a single file; see debian/rules.
  target_link_options(${name} BEFORE PRIVATE "LINKER:-rpath,$ORIGIN/../lib/edgelog/${name}")
  add_dependencies(programs ${name})
  if(NOT name MATCHES "^edgelog-(connect|enrol)$")
    add_dependencies(demo ${name})
  endif()
  if(NOT name MATCHES "^(edgelog(-connect|-enrol|-streams)?|overheating)$")
    add_dependencies(pipeline ${name})
  endif()
  install(TARGETS ${name} RUNTIME DESTINATION bin COMPONENT programs)
endfunction()

# edgelog_test(common/base [DECODES] DEPENDS ...): one GoogleTest binary from tests/unit/FOLDER/*.cc. DECODES: it reads data
# from outside, and belongs to the target and label `decoders`.
# A test that COMPUTES for minutes is optimised, since the linker gives the product the test's instances of templates.
function(edgelog_test folder)
  cmake_parse_arguments(ARG "DECODES;COMPUTES" "" "DEPENDS" ${ARGN})
  string(REPLACE "/" "_" name ${folder})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/unit/${folder}/*.cc)
  if(NOT sources)
    message(FATAL_ERROR "no tests in tests/unit/${folder}")
  endif()
  add_executable(test_${name})
  if(ARG_COMPUTES)
    edgelog_compile(test_${name} optimised ${sources})
  else()
    edgelog_compile(test_${name} tests ${sources})
  endif()
  target_link_libraries(test_${name} PRIVATE ${name} ${ARG_DEPENDS} GTest::gtest_main GTest::gmock)
  set_target_properties(test_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  add_test(NAME unit.${folder} COMMAND test_${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(unit.${folder} PROPERTIES LABELS unit)
  if(ARG_DECODES)
    edgelog_decoder(test_${name} unit.${folder})
  endif()
endfunction()

function(edgelog_decoder program test)
  add_dependencies(decoders ${program})
  set_tests_properties(${test} PROPERTIES LABELS "unit;decoders")
endfunction()

# edgelog_fuzzer(record [DECODES] DEPENDS common_record): tests/fuzz/record_fuzz.cc and its corpus in tests/fuzz/corpus/record.
# In the fuzz preset a libFuzzer program that runs for $EDGELOG_FUZZ_SECONDS (30); in the others the corpus is
# replayed through it as a unit test.
function(edgelog_fuzzer name)
  cmake_parse_arguments(ARG "DECODES" "" "DEPENDS" ${ARGN})
  set(corpus ${CMAKE_SOURCE_DIR}/tests/fuzz/corpus/${name})
  add_executable(fuzz_${name})
  target_link_libraries(fuzz_${name} PRIVATE edgelog_flags ${ARG_DEPENDS})
  set_target_properties(fuzz_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  if(EDGELOG_FUZZ)
    edgelog_compile(fuzz_${name} optimised ${name}_fuzz.cc)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers fuzz_${name})
    add_test(NAME fuzz.${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
      COMMAND ${CMAKE_SOURCE_DIR}/tests/fuzz/fuzz.sh $<TARGET_FILE:fuzz_${name}> ${corpus})
    set_tests_properties(fuzz.${name} PROPERTIES LABELS fuzz TIMEOUT 7200)
  else()
    edgelog_compile(fuzz_${name} optimised ${name}_fuzz.cc replay_main.cc)
    add_test(NAME corpus.${name} COMMAND fuzz_${name} ${corpus})
    set_tests_properties(corpus.${name} PROPERTIES LABELS unit)
    if(ARG_DECODES)
      edgelog_decoder(fuzz_${name} corpus.${name})
    endif()
  endif()
endfunction()

# edgelog_script(lint.bans LABEL lint COMMAND python3 ...): a test that is a command. Exit code 77 counts as skipped, and
# the longest start first.
function(edgelog_script name)
  cmake_parse_arguments(ARG "" "LABEL;TIMEOUT" "COMMAND" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  if(EDGELOG_SANITIZE)  # The programs are several times slower then.
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 4")
  endif()
  add_test(NAME ${name} COMMAND ${ARG_COMMAND} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS ${ARG_LABEL} SKIP_RETURN_CODE 77 TIMEOUT ${ARG_TIMEOUT}
    COST ${ARG_TIMEOUT})
endfunction()
