set(bacnet ${PYTHON3} tests/e2e/bacnet.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.terminals LABEL e2e COMMAND ${PYTHON3} tests/e2e/terminals.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(unit.edge-agent/bacnet LABEL unit THROUGH ${PYTHON3} tests/compat/packages.py bacnet_stacks
  COMMAND ${PYTHON3} tests/unit/edge-agent/bacnet_test.py)
edgelog_script(e2e.bacnet LABEL e2e TIMEOUT 900 THROUGH ${PYTHON3} tests/compat/packages.py bacnet_stacks
  COMMAND ${bacnet} --short)
edgelog_script(e2e.bacnet.large LABEL full TIMEOUT 1800 COMMAND ${bacnet})
edgelog_script(e2e.modbus LABEL full TIMEOUT 1800 COMMAND ${PYTHON3} tests/e2e/modbus.py --bin ${CMAKE_BINARY_DIR}/bin)
