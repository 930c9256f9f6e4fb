set(with_bin --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(streams.ask LABEL e2e COMMAND ${PYTHON3} tests/streams/ask_test.py ${with_bin})
edgelog_script(streams.edits LABEL e2e COMMAND ${PYTHON3} tests/streams/edits_test.py ${with_bin} Scenarios)
edgelog_script(streams.edits.property LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/streams/edits_test.py ${with_bin} --steps 30 Property)
edgelog_script(streams.edits.apache_kafka LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/streams/edits_test.py ${with_bin} --log apache-kafka --seed 2)
edgelog_script(streams.generated_sql LABEL unit COMMAND ${PYTHON3} tests/streams/generated_sql_test.py ${with_bin})
edgelog_script(streams.generated_sql.long LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/streams/generated_sql_test.py ${with_bin} --seed 2 --selects 5000)
