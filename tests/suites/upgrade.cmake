# Each builds its release first, which takes most of the time.
foreach(release 3 4)
  edgelog_script(e2e.upgrade.from_0.${release} LABEL full TIMEOUT 5400
    THROUGH ${PYTHON3} tests/support/lake_readers.py ${PYTHON3} tests/support/buckets.py
    COMMAND ${PYTHON3} tests/e2e/upgrade_test.py --bin ${CMAKE_BINARY_DIR}/bin From0${release})
endforeach()
