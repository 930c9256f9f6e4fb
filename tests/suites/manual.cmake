edgelog_script(docs.manual LABEL e2e TIMEOUT 600 COMMAND ${PYTHON3} tests/docs/manual_test.py --bin ${CMAKE_BINARY_DIR}/bin)
