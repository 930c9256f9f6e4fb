edgelog_test(streams/trial)
edgelog_script(streams.windows LABEL e2e COMMAND ${PYTHON3} tests/streams/windows_test.py --bin ${CMAKE_BINARY_DIR}/bin)
