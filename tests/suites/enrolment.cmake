edgelog_script(e2e.enrolment LABEL e2e COMMAND ${PYTHON3} tests/e2e/enrolment.py --bin ${CMAKE_BINARY_DIR}/bin OneServer Import)
edgelog_script(e2e.enrolment.long LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/enrolment.py --bin ${CMAKE_BINARY_DIR}/bin Time ThreeServers Uplink ReleasedSetups)
