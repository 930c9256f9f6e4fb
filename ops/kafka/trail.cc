#include "ops/kafka/trail.h"

#include <fmt/core.h>

#include <deque>
#include <set>

#include "common/record/builder.h"
#include "common/text/strings.h"
#include "common/wire/operator_configs.h"
#include "common/wire/produce.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/users.h"
#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

Error trail_not_enabled() {
  return {Code::not_found, "there is no audit trail yet; `sudo edgelog audit --enable` starts it"};
}

// Asks the first broker that answers.
Result<std::string> state_of_any_broker(Cluster& cluster, std::string_view name) {
  Result<std::string> state = Error{Code::timeout, "no broker answers"};
  for (const auto& [node, address] : cluster.brokers()) {
    state = broker_state(cluster, node, name);
    if (state || state.error().code != Code::timeout) break;
  }
  return state;
}

Result<std::int64_t> adjust_users_to_trail(Cluster& cluster, bool needs_denials) {
  const auto users = TAKE(read_users(cluster));
  std::int64_t changed = 0;
  for (const auto& [name, user] : users) {
    if (name == "*") continue;  // A Deny for everybody would also stop auditors.
    UserChange change{.before = user, .added = missing_trail_rights(user.rights)};
    Rights after = user.rights;
    after.insert(change.added.begin(), change.added.end());
    const Rights denials = needs_denials ? trail_denials(after) : Rights{};
    std::ranges::set_difference(denials, user.rights, std::inserter(change.added, change.added.end()));
    if (change.added.empty()) continue;
    TRY(change_user(cluster, name, change));
    TRY(await_user(cluster, name, [&](const User& now) { return std::ranges::includes(now.rights, change.added); }));
    ++changed;
  }
  return changed;
}

// A login without the right is not told the leader. It asks any broker, which then reports the refusal as an alert.
Status produce_to_trail(Cluster& cluster, Bytes batch) {
  const auto topic = cluster.topic(audit::topic);
  if (!topic && topic.error().code == Code::not_found) return trail_not_enabled();
  wire::ProduceRequest request;
  request.timeout_ms = cluster.timeout_ms();
  request.topics.push_back({audit::topic, {{PartitionIndex{0}, batch}}});
  const auto response =
      TAKE(cluster.ask<wire::ProduceResponse>(topic ? topic->partitions.at(0).leader : Cluster::any_node, request));
  if (response.topics.empty() || response.topics[0].partitions.empty())
    return Error{Code::corrupt, "the broker sent an empty response to Produce"};
  const auto& result = response.topics[0].partitions[0];
  if (result.error_code == wire::ErrorCode::topic_authorization_failed)
    return Error{
        Code::io,
        fmt::format("this login may not write {}; `sudo edgelog audit --enable` lets the console do so", audit::topic)};
  return check(result.error_code, audit::topic, result.error_message);
}

bool reads_all_sites(const TrailRow& row) {
  if (row.action == "backup") return true;
  if (row.action != "view" && row.action != "search" && row.action != "chart" && row.action != "download" &&
      row.action != "read")
    return false;
  if (row.topic.empty()) return row.source != "console" || row.detail.starts_with("/api/v1/devices");
  const bool shows_events = row.action != "view" || !row.fields.empty();
  const bool internal = row.topic.starts_with("edgelog.") || row.topic.starts_with("__");
  return shows_events && (!internal || row.topic == devices_topic || is_dead_letter_topic(row.topic));
}

// Entries of 0.5 hold a viewer's scope instead of its sites, and nobody knows which sites had a label then.
bool may_concern(const TrailRow& row, const std::string& site) {
  if (row.site.empty()) return reads_all_sites(row);
  if (fmt::format(", {}, ", row.site).find(fmt::format(", {}, ", site)) != std::string::npos) return true;
  return std::ranges::any_of(text::split(row.site, ','), [&](const std::string& word) {
    return word.find('=') != std::string::npos || matches_pattern(text::trim(word), site);
  });
}

// Turns records into rows, and drops those that were sent twice.
class TrailDecoder {
 public:
  std::optional<TrailRow> row_of(const EventView& record) {
    auto entry = audit::decode(reader_, record.value());
    if (!entry) entry = audit::Entry{.time_ms = record.time_ms, .action = "unreadable"};
    TrailRow row{std::move(*entry), std::string(record.header(audit::writer_header))};
    if (is_repeat(row.writer + ' ' + row.id) && !row.id.empty()) return std::nullopt;
    if (row.writer.empty() || row.writer.starts_with(audit::broker_writer_prefix)) return row;
    if (row.source == "broker") row.source = "forged";
    if (row.source == "command") {
      row.user = row.writer.substr(row.writer.find(':') + 1);
      row.address = record.header(audit::writer_address_header);
    }
    return row;
  }

 private:
  bool is_repeat(std::string id) {
    constexpr std::size_t ids_max = 100'000;
    const auto [place, is_new] = ids_.insert(std::move(id));
    if (is_new) order_.push_back(place);
    if (order_.size() > ids_max) {
      ids_.erase(order_.front());
      order_.pop_front();
    }
    return !is_new;
  }

  json::Reader reader_;
  std::set<std::string> ids_;
  std::deque<std::set<std::string>::iterator> order_;
};

// An entry is stored after it was made. The margin is for clocks that differ.
Result<Range> trail_range(Cluster& cluster, const TrailQuery& query) {
  constexpr std::int64_t margin_ms = 3'600'000;
  TRY(cluster.refresh(audit::topic));
  if (const auto topic = cluster.topic(audit::topic); !topic)
    return topic.error().code == Code::not_found
               ? trail_not_enabled()
               : Error{Code::locked, "this login may not read the audit trail; that needs the role auditor or admin"};
  const auto ranges =
      TAKE(ranges_since(cluster, audit::topic, query.from_ms > margin_ms ? query.from_ms - margin_ms : at_start));
  return ranges.at(0);
}

