// edgelog lake erase.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/kafka/groups.h"
#include "cli/kafka/scan.h"
#include "cli/kafka/topics.h"
#include "cli/kafka/writer.h"
#include "common/config/quantity.h"
#include "common/sasl/scram.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "connect/lake/requests/request.h"

namespace edgelog::cli {
namespace {

using LakeReplies = std::map<std::string, lake::Reply>;  // By the lake's name.

struct Erasure {
  std::string topic, field, value;
  bool anywhere = false;
  Duration timeout = seconds(600);
  std::vector<std::string> lakes = {};
  std::set<std::string> other_topics = {};  // Of those lakes.
};

Result<Erasure> read_erasure(const Call& call) {
  const std::string where = call.text("where");
  const std::size_t equals = where.find('=');
  if (call.flags.count("where") != 1 || equals == 0 || equals == std::string::npos || equals + 1 == where.size())
    return Error{Code::invalid, "expected one --where FIELD=VALUE, such as --where badge=4711"};
  Erasure erasure{call.words.at(0), where.substr(0, equals), where.substr(equals + 1), call.has("anywhere")};
  if (!text::is_utf8(where) || text::trim(erasure.field) != erasure.field)
    return Error{Code::invalid, "--where: expected UTF-8 text, and no space around the field's name"};
  const auto timeout = config::parse_duration(call.text("wait", "10m"));
  if (!timeout) return Error{Code::invalid, "--wait: " + timeout.error().what};
  erasure.timeout = *timeout;
  erasure.lakes = text::split(call.text("lake"), ',');
  return erasure;
}

// Each lake has a consumer group.
Status find_lakes(Cluster& cluster, Erasure& erasure) {
  std::vector<Group> groups;
  TRY(read_groups(cluster, groups));
  for (const Group& group : groups) {
    std::string_view name = group.name;
    if (!name.starts_with(lake::group_prefix) || !name.ends_with(lake::group_suffix)) continue;
    name.remove_prefix(lake::group_prefix.size());
    name.remove_suffix(lake::group_suffix.size());
    if (std::ranges::find(group.positions, erasure.topic, &Position::topic) == group.positions.end()) continue;
    erasure.lakes.emplace_back(name);
    for (const Position& position : group.positions)
      if (position.topic != erasure.topic) erasure.other_topics.insert(position.topic);
  }
  if (erasure.lakes.empty())
    return Error{Code::not_found, fmt::format("no lake keeps the topic {}, by the consumer groups that this user may "
                                              "see. If one has been stopped for long, name it with --lake",
                                              erasure.topic)};
  return Ok{};
}

// Unlike the committed ends, these lie above the events that wait behind another producer's open transaction.
Result<Offsets> written_ends(Cluster& cluster, const std::string& name) {
  Offsets ends;
  TRY(cluster.retrying([&]() -> Status {
    const auto found = cluster.topic(name);
    if (!found) return found.error();
    std::vector<Topic> topic{*found};
    add_offsets(cluster, topic);
    ends.clear();
    for (const Partition& partition : topic[0].partitions) {
      if (partition.offline()) return Error{Code::timeout, fmt::format("a partition of {} is offline", name)};
      ends.push_back(partition.end);
    }
    return Ok{};
  }));
  return ends;
}

// Reads the topic of requests from `from` to its present end.
Status read_erasures(Cluster& cluster, std::int64_t& from, const Reader::Visit& visit) {
  const auto ranges = ranges_since(cluster, lake::erasures_topic, at_start);
  if (!ranges) return ranges.error();
  Reader reader(cluster);
  Range range = ranges->at(0);
  for (range.from = std::max(range.from, from); range.size() > 0; from = range.from)
    TRY(reader.read_some(lake::erasures_topic, range, visit));
  return Ok{};
}

// Returns the request's id. `read_to` becomes an offset before which there is no reply to it.
Result<std::string> send_request(Cluster& cluster, const Erasure& erasure, const Offsets& ends, std::int64_t& read_to) {
  const auto created = create_topic(cluster, {lake::erasures_topic, 1, -1, {{"cleanup.policy", "compact"}}});
  if (!created && created.error().code != Code::exists) return created.error();
  lake::Request request{text::hex(sasl::random_bytes(8)), erasure.topic, erasure.field,
                        text::hex(sasl::random_bytes(16))};
  TRY(cluster.refresh());
  TRY(read_erasures(cluster, read_to, [&](const EventView& event) {
    const auto earlier = lake::decode_request(event.key(), event.value());
    if (earlier && earlier->topic == erasure.topic) request.salt = earlier->salt;
    return true;
  }));
  request.digests = lake::digests_of(request.salt, erasure.value);
  request.anywhere = erasure.anywhere;
  request.ends = ends;
  Writer writer(cluster, lake::erasures_topic);
  TRY(writer.add(PartitionIndex{0}, as_bytes(request.id), as_bytes(encode(request))));
  TRY(writer.flush());
  return request.id;
}

Result<LakeReplies> await_replies(Cluster& cluster, const Erasure& erasure, const std::string& id, std::int64_t from) {
  const std::string key_prefix = lake::reply_key(id, "");
  LakeReplies replies;
  const auto note = [&](const EventView& event) {
    if (const auto reply = event.key().starts_with(key_prefix) ? lake::decode_reply(event.value()) : std::nullopt)
      replies[std::string(event.key().substr(key_prefix.size()))] = *reply;
    return true;
  };
  for (const Instant until = io::boottime_now() + erasure.timeout;; cluster.pause(milliseconds(250))) {
    const Status read = read_erasures(cluster, from, note);
    std::vector<std::string> silent = erasure.lakes;
    std::erase_if(silent, [&](const std::string& name) { return replies.contains(name); });
    if (silent.empty()) return replies;
    show_progress("Waiting for the lake " + joined(silent) + " to rewrite its files");
    if (io::boottime_now() < until) continue;
    return Error{
        Code::timeout,
        fmt::format("the lake {} has not finished, so the rows may still be there{}. The request is stored, and "
                    "the lake obeys it when it can: see the status page of edgelog-connect. Run this command "
                    "again to be sure",
                    joined(silent), read ? "" : " (" + read.error().what + ")")};
  }
}

// The end of the log's retention for an event of now, if it is known and there is one.
struct LogRemains {
  std::string sentence;
  std::int64_t until_ms = unknown;
};

LogRemains remains_in_log(const Topic& topic) {
  if (topic.cleanup.empty()) return {"The log still has these events; this user may not read for how long."};
  if (topic.cleanup.find("delete") == std::string::npos)
    return {
        "The log still has these events: the topic is compacted, so each stays until its key gets a newer event or "
        "a tombstone."};
  if (topic.retention_ms < 0)
    return {fmt::format("The log keeps these events without limit. To end that: edgelog topic set {} --retention 30d",
                        topic.name)};
  const std::int64_t until_ms = io::wall_now().value() + std::min<std::int64_t>(topic.retention_ms, INT64_MAX / 2);
  return {fmt::format("The log, and its tier if it has one, may still have these events. The last passes the topic's "
                      "retention by {}, and goes when its segment does.",
                      local_time_text(until_ms).substr(0, 16)),
          until_ms};
}

Status report_erasure(const Call& call, const Erasure& erasure, const LakeReplies& replies, const LogRemains& log) {
  std::vector<std::string> sentences;
  std::int64_t rows = 0, elsewhere = 0;
  for (const auto& [name, reply] : replies) {
    rows += reply.rows;
    sentences.push_back(
        fmt::format("Erased {} of {} from the lake {}.", plural(reply.rows, "row"), erasure.topic, name));
    for (const auto& [column, count] : reply.elsewhere) {
      elsewhere += count;
      const bool is_name = column == lake::column_names;
      sentences.push_back(fmt::format("The value is still in {} of {}; --anywhere erases those too.",
                                      is_name ? "a field's name" : "the column " + column, plural(count, "row")));
    }
  }
  if (!erasure.other_topics.empty())
    sentences.push_back(
        fmt::format("The tables of other topics were not searched: {}.", fmt::join(erasure.other_topics, ", ")));
  if (erasure.anywhere || text::lower_case(erasure.field) == "site")
    sentences.emplace_back(
        "The table edgelog.sites names each site and agent until `edgelog agent forget` removes the agent.");
  sentences.push_back(log.sentence);
  sentences.emplace_back(
      "Backups and a bucket with versioning keep their old copies. Events that arrive from now on are "
      "kept, also those of a site that was offline.");
  if (call.has("json"))
    return call.done(fmt::format("{}", fmt::join(sentences, " ")),
                     {{"rows", rows}, {"elsewhere", elsewhere}, {"in_log_until_ms", log.until_ms}});
  for (const std::string& sentence : sentences) print_line(printable(sentence));
  return Ok{};
}

}  // namespace

Status lake_erase(Call& call) {
  auto erasure = read_erasure(call);
  if (!erasure) return erasure.error();
  TRY(call.connect());
  Cluster& cluster = call.cluster();
  const Topic* const found = find_named(cluster.topics(), erasure->topic);
  if (found == nullptr)
    return Error{Code::not_found,
                 fmt::format("topic {} does not exist. If it was deleted and a lake still has its table, "
                             "create it again and repeat this command",
                             erasure->topic)};
  std::vector<Topic> topic{*found};
  add_retention(cluster, topic);
  if (erasure->lakes.empty()) TRY(find_lakes(cluster, *erasure));
  TRY(call.confirmed(fmt::format(
      "This erases from the lake {} every row of {} {}. That cannot be undone.", joined(erasure->lakes), erasure->topic,
      erasure->anywhere ? fmt::format("that has the word \"{}\" anywhere", erasure->value)
                        : fmt::format("whose {} is \"{}\"", erasure->field, erasure->value))));
  TRY(cluster.refresh());  // The topic may have got partitions while the question waited.
  const auto ends = written_ends(cluster, erasure->topic);
  if (!ends) return ends.error();
  const LogRemains remains = remains_in_log(topic[0]);
  std::int64_t read_to = 0;
  const auto id = send_request(cluster, *erasure, *ends, read_to);
  if (!id) return id.error();
  const auto replies = await_replies(cluster, *erasure, *id, read_to);
  if (!replies) return replies.error();
  return report_erasure(call, *erasure, *replies, remains);
}

}  // namespace edgelog::cli
