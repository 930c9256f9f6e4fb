edgelog_script(cli.backup LABEL e2e COMMAND ${PYTHON3} tests/cli/backup_test.py --bin ${CMAKE_BINARY_DIR}/bin
  -k new_machine -k report -k replaced -k bad_file -k only_admin)
edgelog_script(cli.backup.long LABEL full COMMAND ${PYTHON3} tests/cli/backup_test.py --bin ${CMAKE_BINARY_DIR}/bin -k compacted)
edgelog_script(e2e.restore LABEL e2e COMMAND ${PYTHON3} tests/e2e/restore.py --bin ${CMAKE_BINARY_DIR}/bin --short
  OneBroker.test_backup_more_events_restore)
edgelog_script(e2e.restore.long LABEL full TIMEOUT 1800 COMMAND ${PYTHON3} tests/e2e/restore.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.copies LABEL e2e COMMAND ${PYTHON3} tests/e2e/copies_test.py --bin ${CMAKE_BINARY_DIR}/bin OldBackup)
edgelog_script(e2e.copies.moved LABEL full COMMAND ${PYTHON3} tests/e2e/copies_test.py --bin ${CMAKE_BINARY_DIR}/bin MovedBrokers)
