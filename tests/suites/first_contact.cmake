edgelog_script(deploy.used_machine LABEL e2e COMMAND ${PYTHON3} tests/deploy/used_machine_test.py)
edgelog_script(deploy.version LABEL e2e COMMAND ${PYTHON3} tests/deploy/version_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.released.secured LABEL e2e COMMAND ${PYTHON3} tests/e2e/released_secured.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.readers LABEL e2e TIMEOUT 900 THROUGH ${PYTHON3} tests/e2e/readers.py fetch
  COMMAND ${PYTHON3} tests/e2e/readers.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(deploy.mosquitto_check LABEL unit COMMAND ${PYTHON3} tests/deploy/mosquitto_check_test.py)
