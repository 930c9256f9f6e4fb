# The rules of docs/internals/style.md that a tool can check. Each checker shows by --self-test that it can fail.
# The limits only end a check that hangs.
# In ./run check their time also runs while they leave the processor to the other tests.
set(PYTHON3 env python3)  # ./run puts that of the tests first in the PATH.
foreach(check layers bans format sizes mutants docs)
  edgelog_script(lint.${check} LABEL lint TIMEOUT 900 COMMAND ${PYTHON3} tools/check_${check}.py)
  edgelog_script(lint.${check}.self_test LABEL lint COMMAND ${PYTHON3} tools/check_${check}.py --self-test)
endforeach()
edgelog_script(lint.headers LABEL lint TIMEOUT 7200 COMMAND ${PYTHON3} tools/check_headers.py)
edgelog_script(lint.headers.self_test LABEL lint COMMAND ${PYTHON3} tools/check_headers.py --self-test)
edgelog_script(lint.floor LABEL lint TIMEOUT 7200 COMMAND ${PYTHON3} tools/check_floor.py)
edgelog_script(lint.floor.self_test LABEL lint COMMAND ${PYTHON3} tools/check_floor.py --self-test)
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")  # Otherwise the build has shown it.
  edgelog_script(lint.gcc LABEL lint TIMEOUT 7200 COMMAND ${PYTHON3} tools/check_gcc.py)
endif()
edgelog_script(lint.gcc.self_test LABEL lint COMMAND ${PYTHON3} tools/check_gcc.py --self-test)
edgelog_script(lint.python LABEL lint TIMEOUT 900 COMMAND ${PYTHON3} tools/check_python.py)
edgelog_script(lint.web LABEL lint TIMEOUT 900 COMMAND ${PYTHON3} tools/check_web.py)
edgelog_script(lint.web.self_test LABEL lint TIMEOUT 900 COMMAND ${PYTHON3} tools/check_web.py --self-test)
edgelog_script(lint.tidy LABEL lint TIMEOUT 7200 COMMAND ${PYTHON3} tools/check_tidy.py)
edgelog_script(lint.tidy.self_test LABEL lint COMMAND ${PYTHON3} tools/check_tidy.py --self-test)
edgelog_script(lint.config_docs LABEL lint COMMAND ${PYTHON3} tools/config_docs.py --check --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(lint.alert_docs LABEL lint COMMAND ${PYTHON3} tools/alert_docs.py --check)
