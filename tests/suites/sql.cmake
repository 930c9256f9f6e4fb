edgelog_script(streams.topics LABEL e2e COMMAND ${PYTHON3} tests/streams/topics_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(streams.sql LABEL unit COMMAND ${PYTHON3} tests/streams/sql_test.py --bin ${CMAKE_BINARY_DIR}/bin)
