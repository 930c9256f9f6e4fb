edgelog_script(e2e.thin_links.flapping LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/thin_links.py --bin ${CMAKE_BINARY_DIR}/bin Flapping)
edgelog_script(e2e.thin_links.round_trip LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/thin_links.py --bin ${CMAKE_BINARY_DIR}/bin LongRoundTrip)
edgelog_script(e2e.thin_links.gateway_restart LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/thin_links.py --bin ${CMAKE_BINARY_DIR}/bin GatewayRestart)
edgelog_script(e2e.thin_links.fallback LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/thin_links.py --bin ${CMAKE_BINARY_DIR}/bin Fallback)
