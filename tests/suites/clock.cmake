edgelog_script(e2e.clock_jump LABEL full TIMEOUT 600 COMMAND ${PYTHON3} tests/e2e/clock_jump.py --bin ${CMAKE_BINARY_DIR}/bin)
