edgelog_script(cli.csv LABEL e2e COMMAND ${PYTHON3} tests/cli/csv_test.py --bin ${CMAKE_BINARY_DIR}/bin)
