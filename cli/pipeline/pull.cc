#include "cli/pipeline/pull.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <set>

#include "cli/fleet/site_log.h"
#include "common/config/quantity.h"
#include "common/csv/writer.h"
#include "common/fleet/bundle.h"
#include "common/io/files.h"
#include "lake/reader/offers.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::applying {
namespace {

void add_paragraph(std::string& content, const std::string& lines) { content += (content.empty() ? "" : "\n") + lines; }

Status pull_jobs(const Installation& installation, const AppliedDefinition& applied, Pulled& pulled) {
  if (applied.newest) {
    pulled.files = applied.newest->files;
  } else {
    auto own = TAKE(read_own_jobs(installation.root));
    pulled = {std::move(own.files), std::move(own.connections), {}, std::move(own.left_out)};
  }
  const auto jobs = read_jobs(pulled.files);
  const auto workers = read_workers(installation.cluster);
  TRY(jobs);
  TRY(workers);
  std::set<std::string> titles;
  for (const auto& [name, query] : jobs->queries) titles.insert("query " + name);
  for (const pipeline::ConnectorText& connector : jobs->connectors) titles.insert(connector.title());
  for (const Worker& worker : workers->reachable)
    for (const auto& [title, job] : jobs_by_title(worker))
      if (!titles.contains(title))
        pulled.left_out.push_back(fmt::format("the {} of {}; pull on that server too", title, worker.name));
  return Ok{};
}

// Of the lakes' retentions, the longest counts, so that applying the folder deletes nothing.
Result<pipeline::Retentions> lake_retentions(Cluster& cluster) {
  const auto lakes = TAKE(read_offers(cluster));
  pipeline::Retentions longest;
  for (const Offer& lake : lakes) {
    if (lake.is_withdrawn || lake.urls.empty()) continue;
    for (const auto& [topic, kept] : lake.topics) {
      std::int64_t& ms = longest.try_emplace(topic, kept.retention_ms).first->second;
      ms = ms == 0 || kept.retention_ms == 0 ? 0 : std::max(ms, kept.retention_ms);
    }
  }
  return longest;
}

bool has_stated(const AppliedDefinition& applied, const std::string& setting) {
  return applied.newest &&
         (applied.newest->memory.stated.contains(setting) || applied.newest->memory.left.contains(setting));
}

Status pull_topics(Cluster& cluster, const AppliedDefinition& applied, Pulled& pulled) {
  const auto lake = TAKE(applied.newest ? applied.newest->lake : lake_retentions(cluster));
  std::vector<Topic> topics = cluster.topics();
  std::erase_if(topics, [](const Topic& topic) { return topic.internal() || topic.name.starts_with('_'); });
  add_retention(cluster, topics);
  std::map<std::string, std::string> lines;
  for (const Topic& topic : topics) {
    if (topic.cleanup.empty())
      return Error{Code::io, "the brokers do not tell the settings of the topic " + topic.name};
    if (topic.cleanup != "compact" || has_stated(applied, stated_retention + topic.name))
      lines[topic.name] = fmt::format("retention = \"{}\"\n", retention_word(topic.retention_ms));
    if (has_stated(applied, stated_partitions + topic.name))
      lines[topic.name] += fmt::format("partitions = {}\n", topic.partitions.size());
  }
  for (const auto& [topic, ms] : lake) lines[topic] += fmt::format("lake = \"{}\"\n", retention_word(ms));
  std::string& content = pulled.files["topics.toml"];
  for (const auto& [topic, keys] : lines)
    add_paragraph(content, fmt::format("[{}]\n{}",
                                       topic.find('.') == std::string::npos ? topic : config::write_text(topic), keys));
  return Ok{};
}

std::string rule_lines(const DeviceRule& rule) {
  std::string lines = "[[rule]]\n";
  const auto add = [&](std::string_view key, const std::string& value) {
    if (!value.empty()) lines += fmt::format("{} = {}\n", key, config::write_text(value));
  };
  const std::string time = rule.for_ms > 0 ? config::write_duration(milliseconds(rule.for_ms)) : "";
  add("devices", rule.devices);
  if (rule.test == DeviceRule::Test::entry) {
    add("entry_between", rule.limit);
    add("zone", rule.zone);
  } else if (rule.is_open_too_long() && rule.for_ms >= 1000) {
    add("open_for", time);
  } else {
    add("field", rule.field);
    add("alarm", rule.alarm);
    add(rule.test_name(), rule.limit);
    if (rule.test == DeviceRule::Test::when && !rule.words.empty())
      lines += "when = " + config::write_texts(rule.words) + '\n';
    add("for", time);
  }
  return lines;
}

Status pull_devices(Cluster& cluster, bool with_names, Pulled& pulled) {
  Devices devices;
  TRY(read_devices(cluster, devices));
  std::set<std::string> rules;
  for (const auto& [key, entry] : devices.registry.detectors().rules.all())
    if (!entry.rule.of_caretaker()) rules.insert(rule_lines(entry.rule));
  for (const std::string& lines : rules) add_paragraph(pulled.files["rules.toml"], lines);
  if (devices.names.empty()) return Ok{};
  if (!with_names) {
    pulled.notes.emplace_back(
        "Names of devices may be personal, and git cannot erase them, so they need --with-names.");
    return Ok{};
  }
  csv::Writer sheet;
  sheet.text("site").text("device").text("given_name").text("given_room").end_row();
  for (const auto& [key, named] : devices.names)
    if (const auto& [site, given] = named.device; key.starts_with(site + '/'))
      sheet.text(site).text(key.substr(site.size() + 1)).text(given.name).text(given.room).end_row();
  pulled.files["devices.csv"] = csv::byte_order_mark + sheet.take();
  return Ok{};
}

std::string site_sheet(const std::map<std::string, fleet::Labels>& sites) {
  std::vector<std::string> columns{"bundle"};
  for (const auto& [agent, labels] : sites)
    for (const auto& [name, value] : labels)
      if (std::ranges::count(columns, name) == 0) columns.push_back(name);
  csv::Writer sheet;
  sheet.text("agent");
  for (const std::string& column : columns) sheet.text(column);
  sheet.end_row();
  for (const auto& [agent, labels] : sites) {
    sheet.text(agent);
    for (const std::string& column : columns) sheet.text(labels.contains(column) ? labels.at(column) : "");
    sheet.end_row();
  }
  return csv::byte_order_mark + sheet.take();
}

// False if another site has other files under this bundle's name.
bool add_bundle(const fleet::Bundle& bundle, pipeline::Files& files) {
  pipeline::Files own = bundle.files;
  own[std::string(fleet::bundle_file)] = bundle.settings;
  bool agrees = true;
  for (const auto& [name, content] : own)
    agrees =
        files.try_emplace(fmt::format("fleet/{}/{}", bundle.name, name), content).first->second == content && agrees;
  return agrees;
}

Status pull_sites(const Installation& installation, Pulled& pulled) {
  if (!installation.cluster.topic(fleet::sites_topic)) return Ok{};
  cli::SiteLog log(installation.cluster);
  TRY(log.read_on());
  const auto bundles = TAKE(read_ordered_bundles(installation));
  std::map<std::string, fleet::Labels> sites;
  for (const auto& [agent, known] : log.sites()) {
    if (!known.record && known.labels.empty()) continue;
    fleet::Labels& labels = sites[agent] = known.labels;
    const auto bundle = bundles.find(agent);
    if (bundle == bundles.end()) {
      if (labels.erase("bundle") > 0)
        pulled.left_out.push_back(fmt::format("the bundle of {}, for which the log has no signed order", agent));
    } else if (!add_bundle(bundle->second, pulled.files)) {
      pulled.left_out.push_back(
          fmt::format("the bundle of {}, which differs from that of other sites with its name", agent));
    }
  }
  if (!sites.empty()) pulled.files["fleet/sites.csv"] = site_sheet(sites);
  return Ok{};
}

// Under sudo, the files belong to whoever owns the place where they are written, so that git can read them.
Status write_like_parent(const std::filesystem::path& path, const std::string* content) {
  if (content == nullptr && io::file_exists(path)) return Ok{};
  TRY(write_like_parent(path.parent_path(), nullptr));
  TRY(content == nullptr ? io::make_folder(path, 0755) : io::replace_file(path, *content, 0644));
  struct stat parent{};
  if (::geteuid() == 0 && ::stat(path.parent_path().c_str(), &parent) == 0 &&
      ::lchown(path.c_str(), parent.st_uid, parent.st_gid) != 0)
    return io::system_error("change the owner of", path);
  return Ok{};
}

}  // namespace

