foreach(scenario quick-start cluster upgrade arm64)
  edgelog_script(packages.${scenario} LABEL full TIMEOUT 3600 COMMAND ${PYTHON3} tests/debian/packages_test.py ${scenario})
  set_tests_properties(packages.${scenario} PROPERTIES RESOURCE_LOCK packages)
endforeach()
