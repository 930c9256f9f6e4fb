edgelog_script(e2e.open_site LABEL full COMMAND ${PYTHON3} tests/e2e/open_site.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.import.went_back LABEL full TIMEOUT 600
  COMMAND ${PYTHON3} tests/e2e/import_test.py --bin ${CMAKE_BINARY_DIR}/bin Import.a_log_that_went_back_fails_the_import)
edgelog_script(e2e.missing_topics LABEL full TIMEOUT 600 COMMAND ${PYTHON3} tests/e2e/missing_topics.py --bin ${CMAKE_BINARY_DIR}/bin)
