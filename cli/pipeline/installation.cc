#include "cli/pipeline/installation.h"

#include "common/enrol/signed.h"
#include "common/fleet/records.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "ops/devices/rows.h"
#include "ops/kafka/follower.h"
#include "ops/model/announcements.h"
#include "ops/model/watched.h"

namespace edgelog::ops::applying {
namespace {

// Brokers leave out of their listings what a login may not see. That must not pass for an empty topic.
Status check_not_hidden(Cluster& cluster, const std::string& topic) {
  if (cluster.topic(topic)) return Ok{};
  Cluster single(cluster.options());
  TRY(single.refresh(topic));
  const auto found = single.topic(topic);
  if (found || found.error().code == Code::not_found) return Ok{};
  return Error{Code::io, found.error().what + "; `edgelog plan` needs the role planner"};
}

Status read_whole_topic(Cluster& cluster, const std::string& topic, const std::function<void(const EventView&)>& take) {
  TRY(check_not_hidden(cluster, topic));
  Follower follower(cluster, topic);
  return cluster.retrying([&] {
    return follower.read_on([&](const EventView& record) {
      take(record);
      return true;
    });
  });
}

}  // namespace

bool Installation::has_logins() const {
  const io::KafkaSecurity& security = cluster.options().security;
  return security.login || !security.tls.certificate_file.empty();
}

Result<AppliedDefinition> read_applied(const Installation& installation) {
  AppliedDefinition applied;
  const auto consider = [&](std::string_view record) {
    auto definition = installation.authority ? pipeline::verified_record(*installation.authority, record)
                                             : pipeline::decode_record(record);
    if (definition && (!applied.newest || definition->serial >= applied.newest->serial)) applied.newest = definition;
    return definition ? definition->serial : -1;
  };
  for (const char* data : {"/var/lib/edgelog-streams", "/var/lib/edgelog-connect"})
    if (const auto stored = io::read_file(pipeline::stored_record_path(installation.root + data))) consider(*stored);
  std::int64_t last_serial = -1;
  TRY(read_whole_topic(installation.cluster, pipeline::topic, [&](const EventView& record) {
    if (record.key() == pipeline::record_key) last_serial = consider(record.value());
  }));
  applied.is_in_log = applied.newest && applied.newest->serial == last_serial;
  return applied;
}

Result<Workers> read_workers(Cluster& cluster) {
  Announcements announcements;
  TRY(read_whole_topic(cluster, workers_topic, [&](const EventView& record) { announcements.add(record); }));
  const std::int64_t now_ms = io::wall_now().value();
  announcements.note_read(now_ms);
  Workers workers;
  workers.services = announcements.outputs();
  for (Worker& worker : announcements.workers()) {
    const bool runs = !worker.stopped && now_ms - worker.heard_ms <= announcement_fresh_ms;
    for (const Job& query : worker.queries)
      if (!worker.pipeline) workers.other_outputs.insert(query.output);
    if (worker.pipeline)
      (runs ? workers.reachable : workers.absent).push_back(std::move(worker));
    else if (runs && worker.watched)
      workers.others.push_back(std::move(worker));
  }
  return workers;
}

std::map<std::string, const Job*> jobs_by_title(const Worker& worker) {
  std::map<std::string, const Job*> jobs;
  for (const Job& job : worker.queries) jobs["query " + job.name] = &job;
  for (const Job& job : worker.connectors)
    if (job.kind == "sink" || job.kind == "source") jobs[job.kind + ' ' + job.name] = &job;
  return jobs;
}

Status read_devices(Cluster& cluster, Devices& devices) {
  json::Reader reader;
  return read_whole_topic(cluster, devices_topic, [&](const EventView& record) {
    if (record.key().starts_with(rule_prefix)) return devices.registry.detectors().read(reader, record);
    if (!record.key().starts_with(name_prefix)) return void(read_device_row(devices.registry, reader, record));
    const std::string key(record.key().substr(name_prefix.size()));
    const Object row = Object::parse(reader, record.value());
    devices.names.erase(key);
    if (row.has("site") && devices.names.size() < DeviceNames::names_max)
      devices.names[key] = {{row.text("site"), {row.text("name"), row.text("room")}}, row.text("by")};
  });
}

Result<std::vector<Mute>> read_mutes(Cluster& cluster) {
  json::Reader reader;
  Mutes mutes;
  TRY(read_whole_topic(cluster, alerts_topic, [&](const EventView& record) { mutes.add(reader, record); }));
  return mutes.active(io::wall_now().value());
}

Result<std::map<std::string, fleet::Bundle>> read_ordered_bundles(const Installation& installation) {
  std::map<std::string, fleet::Bundle> bundles;
  TRY(read_whole_topic(installation.cluster, std::string(fleet::sites_topic), [&](const EventView& record) {
    const auto key = fleet::parse_key(record.key());
    if (!key || key->kind != fleet::Kind::order) return;
    bundles.erase(key->agent);
    if (installation.authority && !enrol::verified_document(*installation.authority, record.value())) return;
    if (auto order = fleet::decode_order(enrol::unverified_document(record.value()));
        order && order->agent == key->agent)
      bundles.emplace(key->agent, std::move(order->bundle));
  }));
  return bundles;
}

}  // namespace edgelog::ops::applying
