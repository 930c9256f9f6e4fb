edgelog_script(e2e.bucket LABEL e2e TIMEOUT 600 THROUGH ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/e2e/bucket_test.py --bin ${CMAKE_BINARY_DIR}/bin -k seaweedfs -k garage -k quirks)
edgelog_script(e2e.bucket.minio LABEL full TIMEOUT 600 THROUGH ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/e2e/bucket_test.py --bin ${CMAKE_BINARY_DIR}/bin -k minio)
edgelog_script(deploy.setup.bucket LABEL e2e THROUGH ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/deploy/setup_bucket_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.tiered.restores LABEL e2e TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/tiered.py --bin ${CMAKE_BINARY_DIR}/bin --short Restores)
edgelog_script(e2e.tiered.transactions LABEL e2e TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/tiered_restores.py --bin ${CMAKE_BINARY_DIR}/bin -k one_partition_lacks)
edgelog_script(e2e.tiered.restores.all LABEL full TIMEOUT 3600 THROUGH ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/e2e/tiered_restores.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.tiered LABEL e2e TIMEOUT 900 THROUGH ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/e2e/tiered.py --bin ${CMAKE_BINARY_DIR}/bin --short LostDisks Faults.test_garage)
edgelog_script(e2e.tiered.all LABEL full TIMEOUT 3600 THROUGH ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/e2e/tiered.py --bin ${CMAKE_BINARY_DIR}/bin Faults)