Result<Pulled> read_for_pull(const Installation& installation, bool with_names) {
  const auto applied = TAKE(read_applied(installation));
  Pulled pulled;
  TRY(pull_jobs(installation, applied, pulled));
  TRY(pull_topics(installation.cluster, applied, pulled));
  TRY(pull_devices(installation.cluster, with_names, pulled));
  TRY(pull_sites(installation, pulled));
  if (!applied.newest) TRY(pull_logins(installation, pulled));
  return pulled;
}

Status write_pulled(const Pulled& pulled, const std::string& folder, const std::string& connections) {
  const std::filesystem::path root = std::filesystem::absolute(folder).lexically_normal();
  for (const auto& [path, content] : pulled.files)
    if (io::file_exists(root / path))
      return Error{Code::invalid, fmt::format("{} exists; pull into a new folder", (root / path).string())};
  for (const auto& [name, content] : pulled.connections) {
    const std::string path = pipeline::connection_path(connections, name);
    if (const auto present = io::read_file(path); present && *present != content)
      return Error{Code::exists, path + " exists with other settings; rename it, and repeat this command"};
  }
  if (!pulled.connections.empty() && !io::file_exists(connections))
    return Error{Code::not_found,
                 fmt::format("there is no folder {}; run `sudo edgelog setup HOST` first", connections)};
  // Only root and the worker may enter that folder.
  for (const auto& [name, content] : pulled.connections)
    TRY(io::replace_file(pipeline::connection_path(connections, name), content, 0644));
  for (const auto& [path, content] : pulled.files) TRY(write_like_parent(root / path, &content));
  return Ok{};
}

}  // namespace edgelog::ops::applying