Status read_trail_range(Cluster& cluster, Range range, const Reader::Visit& visit) {
  Reader reader(cluster, Reader::Isolation::uncommitted);
  while (range.size() > 0) TRY(reader.read_retrying(audit::topic, range, visit));
  return Ok{};
}

}  // namespace

Result<bool> brokers_protect_trail(Cluster& cluster) {
  const auto state = state_of_any_broker(cluster, wire::audit_problem_state);
  if (!state && state.error().code != Code::unsupported) return state.error();
  return static_cast<bool>(state);
}

Result<std::int64_t> enable_trail(Cluster& cluster) {
  const auto is_protected = TAKE(brokers_protect_trail(cluster));
  if (!is_protected && state_of_any_broker(cluster, wire::brokers_state))
    return Error{Code::unsupported, "the audit trail needs brokers of version 0.5 or later; upgrade them first"};
  const auto changed = adjust_users_to_trail(cluster, !is_protected);
  if (!changed || cluster.topic(audit::topic)) return changed;
  NewTopic topic{audit::topic, 1, -1, {{"retention.ms", audit::retention_ms}}};
  if (!is_protected) {
    topic.replicas = static_cast<std::int16_t>(std::min<std::size_t>(3, cluster.brokers().size()));
    topic.settings.insert(
        {{"message.timestamp.type", "LogAppendTime"}, {"retention.bytes", "-1"}, {"cleanup.policy", "delete"}});
  }
  if (const Status made = create_topic(cluster, topic); !made && made.error().code != Code::exists) return made.error();
  return changed;
}

Status write_trail(Cluster& cluster, const std::vector<std::string>& records) {
  record::BatchBuilder builder;
  record::Compressor compressor;
  for (const std::string& each : records) builder.append(io::wall_now().value(), std::nullopt, as_bytes(each));
  const Buffer batch = builder.finish({}, compressor);
  TRY(cluster.refresh(audit::topic));
  return cluster.retrying([&] { return produce_to_trail(cluster, batch); });
}

void describe(Document& out, const TrailRow& row) {
  out.put("id", row.id);
  out.put("time_ms", row.time_ms);
  out.put("user", row.user);
  out.put("address", row.address);
  out.put("source", row.source);
  out.put("action", row.action);
  out.put("topic", row.topic);
  out.put("site", row.site);
  out.put("from_ms", row.from_ms);
  out.put("to_ms", row.to_ms);
  out.put("fields", row.fields);
  out.put("detail", row.detail);
  out.put("count", row.count);
  out.put("writer", row.writer);
}

std::string trail_sites(const std::vector<std::string>& names) {
  constexpr std::size_t bytes_max = 1000;  // audit::encode() would cut more
  const std::string text = names.size() < bytes_max ? joined(names) : "*";
  return text.size() > bytes_max ? "*" : text;
}

bool TrailQuery::matches(const TrailRow& row) const {
  const auto fits = [](const std::string& wanted, const std::string& value) {
    return wanted.empty() || wanted == value;
  };
  return fits(user, row.user) && fits(topic, row.topic) && fits(action, row.action) && row.time_ms >= from_ms &&
         row.time_ms < to_ms && (site.empty() || may_concern(row, site));
}

Status read_trail(Cluster& cluster, const TrailQuery& query, const std::function<void(const TrailRow&)>& visit) {
  const auto range = TAKE(trail_range(cluster, query));
  TrailDecoder decoder;
  return read_trail_range(cluster, range, [&](const EventView& record) {
    if (const auto row = decoder.row_of(record); row && query.matches(*row)) visit(*row);
    return true;
  });
}

Result<TrailPage> read_trail_page(Cluster& cluster, const TrailQuery& query, std::int64_t before,
                                  std::size_t rows_max) {
  constexpr std::int64_t step_offsets = 2000;
  const Instant deadline = io::boottime_now() + milliseconds(250);
  auto left = TAKE(trail_range(cluster, query));
  left.to = std::min(left.to, before);
  TrailDecoder decoder;
  TrailPage page;
  do {
    const Range step{left.partition, std::max(left.from, left.to - step_offsets), left.to};
    std::vector<std::pair<std::int64_t, TrailRow>> found;
    TRY(read_trail_range(cluster, step, [&](const EventView& record) {
      if (auto row = decoder.row_of(record); row && query.matches(*row))
        found.emplace_back(record.offset, std::move(*row));
      return true;
    }));
    for (; !found.empty() && page.rows.size() < rows_max; found.pop_back())
      page.rows.push_back(std::move(found.back().second));
    left.to = found.empty() ? step.from : found.back().first + 1;
  } while (left.size() > 0 && page.rows.size() < rows_max && io::boottime_now() < deadline);
  if (left.size() > 0) page.next = left.to;
  return page;
}

Result<std::vector<TrailRow>> trail_erasures(Cluster& cluster) {
  const auto lines = state_of_any_broker(cluster, wire::audit_erasures_state);
  if (!lines && lines.error().code == Code::timeout) return lines.error();
  std::vector<TrailRow> rows;
  json::Reader reader;
  // Apache Kafka has no such state, and refuses an auditor's question for it.
  for (const std::string& line : text::split(lines ? *lines : "", '\n'))
    if (auto entry = audit::decode(reader, line)) rows.push_back({std::move(*entry), "cluster metadata"});
  return rows;
}

}  // namespace edgelog::ops
