#include "cli/backup/later_erasures.h"

#include <fmt/core.h>

#include "cli/backup/stored_table.h"
#include "cloud-broker/access/records.h"
#include "common/io/process.h"
#include "common/record/check.h"
#include "erase/log/finder.h"
#include "erase/request/versions.h"
#include "erase/run/rights.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/undone.h"
#include "ops/kafka/undone_entries.h"
#include "ops/model/format.h"

namespace edgelog::backup {
namespace {

namespace access = broker::access;

Status add_rule(restore::LogBuilder& builder, const std::string& principal, const ops::Right& right) {
  auto [key, value] =
      access::encode(access::AclRecord{{principal, static_cast<access::Resource>(right.resource),
                                        right.prefixed ? access::Pattern::prefixed : access::Pattern::literal,
                                        right.name, right.host, static_cast<access::Operation>(right.operation),
                                        right.allowed ? access::Permission::allow : access::Permission::deny}});
  return builder.add_metadata({std::move(key), std::move(value)});
}

// Logins get these rules with the first erasure, which the backup may precede.
Status prepare_restored_logins(restore::LogBuilder& builder, const restore::Plan& plan) {
  std::map<std::string, ops::Rights> logins;  // by principal
  for (const auto& [key, value] : plan.metadata.records) {
    const auto record = access::decode(key, Bytes(value));
    const auto* const rule = record ? std::get_if<access::AclRecord>(&*record) : nullptr;
    if (rule == nullptr) continue;
    const access::Acl& acl = rule->acl;
    logins[acl.principal].insert({static_cast<ops::Resource>(acl.resource), acl.name,
                                  acl.pattern == access::Pattern::prefixed, static_cast<ops::Operation>(acl.operation),
                                  acl.permission == access::Permission::allow, acl.host});
  }
  for (const auto& [principal, rights] : logins)
    for (const ops::Right& right : ops::erasing::rules_for_erasures(rights, principal == access::any_user))
      TRY(add_rule(builder, principal, right));
  return Ok{};
}

std::optional<lake::Request> request_in(std::string_view topic, std::string_view key, std::string_view value) {
  return topic == lake::erasures_topic ? lake::decode_request(key, value) : std::nullopt;
}

// The lake may be a restored one too, so queries wait until it has obeyed again.
std::string value_after_restore(std::string_view topic, std::string_view key, const std::string& value) {
  if (auto request = request_in(topic, key, value)) {
    request->repeated = true;
    return lake::encode(*request);
  }
  ops::UndoneEntry entry = topic == ops::undone_topic ? ops::parse_undone_entry(key, value) : ops::UndoneEntry{};
  if (entry.kind != ops::UndoneEntry::Kind::period) return value;
  entry.kind = ops::UndoneEntry::Kind::awaited_period;
  return ops::period_value(entry);
}

// A lake would store the request again anyway, and no site sends an import again.
std::string replacement_line(const lake::Request& request) {
  const auto day = [](std::optional<WallMillis> time) {
    return ops::local_time_text(time.value_or(WallMillis{}).value()).substr(0, 10);
  };
  return fmt::format(
      "  Events of {} from {} to {} stay replaced, but the log has LOST the import {} that replaced them. Repeat its "
      "`edgelog import --replace`.",
      request.topic, day(request.from), day(request.to), request.replaced->import);
}

// The new log, before it is closed.
struct StagedLog {
  broker::Store& store;
  const broker::Controller& controller;
  const restore::Plan& plan;

  Status append(const std::string& topic, std::string_view key, std::string_view value) const {
    return StoredTable{store, controller, topic}.append(key, value, plan.heading.at);
  }

