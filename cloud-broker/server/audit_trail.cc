#include "cloud-broker/server/audit_trail.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "cloud-broker/server/access_log.h"
#include "common/wire/features.h"

namespace edgelog::broker {
namespace {

// These would drop entries by volume or by key, or refuse new ones.
constexpr std::string_view refused_trail_settings[] = {"retention.bytes", "cleanup.policy", "max.message.bytes",
                                                       "message.timestamp.before.max.ms",
                                                       "message.timestamp.after.max.ms"};

audit::Entry entry_by(const Caller& caller, std::string action, std::string topic, std::string detail) {
  return {.user = caller.principal.substr(caller.principal.find(':') + 1),
          .address = std::string(caller.address()),
          .action = std::move(action),
          .topic = std::move(topic),
          .detail = std::move(detail)};
}

// The controller has checked names and values, so they are no free text.
std::string topic_change_text(const TopicRecord::Value& before, const TopicRecord::Value& after) {
  std::vector<std::string> changes;
  if (after.partitions != before.partitions) changes.push_back(fmt::format("partitions={}", after.partitions));
  for (const auto& [name, value] : after.config)
    if (const auto old = before.config.find(name); old == before.config.end() || old->second != value)
      changes.push_back(fmt::format("{}={:.100}", name, value));
  for (const auto& [name, value] : before.config)
    if (!after.config.contains(name)) changes.push_back(name + "=default");
  if (after.partitions == before.partitions && after.replicas != before.replicas)
    changes.emplace_back("moves replicas");
  return fmt::format("{}", fmt::join(changes, ", "));
}

audit::Entry entry_of_topic_change(const Caller& caller, const Topic* before, const TopicRecord& record) {
  if (!record.value) return entry_by(caller, "delete-topic", record.name, "");
  if (before == nullptr) return entry_by(caller, "create-topic", record.name, topic_change_text({}, *record.value));
  return entry_by(caller, "change-topic", record.name, topic_change_text(*before, *record.value));
}

const char* action_of_change(const access::Record& record) {
  if (std::holds_alternative<access::CredentialRecord>(record)) return "change-user";
  return std::holds_alternative<access::AclRecord>(record) ? "change-rights" : "change-quota";
}

}  // namespace

bool AuditTrail::enabled() const { return world_.controller.features().contains(wire::audit_feature); }

void AuditTrail::note(const Context& context, std::string action, std::string topic, std::string detail) {
  if (enabled())
    outbox_.add(entry_by(*context.caller, std::move(action), std::move(topic), std::move(detail)), context.at);
}

// A fetch that has waited carries the time of its request, so the hour is that of the last turn.
void AuditTrail::note_read(const Context& context, const Topic& topic) {
  if (hour_ >= 0 && readers_[context.caller->principal].insert(topic.id).second)
    outbox_.add(entry_by(*context.caller, "read", topic.name, "first read in this hour"), context.at);
}

void AuditTrail::note_changes(const Context& context, const std::vector<access::Record>& records) {
  if (std::holds_alternative<access::ErasureRecord>(records.front())) return;
  std::string detail;
  for (const access::Record& record : records) {
    const std::string text = access::to_text(record);
    if (!detail.empty() && detail.size() + text.size() + 2 > audit::detail_bytes_max)
      note(context, action_of_change(record), "", std::exchange(detail, {}));
    detail.append(detail.empty() ? "" : "; ").append(text);
  }
  note(context, action_of_change(records.back()), "", std::move(detail));
}

void AuditTrail::note_refused_writer(const Context& context) {
  if (!enabled()) return;
  refused_writer_ = context.caller->principal;
  refused_until_ = context.at.now + seconds(60);
}

// The entry is made when the change is appended. If this broker dies before the commit, another may still commit it.
void AuditTrail::perform(const Context& context, MetadataDecision decision, MetadataLog::Done done) {
  const WallMillis wall = context.at.wall;
  const auto record_in = [&decision] {
    return decision.record ? std::get_if<TopicRecord>(&*decision.record) : nullptr;
  };
  if (record_in() != nullptr && record_in()->name == audit::topic) decision = protect(std::move(decision), wall);
  const TopicRecord* const record = record_in();
  if (record == nullptr || !enabled()) return world_.metadata.perform(std::move(decision), wall, std::move(done));

  const Topic* const before = world_.controller.find(record->name);
  const audit::Entry entry = entry_of_topic_change(*context.caller, before, *record);
  if (entry.action == "change-topic" && entry.detail.empty())
    return world_.metadata.perform(std::move(decision), wall, std::move(done));
  const std::string recorded = outbox_.add(entry, context.at);
  if (before != nullptr && before->name == audit::topic) {
    LOG(warning, "the audit trail is deleted or changed: {}", recorded);
    world_.access->write(context, {access::ErasureRecord{recorded}}, [](wire::ErrorCode) {});
  }
  world_.metadata.perform(
      std::move(decision), wall,
      [this, entry, at = context.at, done = std::move(done)](wire::ErrorCode error, std::string why) {
        if (error != wire::ErrorCode::none) {
          audit::Entry failure = entry;
          failure.detail = fmt::format("not confirmed: {}", wire::error_name(error));
          outbox_.add(std::move(failure), at);
        }
        done(error, std::move(why));
      });
}

MetadataDecision AuditTrail::protect(MetadataDecision decision, WallMillis wall) {
  const auto refuse = [](std::string why) {
    return MetadataDecision{wire::ErrorCode::policy_violation, std::move(why), std::nullopt};
  };
  auto& value = std::get<TopicRecord>(*decision.record).value;
  if (!value) return decision;
  for (const std::string_view name : refused_trail_settings)
    if (value->config.contains(std::string(name)))
      return refuse(fmt::format("The audit trail does not take {}. Only retention.ms shortens it.", name));
  value->config.emplace("retention.ms", audit::retention_ms);
  if (value->partitions != 1) return refuse("The audit trail has one partition.");
  if (const Status ready = gate_.enable(wire::audit_feature, wall); !ready)
    return refuse("The audit trail needs every broker: " + ready.error().what);
  return decision;
}

void AuditTrail::end_of_turn(At at) {
  now_ = at.now;
  if (enabled() && !stopped_) {
    const std::int64_t hour = at.wall.value() / 3'600'000;
    if (std::exchange(hour_, hour) != hour) readers_.clear();
    if (!std::exchange(restore_checked_, true)) note_restore(at);
    keep_topic(at);
  }
  outbox_.end_of_turn(at);
}

// A trail that was deleted begins again.
void AuditTrail::keep_topic(At at) {
  if (world_.controller.find(audit::topic) != nullptr) {
    create_at_ = never;
    return;
  }
  const bool due = create_at_ <= at.now;
  if (due || create_at_ == never) create_at_ = at.now + seconds(1);
  if (!due || world_.cluster.leading(world_.metadata.partition().id()) != Leading::yes) return;
  const NewTopic trail{audit::topic, 1, -1, {{"retention.ms", audit::retention_ms}}};
  world_.metadata.perform(world_.controller.create(trail, world_.metadata.fresh_id()), at.wall,
                          [](wire::ErrorCode, const std::string&) {});
}

// A restore runs without a broker. Each start in the following day repeats its entry under the same id.
void AuditTrail::note_restore(At at) {
  const auto& restore = world_.store.identity().last_restore;
  if (!restore || at.wall.value() - restore->at.value() > 86'400'000) return;
  outbox_.add({.id = fmt::format("restore-{}-{}", world_.settings.node.value(), restore->at.value()),
               .action = "restore",
               .detail = fmt::format("broker {} started on restored or recovered data; entries made since that copy "
                                     "are gone",
                                     world_.settings.node.value())},
              at);
}

void AuditTrail::stop() {
  stopped_ = true;
  create_at_ = never;
  outbox_.stop();
}

std::string AuditTrail::problem() const {
  const std::string waiting = outbox_.problem(now_);
  if (!waiting.empty() || now_ >= refused_until_) return waiting;
  return fmt::format("{} lacks the right to write it", access::in_quotes(refused_writer_));
}

std::string AuditTrail::erasures() const {
  constexpr std::size_t text_bytes_max = 30'000;  // of a string in the protocol's older versions
  std::string text;
  const auto& all = world_.access->rights().erasures();
  for (auto each = all.rbegin(); each != all.rend() && text.size() + each->size() < text_bytes_max; ++each)
    text.insert(0, *each + '\n');
  return text;
}

}  // namespace edgelog::broker
