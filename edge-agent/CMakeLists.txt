edgelog_library(edge-agent/core DEPENDS common_window common_record common_uplink)
edgelog_library(edge-agent/port DEPENDS edge-agent_core)
edgelog_library(edge-agent/agent HOT DEPENDS common_json edge-agent_port edge-agent_core common_config ${CCTZ_LIBRARY} PkgConfig::EXPAT)

# The mapping files as one source file: see mappings/shipped.h.
file(GLOB mapping_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/mappings/*.toml)
set(shipped "#include \"edge-agent/mappings/shipped.h\"\n\n#include <array>\n\nnamespace edgelog::agent {\nnamespace {\n")
set(entries "")
foreach(path ${mapping_files})
  get_filename_component(name ${path} NAME_WE)
  string(MAKE_C_IDENTIFIER ${name} identifier)
  file(READ ${path} text)
  string(APPEND shipped "constexpr std::string_view ${identifier} = R\"toml(${text})toml\";\n")
  string(APPEND entries "    ShippedMapping{\"${name}\", ${identifier}},\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${path})
endforeach()
string(APPEND shipped "constexpr std::array all{\n${entries}};\n}  // namespace\n\n"
  "std::span<const ShippedMapping> shipped_mappings() { return all; }\n\n}  // namespace edgelog::agent\n")
file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/shipped.cc CONTENT "${shipped}")
add_library(edge-agent_mappings STATIC ${CMAKE_CURRENT_BINARY_DIR}/shipped.cc)
target_link_libraries(edge-agent_mappings PUBLIC edgelog_flags)

edgelog_library(edge-agent/proxy HOT DEPENDS common_mqtt edge-agent_agent)
edgelog_library(edge-agent/adapters/log DEPENDS edge-agent_agent common_sqlite PkgConfig::SQLITE)
edgelog_library(edge-agent/adapters/inputs HOT DEPENDS edge-agent_agent edge-agent_proxy common_http common_mqtt_io common_sasl
  nlohmann_json::nlohmann_json)
edgelog_library(edge-agent/adapters/enrolment DEPENDS edge-agent_agent common_enrol common_mqtt_io common_sasl)
edgelog_library(edge-agent/commands DEPENDS common_fleet)
edgelog_library(edge-agent/adapters DEPENDS edge-agent_commands edge-agent_adapters_log edge-agent_adapters_inputs edge-agent_mappings edge-agent_adapters_enrolment
  simdjson::simdjson)
edgelog_library(edge-agent/manage DEPENDS edge-agent_adapters common_fleet)
edgelog_program(edgelog-agent edge-agent/main.cc DEPENDS edge-agent_manage)
target_compile_definitions(edgelog-agent PRIVATE EDGELOG_VERSION="${PROJECT_VERSION}")
