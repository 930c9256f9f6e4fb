edgelog_script(e2e.quotas LABEL e2e TIMEOUT 600 COMMAND ${PYTHON3} tests/e2e/quotas_test.py --bin ${CMAKE_BINARY_DIR}/bin Quotas Limits Sites)
