edgelog_library(firmware-sim/core DEPENDS common_json common_window common_text)
edgelog_library(firmware-sim/adapters DEPENDS common_http firmware-sim_core common_csv common_mqtt_io common_config PkgConfig::UTF8PROC PkgConfig::ZSTD ZLIB::ZLIB nlohmann_json::nlohmann_json)
edgelog_program(edgelog-firmware-sim firmware-sim/main.cc DEPENDS firmware-sim_adapters)
