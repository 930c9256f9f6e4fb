edgelog_script(e2e.shrinking LABEL e2e TIMEOUT 600
  COMMAND ${PYTHON3} tests/e2e/disks_test.py --bin ${CMAKE_BINARY_DIR}/bin Shrinking Overdue)
edgelog_script(e2e.full_disks LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/disks_test.py --bin ${CMAKE_BINARY_DIR}/bin FullDisks)
