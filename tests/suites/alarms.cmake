set(alarms ${PYTHON3} tests/cli/alarms_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(cli.alarms LABEL e2e COMMAND ${alarms})
edgelog_script(cli.alarms.apache_kafka LABEL full TIMEOUT 900 COMMAND ${alarms} --log apache-kafka)
