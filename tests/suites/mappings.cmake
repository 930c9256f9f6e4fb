edgelog_script(e2e.event_model LABEL e2e TIMEOUT 900 COMMAND ${PYTHON3} tests/e2e/event_model.py --bin ${CMAKE_BINARY_DIR}/bin)
