edgelog_library(ops/model DEPENDS common_csv common_fleet common_json common_record common_text common_uplink PkgConfig::UTF8PROC)
edgelog_library(ops/devices HOT DEPENDS ops_model)
edgelog_library(ops/kafka DEPENDS common_audit ops_devices common_client common_config common_http common_net common_sites)
edgelog_library(ops/adapters DEPENDS ops_kafka ${CCTZ_LIBRARY})
