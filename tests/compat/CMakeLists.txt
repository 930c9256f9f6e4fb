# A client in C++ over librdkafka's C interface; suite_librdkafka.py runs it.
if(RDKAFKA_FOUND)
  add_executable(compat_rdkafka rdkafka_compat.cc)
  add_dependencies(test_helpers compat_rdkafka)
  target_link_libraries(compat_rdkafka PRIVATE edgelog_flags fmt::fmt PkgConfig::RDKAFKA)
  set_target_properties(compat_rdkafka PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endif()

# Real processes of ours against a log, a real Mosquitto between them. EDGELOG_TEST_LOG=host:port names a log
# that is there (Apache Kafka, say); otherwise edgelog-broker is started.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/gateway/*.cc)
add_executable(compat_gateway)
edgelog_compile(compat_gateway tests ${sources})
target_link_libraries(compat_gateway PRIVATE edgelog_flags common_mqtt_io common_record common_uplink common_client GTest::gmock)
set_target_properties(compat_gateway PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
edgelog_script(compat.gateway LABEL compat TIMEOUT 600
  COMMAND ${CMAKE_BINARY_DIR}/tests/compat_gateway --bin ${CMAKE_BINARY_DIR}/bin --gtest_filter=-*SleepersHands*)
edgelog_script(compat.gateway.sleeper LABEL full TIMEOUT 600
  COMMAND ${CMAKE_BINARY_DIR}/tests/compat_gateway --bin ${CMAKE_BINARY_DIR}/bin --gtest_filter=*SleepersHands*)

# A device with Paho's C client, for tests/agent/alone_test.py.
add_executable(paho_device paho_device.cc)
add_dependencies(test_helpers paho_device)
target_link_libraries(paho_device PRIVATE edgelog_flags paho-mqtt3c)
set_target_properties(paho_device PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
