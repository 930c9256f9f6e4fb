# The simulators: seeded worlds around the real cores.
edgelog_library(tests/sim/edge DEPENDS edge-agent_agent gateway_core firmware-sim_core common_window tests_support)
edgelog_library(tests/sim/commands DEPENDS tests_sim_edge edge-agent_commands)
edgelog_library(tests/sim/broker DEPENDS cloud-broker_server_handlers tests_support)
edgelog_library(tests/sim/cluster DEPENDS cloud-broker_server_handlers cloud-broker_restore_drivers tests_support)
file(GLOB sim_sources CONFIGURE_DEPENDS *.cc)
set(sim_commit ${CMAKE_CURRENT_BINARY_DIR}/commit.cc)
add_custom_target(sim_commit BYPRODUCTS ${sim_commit}
  COMMAND ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -DOUT=${sim_commit} -P ${CMAKE_SOURCE_DIR}/cmake/commit.cmake)
add_executable(edgelog-sim ${sim_commit})
edgelog_compile(edgelog-sim optimised ${sim_sources})
target_link_libraries(edgelog-sim PRIVATE tests_sim_edge tests_sim_commands tests_sim_broker tests_sim_cluster)
add_dependencies(simulators edgelog-sim)
set_target_properties(edgelog-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
if(EDGELOG_SANITIZE)
  set_target_properties(edgelog-sim PROPERTIES EXCLUDE_FROM_ALL TRUE)  # only `simulators` makes it: too slow for seeds
endif()
# ./run test runs the label `sim`; ./run check adds `seeds`, at a low priority beside other tests, hence their limit.
# The gate adds `full`, which needs optimised programs.
foreach(kind edge refill commands broker cluster transactions tiered groups restore operator)
  add_test(NAME sim.${kind} COMMAND edgelog-sim ${kind} --seeds 1..3 --jobs 1)
  add_test(NAME sim.${kind}.more COMMAND edgelog-sim ${kind} --seeds 4..300 --jobs 2)
  add_test(NAME sim.${kind}.twice COMMAND edgelog-sim ${kind} --twice 1..10)
  set_tests_properties(sim.${kind} PROPERTIES LABELS sim TIMEOUT 1800)
  set_tests_properties(sim.${kind}.more sim.${kind}.twice PROPERTIES LABELS full TIMEOUT 3600)
endforeach()
# In this one, a gateway's session is cut until after the sites have begun to idle.
add_test(NAME sim.edge.late_return COMMAND edgelog-sim edge --seed 710000007996)
# In this one, a broker's restart is still due when the world decides that it stays dead.
add_test(NAME sim.cluster.late_restart COMMAND edgelog-sim cluster --seed 730664468)
# In this one, when built with clang, a paused leader wakes, commits expired batches and deletes them in one turn.
add_test(NAME sim.tiered.woken_leader COMMAND edgelog-sim tiered --seed 102832622)
# In this one, a broker's moved directory makes the epochs leap between two transactions, and nothing is lost.
add_test(NAME sim.tiered.moved_directory COMMAND edgelog-sim tiered --seed 561280823)
set_tests_properties(sim.edge.late_return sim.cluster.late_restart sim.tiered.woken_leader sim.tiered.moved_directory
  PROPERTIES LABELS seeds TIMEOUT 3600)

# The runner, with seeds that fail, crash or never end.
add_executable(test_sim_runner)
edgelog_compile(test_sim_runner tests runner_tests/runner_test.cc runner.cc trace.cc)
target_link_libraries(test_sim_runner PRIVATE edgelog_flags common_base GTest::gtest_main GTest::gmock)
set_target_properties(test_sim_runner PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME unit.sim.runner COMMAND test_sim_runner)
set_tests_properties(unit.sim.runner PROPERTIES LABELS unit)

# What the simulator found, told by hand: fast, so they run with the unit tests.
file(GLOB scenario_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/*.cc)
add_executable(test_sim_scenarios)
edgelog_compile(test_sim_scenarios tests ${scenario_sources} edge/store.cc edge/kept_copies.cc)
target_link_libraries(test_sim_scenarios PRIVATE edgelog_flags edge-agent_agent GTest::gtest_main)
set_target_properties(test_sim_scenarios PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME unit.edge-agent.scenarios COMMAND test_sim_scenarios)
set_tests_properties(unit.edge-agent.scenarios PROPERTIES LABELS unit)

file(GLOB cluster_scenario_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/cluster/scenarios/*.cc)
add_executable(test_cluster_scenarios)
edgelog_compile(test_cluster_scenarios tests ${cluster_scenario_sources} cluster/net.cc cluster/node.cc cluster/sim_bucket.cc)
target_link_libraries(test_cluster_scenarios PRIVATE edgelog_flags cloud-broker_server_handlers cloud-broker_cluster tests_support GTest::gtest_main)
set_target_properties(test_cluster_scenarios PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME unit.cloud-broker.cluster.scenarios COMMAND test_cluster_scenarios)
set_tests_properties(unit.cloud-broker.cluster.scenarios PROPERTIES LABELS unit COST 100)  # The longest starts first.

# What each sync of the broker's store is for: minutes under sanitizers, so only without them.
if(NOT EDGELOG_SANITIZE)
  add_executable(test_power_cuts)
  edgelog_compile(test_power_cuts optimised power_cuts/broker_power_cuts.cc)
  target_link_libraries(test_power_cuts PRIVATE edgelog_flags tests_support GTest::gtest_main)
  set_target_properties(test_power_cuts PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  add_dependencies(simulators test_power_cuts)
  add_test(NAME sim.power_cuts COMMAND test_power_cuts)
  set_tests_properties(sim.power_cuts PROPERTIES LABELS full TIMEOUT 3600 COST 1000)  # It has one thread, so it starts early.
endif()
