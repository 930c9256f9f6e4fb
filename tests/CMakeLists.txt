# The tests in C++. ./run picks them by label: unit and sim; slow, seeds, decoders, lint and compat in
# ./run check; fuzz and full take long. pytest finds those in Python.
edgelog_library(tests/support DEPENDS common_port cloud-broker_partition)  # what tests and simulators share: the simulated disk
if(EDGELOG_FUZZ)
  add_subdirectory(fuzz)
  return()
endif()
add_subdirectory(bench)
if(NOT EDGELOG_TESTS)
  message(STATUS "programs only, no tests")
  return()
endif()
add_subdirectory(unit)
add_subdirectory(property)
add_subdirectory(sim)
add_subdirectory(fuzz)
add_subdirectory(lint)
add_subdirectory(compat)

# Preloaded into programs whose disk is to fail; without sanitizers, which must be loaded first.
add_library(sync_shim MODULE e2e/sync_shim.cc)
add_dependencies(test_helpers sync_shim)
target_compile_features(sync_shim PRIVATE cxx_std_23)
target_link_libraries(sync_shim PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(sync_shim PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

# ./run test runs none of these, so the preset quick builds one only when it is named.
set(slow_tests test_cloud-broker_partition test_edge-agent_adapters test_lake_tables compat_gateway)
add_dependencies(slow_tests ${slow_tests})
if(CMAKE_BUILD_TYPE STREQUAL "Debug" AND CMAKE_CXX_FLAGS_DEBUG STREQUAL "-O0")
  set_target_properties(${slow_tests} test_power_cuts PROPERTIES EXCLUDE_FROM_ALL TRUE)
endif()
