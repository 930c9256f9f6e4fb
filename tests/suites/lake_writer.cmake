edgelog_test(connect/lake/tables)
edgelog_script(lake.two_writers LABEL full TIMEOUT 1800
  COMMAND env EDGELOG_LAKE_SEEDS=2000 $<TARGET_FILE:test_connect_lake_tables> --gtest_filter=TwoWriters.*)
edgelog_script(lake.year LABEL full TIMEOUT 3600
  COMMAND env EDGELOG_LAKE_COMMIT_MINUTES=1 $<TARGET_FILE:test_connect_lake_tables> --gtest_filter=*AYear*)

set(lake_tools THROUGH ${PYTHON3} tests/support/lake_readers.py)
set(lake_bin --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(lake.property LABEL e2e ${lake_tools} COMMAND ${PYTHON3} tests/lake/property_test.py ${lake_bin} --seeds 1)
edgelog_script(lake.property.long LABEL full TIMEOUT 1800 ${lake_tools} --spark
  COMMAND ${PYTHON3} tests/lake/property_test.py ${lake_bin} --seeds 30 --spark)
edgelog_script(lake.filters LABEL e2e ${lake_tools} COMMAND ${PYTHON3} tests/lake/filter_test.py ${lake_bin})
edgelog_script(lake.filters.spark LABEL full TIMEOUT 900 ${lake_tools} --spark
  COMMAND ${PYTHON3} tests/lake/filter_test.py ${lake_bin} --spark)
edgelog_script(lake.writer LABEL e2e ${lake_tools}
  COMMAND ${PYTHON3} tests/lake/writer_test.py ${lake_bin} -k decodes -k restored -k lost_folder -k spelling -k behind)
edgelog_script(lake.results LABEL e2e ${lake_tools} COMMAND ${PYTHON3} tests/lake/results_test.py ${lake_bin})
edgelog_script(lake.keeping LABEL e2e ${lake_tools}
  COMMAND ${PYTHON3} tests/lake/keeping_test.py ${lake_bin} -k a_copy_follows -k a_repair_revives -k manuals -k release)
edgelog_script(lake.keeping.long LABEL full TIMEOUT 900 ${lake_tools} COMMAND ${PYTHON3} tests/lake/keeping_test.py ${lake_bin})
edgelog_script(lake.writer.long LABEL full TIMEOUT 1800 ${lake_tools} ${PYTHON3} tests/support/buckets.py
  COMMAND ${PYTHON3} tests/lake/writer_test.py ${lake_bin})
