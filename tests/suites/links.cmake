edgelog_script(e2e.mqtt_servers LABEL e2e
  COMMAND ${PYTHON3} tests/e2e/mqtt_servers.py --bin ${CMAKE_BINARY_DIR}/bin Announced)
edgelog_script(e2e.mqtt_servers.unannounced LABEL full
  COMMAND ${PYTHON3} tests/e2e/mqtt_servers.py --bin ${CMAKE_BINARY_DIR}/bin Unannounced)
edgelog_script(e2e.mqtt_servers.artemis LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/mqtt_servers.py --bin ${CMAKE_BINARY_DIR}/bin Artemis)
edgelog_script(e2e.links LABEL e2e COMMAND ${PYTHON3} tests/e2e/links.py --bin ${CMAKE_BINARY_DIR}/bin HttpProxy)
edgelog_script(e2e.links.long LABEL full COMMAND ${PYTHON3} tests/e2e/links.py --bin ${CMAKE_BINARY_DIR}/bin Nat OnePort)
edgelog_script(e2e.released.logs LABEL e2e COMMAND ${PYTHON3} tests/e2e/released_logs.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.light_site LABEL e2e COMMAND ${PYTHON3} tests/e2e/light_site.py --bin ${CMAKE_BINARY_DIR}/bin Lingering)
edgelog_script(e2e.light_site.pages LABEL full COMMAND ${PYTHON3} tests/e2e/light_site.py --bin ${CMAKE_BINARY_DIR}/bin Pages)
