set(consumers ${PYTHON3} tests/compat/run.py --bin ${CMAKE_BINARY_DIR}/bin --consumers)
edgelog_script(compat.consumers LABEL compat TIMEOUT 600 THROUGH ${PYTHON3} tests/compat/packages.py confluent_kafka
  COMMAND ${CMAKE_SOURCE_DIR}/tests/alone.sh ${consumers})
edgelog_script(compat.consumers.all LABEL full TIMEOUT 3600 COMMAND ${consumers} --full --target both)
edgelog_script(e2e.consumer_groups LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/e2e/consumer_groups.py --bin ${CMAKE_BINARY_DIR}/bin)
set(fences ${PYTHON3} tests/e2e/fences_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.fences LABEL e2e TIMEOUT 600 THROUGH ${PYTHON3} tests/compat/packages.py old_kafka_python
  COMMAND ${CMAKE_SOURCE_DIR}/tests/alone.sh ${fences} Tools KafkaPython)
edgelog_script(e2e.fences.kafka_go LABEL full TIMEOUT 1800 THROUGH ${PYTHON3} tests/compat/packages.py kafka_go
  COMMAND ${CMAKE_SOURCE_DIR}/tests/alone.sh ${fences} KafkaGo)
edgelog_script(e2e.released.groups LABEL e2e TIMEOUT 600
  COMMAND ${PYTHON3} tests/e2e/released_groups.py --bin ${CMAKE_BINARY_DIR}/bin)
