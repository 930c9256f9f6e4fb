# Personal logins, viewers and the audit trail.
edgelog_test(common/audit)
edgelog_test(cli/adapters)
set(with_programs --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(cli.people LABEL e2e TIMEOUT 600 COMMAND ${PYTHON3} tests/cli/people_test.py ${with_programs})
edgelog_script(cli.people.apache_kafka LABEL full TIMEOUT 1200
  COMMAND ${PYTHON3} tests/cli/people_test.py ${with_programs} --log apache-kafka)
edgelog_script(cli.people.browser LABEL full TIMEOUT 900 COMMAND ${PYTHON3} tests/cli/people_browser_test.py ${with_programs})
edgelog_script(cli.audit_day LABEL full TIMEOUT 900 COMMAND ${PYTHON3} tests/cli/audit_day_test.py ${with_programs})
edgelog_script(cli.audit_broker LABEL full TIMEOUT 600 COMMAND ${PYTHON3} tests/cli/audit_broker_test.py ${with_programs})
