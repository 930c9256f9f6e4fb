edgelog_script(e2e.bucket LABEL e2e TIMEOUT 600 THROUGH ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/e2e/bucket_test.py --bin ${CMAKE_BINARY_DIR}/bin)
