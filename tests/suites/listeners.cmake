edgelog_script(e2e.secured_cluster LABEL e2e TIMEOUT 600
  COMMAND ${PYTHON3} tests/e2e/secured_cluster.py --bin ${CMAKE_BINARY_DIR}/bin)
