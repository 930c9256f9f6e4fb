edgelog_script(deploy.used_machine LABEL e2e COMMAND ${PYTHON3} tests/deploy/used_machine_test.py)
