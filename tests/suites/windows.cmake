edgelog_test(streams/trial)
edgelog_script(streams.windows LABEL e2e COMMAND ${PYTHON3} tests/streams/windows_test.py --bin ${CMAKE_BINARY_DIR}/bin)
set(questions ${PYTHON3} tests/streams/questions_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(streams.questions LABEL e2e COMMAND ${questions} --short)
edgelog_script(streams.questions.generated LABEL e2e COMMAND ${questions} --seed 1)
edgelog_script(streams.questions.all LABEL full TIMEOUT 1800 COMMAND ${questions})
edgelog_script(streams.questions.apache_kafka LABEL full TIMEOUT 1800 COMMAND ${questions} --seed 2 --log apache-kafka)
edgelog_script(streams.windows.apache_kafka LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/streams/windows_test.py --bin ${CMAKE_BINARY_DIR}/bin --log apache-kafka Live)
