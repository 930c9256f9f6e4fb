# It builds the release first, which takes most of the time.
edgelog_script(e2e.upgrade.from_0.4 LABEL full TIMEOUT 5400
  THROUGH ${PYTHON3} tests/support/lake_readers.py ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/e2e/upgrade_test.py --bin ${CMAKE_BINARY_DIR}/bin From04)
