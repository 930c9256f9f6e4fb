edgelog_library(cli/model DEPENDS common_csv common_fleet common_json common_record common_text common_uplink PkgConfig::UTF8PROC)
edgelog_library(cli/devices HOT DEPENDS cli_model)
edgelog_library(cli/watch/alerts DEPENDS cli_devices)
edgelog_library(cli/kafka DEPENDS common_audit cli_devices common_client common_config common_http common_net)
edgelog_library(cli/adapters DEPENDS cli_kafka ${CCTZ_LIBRARY})
edgelog_library(cli/backup DEPENDS cli_kafka cloud-broker_restore_drivers common_enrol)
edgelog_library(cli/fleet DEPENDS cli_adapters common_csv common_enrol common_fleet common_release edge-agent_agent edge-agent_mappings)
edgelog_library(cli/lake DEPENDS cli_adapters common_csv connect_lake_rescue connect_lake_settings)
edgelog_library(cli/commands DEPENDS cli_lake cli_fleet cli_adapters cli_backup)
target_compile_definitions(cli_commands PRIVATE EDGELOG_VERSION="${PROJECT_VERSION}")

# The page's files as one source file: see web_assets() in console/console.h.
file(GLOB web_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/console/web/*)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${web_files})
set(assets "")
foreach(path ${web_files})
  get_filename_component(name ${path} NAME)
  file(READ ${path} text)
  string(APPEND assets "    {\"${name}\", R\"asset(${text})asset\"},\n")
endforeach()
file(CONFIGURE OUTPUT web_assets.cc @ONLY CONTENT [[
#include "cli/console/console.h"

std::span<const edgelog::http::Asset> edgelog::cli::web_assets() {
  static constexpr http::Asset files[] = {
@assets@  };
  return files;
}
]])
add_library(cli_web STATIC ${CMAKE_CURRENT_BINARY_DIR}/web_assets.cc)
target_link_libraries(cli_web PUBLIC edgelog_flags)

edgelog_library(cli/console DEPENDS cli_adapters cli_web)
edgelog_library(cli/watch DEPENDS cli_adapters cli_watch_alerts common_worker common_curl)
edgelog_program(edgelog cli/main.cc DEPENDS cli_commands cli_console cli_watch)
