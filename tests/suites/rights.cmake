# TLS, logins and ACLs, seen from the clients.
set(with_programs --bin ${CMAKE_BINARY_DIR}/bin)
foreach(name rights logins login_cases)
  edgelog_script(compat.${name} LABEL e2e COMMAND ${PYTHON3} tests/compat/${name}.py ${with_programs})
endforeach()
edgelog_script(compat.logins.all LABEL full TIMEOUT 1800 COMMAND ${PYTHON3} tests/compat/logins.py ${with_programs} --full)
edgelog_script(compat.rights.apache_kafka LABEL full TIMEOUT 900 COMMAND ${PYTHON3} tests/compat/rights.py --log apache-kafka)

set(least_rights ${PYTHON3} tests/e2e/least_rights.py ${with_programs})
edgelog_script(e2e.least_rights LABEL e2e TIMEOUT 600 COMMAND ${least_rights} --nodes 1 users pipeline move)
edgelog_script(e2e.least_rights.all LABEL full TIMEOUT 1800 COMMAND ${least_rights} users pipeline mistakes move)
edgelog_script(e2e.least_rights.apache_kafka LABEL full TIMEOUT 3600
  COMMAND ${least_rights} --log apache-kafka users pipeline mistakes move)
edgelog_script(e2e.securing LABEL full TIMEOUT 3600 COMMAND ${PYTHON3} tests/e2e/securing.py ${with_programs})
