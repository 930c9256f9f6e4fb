edgelog_script(cli.csv LABEL e2e COMMAND ${PYTHON3} tests/cli/csv_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(connect.influxdb LABEL e2e COMMAND ${PYTHON3} tests/connect/influx_test.py --bin ${CMAKE_BINARY_DIR}/bin Influx)
edgelog_script(connect.victoriametrics LABEL full
  COMMAND ${PYTHON3} tests/connect/influx_test.py --bin ${CMAKE_BINARY_DIR}/bin Victoria)
edgelog_script(connect.mongodb LABEL full TIMEOUT 1200 COMMAND ${PYTHON3} tests/connect/mongodb_test.py --bin ${CMAKE_BINARY_DIR}/bin)
