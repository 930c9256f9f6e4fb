edgelog_script(deploy.setup LABEL e2e COMMAND ${PYTHON3} tests/deploy/setup_test.py --bin ${CMAKE_BINARY_DIR}/bin)