  // A request from after the backup covers every event in it, whatever that event's clock says.
  std::vector<lake::Erasure> erasures_of(const std::vector<lake::Request>& requests) const {
    std::vector<lake::Erasure> erasures;
    erasures.reserve(requests.size());
    for (const lake::Request& request : requests)
      erasures.push_back({request, {.all_rows = request.made > plan.reaches, .arrived_by = request.made}});
    return erasures;
  }
};

Status search_batches(const std::string& topic, Bytes batches, ops::Range range, ops::erasing::Finder& finder) {
  const ops::Reader::Visit visit = [&finder](const ops::EventView& record) {
    finder.add(record);
    return true;
  };
  while (const auto batch = record::next_batch(batches))
    if (!record::parse_header(*batch)->control()) TRY(ops::Reader::unpack(topic, *batch, range, {}, visit));
  return finder.judge_waiting();
}

Status search_partition(const std::string& topic, broker::Partition& partition, ops::erasing::Finder& finder) {
  constexpr std::size_t read_bytes = 1 << 20;
  const Offset end = partition.end();
  for (Offset next = std::max(partition.log_start(), partition.local_start()); next < end;) {
    const broker::ReadResult read = partition.read(next, read_bytes, true, end);
    if (read.error != 0) return Error{Code::io, fmt::format("cannot search {} for erased events", topic)};
    if (read.batches.empty()) break;
    TRY(search_batches(topic, read.batches, {partition.id().index, next.value(), end.value()}, finder));
    next = read.next;
  }
  return Ok{};
}

struct HiddenInTopic {
  std::int64_t events = 0;
  bool has_history = false;  // in the bucket, which was not searched
};

Result<HiddenInTopic> hide_in_topic(const StagedLog& log, const broker::Topic& topic,
                                    const std::vector<lake::Request>& requests) {
  HiddenInTopic hidden;
  if (requests.empty() || !ops::may_have_erased_events(topic.name)) return hidden;
  ops::erasing::Finder finder(ops::TakenBack(), topic.name, log.erasures_of(requests));
  for (std::int32_t index = 0; index < topic.partitions; ++index) {
    broker::Partition& partition = *log.store.find({topic.id, PartitionIndex{index}});
    hidden.has_history |= partition.log_start() < partition.local_start();
    TRY(search_partition(topic.name, partition, finder));
  }
  hidden.events = std::ssize(finder.found().shown);
  for (const auto& [key, value] : ops::records_of_places(topic.name, finder.found().shown))
    TRY(log.append(ops::undone_topic, key, value));
  return hidden;
}

}  // namespace

void LaterErasures::read_beside(const Path& backup, const std::string& cluster_id, const std::string& identity) {
  auto loaded = load_erasure_records(erasures_file(real_path(backup).parent_path(), cluster_id), identity);
  has_read_file_ = static_cast<bool>(loaded);
  if (loaded) records_ = std::move(*loaded);
  if (!loaded && loaded.error().code != Code::not_found) problem_ = loaded.error().what;
}

void LaterErasures::read_present(PresentLog& present) {
  const auto read = read_erasure_records(present.store(), present.inventory().controller);
  has_read_present_ = static_cast<bool>(read);
  if (!read && !has_read_file_) problem_ = "the present log: " + read.error().what;
  if (!read) return;
  for (const auto& [name, value] : *read) records_[name] = value;
}

Status LaterErasures::add_topic(restore::LogBuilder& builder, const restore::Plan& plan,
                                const std::string& name) const {
  if (plan.metadata.controller.find(name) != nullptr) return Ok{};
  Uuid id{};
  store_big(id.data(), io::random_seed());
  store_big(id.data() + sizeof(std::uint64_t), io::random_seed());
  const auto decision = broker::Controller({}).create({name, 1, -1, {{"cleanup.policy", "compact"}}}, id);
  ASSERT(decision.record);
  return builder.add_metadata(broker::encode(*decision.record));
}

Status LaterErasures::add_to(restore::LogBuilder& builder, const restore::Plan& plan) {
  std::erase_if(records_, [](const auto& record) { return record.second.empty(); });
  if (records_.empty()) return Ok{};
  for (const char* const name : {lake::erasures_topic, ops::undone_topic}) TRY(add_topic(builder, plan, name));
  return prepare_restored_logins(builder, plan);
}

Status LaterErasures::add_records(broker::Store& store, const broker::Controller& controller,
                                  const restore::Plan& plan) {
  if (records_.empty()) return Ok{};
  const StagedLog log{store, controller, plan};
  const auto restored = TAKE(read_erasure_records(store, controller));
  std::erase_if(records_, [&](const auto& record) { return restored.contains(record.first); });
  std::vector<lake::Request> requests;
  for (const auto& [name, value] : records_) {
    const auto& [topic, key] = name;
    TRY(log.append(topic, key, value_after_restore(topic, key, value)));
    imports_ += static_cast<int>(topic == ops::undone_topic && !key.starts_with(ops::erased_places_prefix));
    // A restore keeps each batch's producer, by which readers skip an undone import.
    const auto request = request_in(topic, key, value);
    if (request && request->version != lake::undo_version) requests.push_back(*request);
    if (!request || !request->replaced || request->results) continue;
    replacements_.push_back(replacement_line(*request));
    replacing_imports_.insert(request->replaced->import);
  }
  return hide_events(store, controller, plan, requests);
}

Status LaterErasures::hide_events(broker::Store& store, const broker::Controller& controller, const restore::Plan& plan,
                                  const std::vector<lake::Request>& requests) {
  const StagedLog log{store, controller, plan};
  requests_ = std::ssize(requests);
  for (const auto& [name, topic] : controller.topics()) {
    const auto hidden = TAKE(hide_in_topic(log, topic, ops::erasing::requests_for(name, requests)));
    events_ += hidden.events;
    has_unsearched_history_ |= hidden.has_history;
  }
  return Ok{};
}

std::vector<std::string> LaterErasures::report(const restore::Plan& plan) const {
  if (!has_read_file_ && !has_read_present_)
    return {fmt::format("Erased data may be BACK. Repeat each `edgelog erase` and `edgelog import --undo` since {}.",
                        ops::local_time_text(plan.reaches.value()).substr(0, 19))};
  if (requests_ + imports_ == 0) return {};
  std::vector<std::string> lines{fmt::format(
      "Erasures: {} and {} were kept, and readers skip {}. A restored lake deletes their rows when it runs again.",
      ops::plural(requests_, "later request"), ops::plural(imports_, "undone import"),
      ops::plural(events_, "erased event"))};
  lines.append_range(replacements_);
  if (has_unsearched_history_)
    lines.emplace_back("  Erased events in the bucket are shown until `edgelog watch` has searched it.");
  return lines;
}

}  // namespace edgelog::backup
