#include "ops/pipeline/connectors.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

namespace edgelog::pipeline {
namespace {

std::string settings_text(const config::Document& document, const std::string& kind, const std::string& name) {
  std::vector<std::string> others = document.root().keys();
  std::erase(others, kind);
  for (const std::string& other : document.root().table(kind).keys())
    if (other != name) others.push_back(fmt::format("{}.{}", kind, other));
  for (const char* key : connection_keys) others.push_back(fmt::format("{}.{}.{}", kind, name, key));
  others.push_back(fmt::format("{}.{}.connection", kind, name));
  return document.text_without(others);
}

}  // namespace

std::vector<ConnectorText> connectors_in(const config::Document& document) {
  std::vector<ConnectorText> connectors;
  for (const char* kind : {"source", "sink"})
    for (const auto& [name, table] : document.root().named_tables(kind))
      connectors.push_back({kind, name, table.text("connection", ""), settings_text(document, kind, name), table});
  return connectors;
}

bool is_connection_name(std::string_view name) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz0123456789_-";
  return !name.empty() && name.size() <= 100 && name.find_first_not_of(allowed) == std::string_view::npos;
}

std::string connection_path(const std::string& folder, const std::string& name) {
  return fmt::format("{}/{}.toml", folder, name);
}

std::vector<std::string> connections_in(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error))
    if (entry->path().extension() == ".toml" && is_connection_name(entry->path().stem().string()))
      names.push_back(entry->path().stem());
  std::ranges::sort(names);
  return names;
}

}  // namespace edgelog::pipeline
