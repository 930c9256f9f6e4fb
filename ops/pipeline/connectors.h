#pragma once
// The sinks and sources of a connect.toml, each as TOML of its own, and the connections that they name.
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "common/config/table.h"

namespace edgelog::pipeline {

inline constexpr const char* connections_folder = "/etc/edgelog/connections";
// What differs between installations, or is secret. A connection has these keys, and a pipeline's connector has none.
inline constexpr std::array connection_keys{"database", "password_file", "url",    "headers_file",
                                            "proxy",    "format",        "timeout"};

struct ConnectorText {
  std::string kind, name;  // The kind is sink or source.
  std::string connection;  // empty: it names none
  // "[sink.NAME]" and its keys, without `connection` and connection_keys. Equal settings have equal texts.
  std::string settings;
  config::Table table;

  std::string title() const { return kind + ' ' + name; }
};

std::vector<ConnectorText> connectors_in(const config::Document& document);

bool is_connection_name(std::string_view name);
std::string connection_path(const std::string& folder, const std::string& name);
// Sorted. A folder that cannot be read has none.
std::vector<std::string> connections_in(const std::string& folder);

}  // namespace edgelog::pipeline
