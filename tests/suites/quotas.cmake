edgelog_script(e2e.quotas LABEL e2e TIMEOUT 600 COMMAND ${PYTHON3} tests/e2e/quotas_test.py --bin ${CMAKE_BINARY_DIR}/bin Quotas Limits Sites)
edgelog_script(e2e.quotas.upgrade LABEL full TIMEOUT 1800 COMMAND ${PYTHON3} tests/e2e/quotas_test.py --bin ${CMAKE_BINARY_DIR}/bin Upgrade)
edgelog_script(e2e.replica_producers LABEL e2e TIMEOUT 300 COMMAND ${PYTHON3} tests/e2e/replica_producers_test.py --bin ${CMAKE_BINARY_DIR}/bin)
