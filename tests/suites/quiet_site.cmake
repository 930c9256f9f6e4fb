edgelog_script(e2e.codecs LABEL e2e COMMAND ${PYTHON3} tests/e2e/codecs_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.quiet_site LABEL e2e COMMAND ${PYTHON3} tests/e2e/quiet_site_test.py --bin ${CMAKE_BINARY_DIR}/bin)
