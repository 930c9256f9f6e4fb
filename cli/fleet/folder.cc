#include "cli/fleet/folder.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <map>

#include "cli/fleet/order_size.h"
#include "common/text/lines.h"
#include "edge-agent/mapping/topic_filters.h"
#include "edge-agent/mappings/bundle_mapping.h"

namespace edgelog::ops::cli {
namespace {

// In UTF-8 with plain line ends, so that saving a file on another system changes no site.
Result<std::string> read_text_file(const std::string& path) {
  const auto bytes = TAKE(read_given_file(path));
  return text::read_whole(bytes, path);
}

Status check_size(const fleet::Bundle& bundle, const std::string& place) {
  const std::size_t bytes = order_bytes(bundle);
  if (bytes <= fleet::order_bytes_max) return Ok{};
  return Error{Code::invalid,
               fmt::format("{}: expected at most 64 KiB with its mappings, got {} KiB", place, bytes / 1024 + 1)};
}

class BundleFolder {
 public:
  BundleFolder(std::string path, std::string name) : path_(std::move(path)), name_(std::move(name)) {}

  // Sites whose cells agree share one bundle.
  Status plan(PlannedSite& site) {
    fleet::Labels values = site.row.labels;
    values["agent"] = site.row.agent;
    if (rendered_.empty()) TRY(find_columns(values));
    std::erase_if(values, [&](const auto& value) { return !columns_.contains(value.first); });
    auto found = rendered_.find(values);
    if (found == rendered_.end()) {
      auto rendered = TAKE(render(values));
      found = rendered_.emplace(values, std::move(rendered)).first;
    }
    site.bundle = found->second.bundle;
    site.digest = found->second.digest;
    site.retired = found->second.retired;
    return Ok{};
  }

 private:
  struct Rendered {
    std::shared_ptr<const fleet::Bundle> bundle;
    std::string digest;
    agent::RetiredSetting retired;
  };

  Status find_columns(const fleet::Labels& values) {
    auto text = TAKE(read_text_file(fmt::format("{}/{}", path_, fleet::bundle_file)));
    settings_ = std::move(text);
    auto read = TAKE(fleet::read_bundle({name_, settings_, {}, values}, path_));
    columns_ = std::move(read.columns);
    return Ok{};
  }

  Result<Rendered> render(const fleet::Labels& values) {
    fleet::Bundle bundle{name_, settings_, {}, values};
    const auto read = TAKE(fleet::read_bundle(bundle, path_));
    agent::RetiredSetting retired;
    for (const fleet::BundleInput& input : read.inputs) {
      for (const std::string& filter : input.filters.value_or(std::vector<std::string>{}))
        if (!agent::valid_filter(filter))
          return Error{Code::invalid,
                       fmt::format("{}: filters: expected MQTT topic filters, not '{}'", input.where, filter)};
      if (input.mapping) TRY(add_mapping(bundle, *input.mapping, input.where));
      if (retired.text.empty()) retired = retired_[input.mapping.value_or("")];
    }
    TRY(check_size(bundle, path_));
    std::string digest = bundle.digest();
    return Rendered{std::make_shared<const fleet::Bundle>(std::move(bundle)), std::move(digest), std::move(retired)};
  }

  Status add_mapping(fleet::Bundle& bundle, const std::string& name, const std::string& where) {
    const bool is_file = fleet::is_mapping_file(name);
    const auto [known, is_new] = mappings_.try_emplace(name);
    if (is_new && is_file) {
      auto text = read_text_file(path_of_mapping(path_, name));
      if (!text) return Error{Code::invalid, fmt::format("{}: mapping: {}", where, text.error().what)};
      known->second = std::move(*text);
    }
    if (is_file) bundle.files[name] = known->second;
    if (!is_new) return Ok{};
    const auto mapping = agent::read_bundle_mapping(bundle, name, path_);
    if (!mapping)
      return Error{Code::invalid, is_file ? mapping.error().what : fmt::format("{}: {}", where, mapping.error().what)};
    retired_[name] = mapping->retired;
    return Ok{};
  }

  const std::string path_, name_;
  std::string settings_;
  std::set<std::string> columns_;
  std::map<std::string, std::string> mappings_;           // that are checked, with their text if they are files
  std::map<std::string, agent::RetiredSetting> retired_;  // of those
  std::map<fleet::Labels, Rendered> rendered_;
};

}  // namespace

std::string path_of_mapping(const std::string& bundle_folder, const std::string& file) {
  const std::filesystem::path folder(bundle_folder), own = folder / file, shared = folder.parent_path() / file;
  std::error_code ignored;
  return !std::filesystem::exists(own, ignored) && std::filesystem::exists(shared, ignored) ? shared : own;
}

Result<std::vector<PlannedSite>> read_fleet_folder(const std::string& folder, const std::string& table) {
  const std::filesystem::path root(folder);
  auto rows = TAKE(read_site_table(table.empty() ? (root / "sites.csv").string() : table));
  std::vector<PlannedSite> sites;
  std::map<std::string, BundleFolder> bundles;
  for (SiteRow& row : rows) {
    PlannedSite& site = sites.emplace_back(PlannedSite{std::move(row), nullptr, {}});
    const std::string& name = site.row.bundle;
    if (name.empty()) continue;
    if (const Status planned = bundles.try_emplace(name, root / name, name).first->second.plan(site); !planned)
      return Error{Code::invalid, fmt::format("{}. That is the bundle of {}, by {}. Nothing was sent.",
                                              planned.error().what, site.row.agent, site.row.place)};
  }
  return sites;
}

Result<fleet::Bundle> bundle_of_mapping(const std::string& path_or_name, std::string& name) {
  const std::filesystem::path path(path_or_name);
  std::error_code ignored;
  const bool ships = agent::find_shipped_mapping(path_or_name).has_value();
  fleet::Bundle bundle{path.has_parent_path() ? path.parent_path().string() : "."};
  name = agent::numbered_mapping_name(path_or_name);  // It means the same to an agent of any version.
  if (!ships && (fleet::is_mapping_file(name) || std::filesystem::exists(path, ignored))) {
    auto text = TAKE(read_text_file(path));
    name = path.filename().string() + (fleet::is_mapping_file(name) ? "" : ".toml");
    bundle.files[name] = std::move(text);
  }
  TRY(agent::read_bundle_mapping(bundle, name, bundle.name));
  TRY(check_size(bundle, path_or_name));
  return bundle;
}

}  // namespace edgelog::ops::cli
