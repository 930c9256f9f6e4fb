#include "ops/kafka/deleted.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/wire/operator_configs.h"
#include "ops/kafka/brokers.h"

namespace edgelog::ops {
namespace {

DeletedHistories parse_deleted(const std::string& state) {
  const auto number = [](const std::string& word) { return text::to_number<std::int64_t>(word).value_or(-1); };
  DeletedHistories all;
  for (const std::string& line : text::split(state, '\n')) {
    const std::vector<std::string> words = text::split(line, ' ');
    if (line == "more")
      all.is_cut = true;
    else if (words.size() == 1)
      all.keep_ms = number(words[0]);
    else if (words.size() >= 7)
      all.rows.push_back(
          {words[0], words[1], words[2], number(words[3]), number(words[4]), number(words[5]), number(words[6])});
  }
  std::ranges::sort(all.rows, {}, [](const DeletedHistory& row) { return std::pair(row.topic, row.deleted_ms); });
  return all;
}

Result<std::string> await_action(Cluster& cluster, std::string_view name, const std::string& value,
                                 const Waiting& waiting) {
  for (;; cluster.pause(milliseconds(250))) {
    auto answer = TAKE(ask_action(cluster, name, value));
    if (!answer.goes_on) return std::move(answer.message);
    waiting(answer.message);
  }
}

}  // namespace

// Any broker may become the controller, and one of 0.4 would delete at once.
Result<DeletedHistories> deleted_histories(Cluster& cluster, const std::string& topic) {
  const std::string name = std::string(wire::deleted_state) + (topic.empty() ? "" : "." + topic);
  std::string state;
  TRY(cluster.retrying([&]() -> Status {
    if (cluster.controller() == Cluster::any_node) return Error{Code::timeout, "the cluster has no controller now"};
    for (const auto& [node, address] : cluster.brokers()) {
      auto told = broker_state(cluster, node, name);
      if (!told && told.error().code == Code::unsupported)
        return Error{Code::unsupported,
                     fmt::format("broker {}: this needs edgelog's own brokers, of version 0.5 or later", node.value())};
      if (node != cluster.controller()) continue;
      if (!told) return told.error();
      state = std::move(*told);
    }
    return Ok{};
  }));
  return parse_deleted(state);
}

Status undelete_topic(Cluster& cluster, const std::string& id, const std::string& name, const Waiting& waiting) {
  TRY(await_action(cluster, wire::undelete_action, id + " " + name, waiting));
  return Ok{};
}

Status purge_histories(Cluster& cluster, const std::vector<std::string>& ids, const Waiting& waiting) {
  TRY(await_action(cluster, wire::purge_action, fmt::format("{}", fmt::join(ids, ",")), waiting));
  return Ok{};
}

Result<WallMillis> bucket_in_use_until(Cluster& cluster) {
  const auto answer = TAKE(ask_action(cluster, wire::take_over_action, std::string(wire::take_over_claims)));
  return WallMillis{text::to_number<std::int64_t>(answer.message).value_or(0)};
}

Result<DeletedHistories> preview_take_over(Cluster& cluster, const Waiting& waiting) {
  const auto state = TAKE(await_action(cluster, wire::take_over_action, std::string(wire::take_over_preview), waiting));
  return parse_deleted(state);
}

Status take_over_bucket(Cluster& cluster, bool from_running) {
  const auto done =
      ask_action(cluster, wire::take_over_action, std::string(from_running ? wire::take_over_from_running : "bucket"));
  return done || done.error().code == Code::unsupported ? Status(Ok{}) : done.error();
}

}  // namespace edgelog::ops
