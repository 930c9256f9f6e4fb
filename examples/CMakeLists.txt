# Small downstream services, topic to topic; built where librdkafka is installed.
pkg_check_modules(RDKAFKA_CPP IMPORTED_TARGET rdkafka++)
if(RDKAFKA_CPP_FOUND)
  edgelog_program(overheating examples/overheating.cc DEPENDS PkgConfig::RDKAFKA_CPP nlohmann_json::nlohmann_json)
  set_target_properties(overheating PROPERTIES DISABLE_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -O0)
endif()
