edgelog_script(e2e.enrolment LABEL e2e COMMAND ${PYTHON3} tests/e2e/enrolment.py --bin ${CMAKE_BINARY_DIR}/bin OneServer Import)
edgelog_script(e2e.access_changes LABEL e2e
  COMMAND ${PYTHON3} tests/e2e/access_changes.py --bin ${CMAKE_BINARY_DIR}/bin Edits Script)
edgelog_script(e2e.access_changes.long LABEL full
  COMMAND ${PYTHON3} tests/e2e/access_changes.py --bin ${CMAKE_BINARY_DIR}/bin Revocation Ports)
edgelog_script(e2e.enrolment.long LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/enrolment.py --bin ${CMAKE_BINARY_DIR}/bin Time ThreeServers Uplink ReleasedSetups)
