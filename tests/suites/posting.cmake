edgelog_script(e2e.many_devices LABEL e2e COMMAND ${PYTHON3} tests/e2e/many_devices.py --bin ${CMAKE_BINARY_DIR}/bin)
