edgelog_library(gateway/core HOT DEPENDS common_fleet common_record common_uplink)
edgelog_library(gateway/bridge HOT DEPENDS common_fleet gateway_core common_client)
edgelog_library(gateway/adapters DEPENDS common_http gateway_bridge common_mqtt_io common_config)
edgelog_program(edgelog-gateway gateway/main.cc DEPENDS gateway_adapters)
