edgelog_script(e2e.history LABEL e2e TIMEOUT 900 COMMAND ${PYTHON3} tests/e2e/history.py --bin ${CMAKE_BINARY_DIR}/bin
  Released Deleted.test_a_deleted_topic_comes_back_until_it_is_purged Joined.test_each_gives_what_it_has)
edgelog_script(e2e.history.all LABEL full TIMEOUT 3600 COMMAND ${PYTHON3} tests/e2e/history.py --bin ${CMAKE_BINARY_DIR}/bin)
