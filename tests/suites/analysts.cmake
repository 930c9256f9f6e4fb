edgelog_script(cli.csv LABEL e2e COMMAND ${PYTHON3} tests/cli/csv_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(connect.influxdb LABEL e2e COMMAND ${PYTHON3} tests/connect/influx_test.py --bin ${CMAKE_BINARY_DIR}/bin Influx)
edgelog_script(connect.victoriametrics LABEL full
  COMMAND ${PYTHON3} tests/connect/influx_test.py --bin ${CMAKE_BINARY_DIR}/bin Victoria)
edgelog_script(connect.mongodb LABEL full TIMEOUT 1200 COMMAND ${PYTHON3} tests/connect/mongodb_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(connect.catalog LABEL e2e TIMEOUT 600 THROUGH ${PYTHON3} tests/support/lake_readers.py
  COMMAND ${PYTHON3} tests/connect/catalog_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.lake LABEL e2e TIMEOUT 900 THROUGH ${PYTHON3} tests/support/buckets.py ${PYTHON3} tests/support/lake_readers.py
  COMMAND ${PYTHON3} tests/e2e/lake.py --bin ${CMAKE_BINARY_DIR}/bin --short)
edgelog_script(e2e.lake.full LABEL full TIMEOUT 3600 COMMAND ${PYTHON3} tests/e2e/lake.py --bin ${CMAKE_BINARY_DIR}/bin --full)
edgelog_script(e2e.lake.apache_kafka LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/e2e/lake.py --bin ${CMAKE_BINARY_DIR}/bin --short --log apache-kafka)
edgelog_script(deploy.setup.lake LABEL e2e COMMAND ${PYTHON3} tests/deploy/setup_lake_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(cli.browser.lake LABEL full COMMAND ${PYTHON3} tests/cli/lake_browser_test.py --bin ${CMAKE_BINARY_DIR}/bin)
