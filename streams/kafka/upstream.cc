#include "streams/kafka/upstream.h"

#include <fmt/format.h>

#include <array>

#include "common/io/loop.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t seen_writers_max = 64;

using GroupCheckpoints = std::vector<std::pair<std::int32_t, Checkpoint>>;

// Gives none for a group that the user may not read.
Result<GroupCheckpoints> checkpoints_in(rd_kafka_event_t* event) {
  if (rd_kafka_event_error(event) == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED) return GroupCheckpoints();
  if (rd_kafka_event_error(event)) return Error{Code::io, rd_kafka_event_error_string(event)};
  std::size_t count = 0;
  const auto* const* groups =
      rd_kafka_ListConsumerGroupOffsets_result_groups(rd_kafka_event_ListConsumerGroupOffsets_result(event), &count);
  if (count == 0) return Error{Code::io, "the answer names no group"};
  if (const rd_kafka_error_t* error = rd_kafka_group_result_error(groups[0]))
    return Error{Code::io, rd_kafka_error_string(error)};
  GroupCheckpoints checkpoints;
  const auto* const list = rd_kafka_group_result_partitions(groups[0]);
  for (int i = 0; list != nullptr && i < list->cnt; ++i) {
    const auto& item = list->elems[i];
    if (item.err) return Error{Code::io, rd_kafka_err2str(item.err)};
    if (item.offset < 0) continue;
    auto checkpoint = read_checkpoint(item.offset, {static_cast<const char*>(item.metadata), item.metadata_size});
    if (!checkpoint) return checkpoint.error();
    checkpoints.emplace_back(item.partition, std::move(*checkpoint));
  }
  return checkpoints;
}

Result<GroupCheckpoints> read_group(rd_kafka_t* client, const std::string& group, int wait_ms) {
  std::array<char, 256> ignored{};
  const rdkafka::Owned<rd_kafka_queue_t> queue(rd_kafka_queue_new(client));
  const rdkafka::Owned<rd_kafka_AdminOptions_t> options(rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_ANY));
  rd_kafka_AdminOptions_set_request_timeout(options.get(), wait_ms, ignored.data(), ignored.size());
  rd_kafka_ListConsumerGroupOffsets_t* request = rd_kafka_ListConsumerGroupOffsets_new(group.c_str(), nullptr);
  rd_kafka_ListConsumerGroupOffsets(client, &request, 1, options.get(), queue.get());
  rd_kafka_ListConsumerGroupOffsets_destroy(request);
  const rdkafka::Owned<rd_kafka_event_t> answer(rd_kafka_queue_poll(queue.get(), wait_ms + 5'000));
  if (!answer) return Error{Code::timeout, "no answer from the group's coordinator"};
  return checkpoints_in(answer.get());
}

}  // namespace

Upstream::Upstream(const Assignment& task, KafkaReader& reader, const std::vector<Checkpoint>& checkpoints)
    : task_(task), reader_(reader) {
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    inputs_.push_back({checkpoints[i].writer});
    if (!checkpoints[i].writer.empty()) seen_[task.inputs[i].topic].insert(checkpoints[i].writer);
  }
}

bool Upstream::note(std::size_t input, const Record& record, const Event& event) {
  if (std::exchange(inputs_[input].last_hash, event.revision.writer) == event.revision.writer) return false;
  const std::string task = reader_.header(record, task_header), name = task.substr(0, task.find('.'));
  std::set<std::string>& seen = seen_[task_.inputs[input].topic];
  if (!is_name(name, "_-") || seen.size() >= seen_writers_max) return false;
  inputs_[input].last_writer = name;
  return seen.insert(name).second;
}

void Upstream::refresh() {
  const auto links = task_.environment.links();
  for (const std::string& topic : task_.query.topics()) {
    std::vector<std::string> names = links->writers(task_.query.name, topic);
    for (const std::string& name : seen_[topic])
      if (!links->knows(name) && name != task_.query.name) names.push_back(name);
    std::map<std::string, Writer> before = std::exchange(writers_[topic], {});
    for (const std::string& name : names) {
      Writer& writer = writers_[topic][name] =
          before.contains(name) ? before[name] : Writer{.moved = io::boottime_now()};
      refresh(name, writer, links->knows(name));
    }
  }
}

void Upstream::refresh(const std::string& name, Writer& writer, bool in_directory) {
  const auto checkpoints = read_group(reader_.handle(), offsets_group(name), task_.environment.kafka.request_ms);
  writer.error = checkpoints ? "" : checkpoints.error().what;
  if (!checkpoints) return;
  const bool publishes =
      std::ranges::any_of(*checkpoints, [](const auto& each) { return each.second.done != no_time; });
  const Delivered delivered = delivered_by(*checkpoints);
  if (!writer.delivered || writer.delivered->done != delivered.done) writer.moved = io::boottime_now();
  writer.delivered = publishes || in_directory ? std::optional(delivered) : std::nullopt;
}

Millis Upstream::event_time(std::size_t input) const {
  Millis time = end_of_time;
  if (const auto writers = writers_.find(task_.inputs[input].topic); writers != writers_.end())
    for (const auto& [name, writer] : writers->second)
      if (writer.delivered) time = std::min(time, writer.delivered->event_time(task_.query.wait));
  return time;
}

Millis Upstream::due() const {
  Millis due = no_time;
  for (const auto& [topic, writers] : writers_)
    for (const auto& [name, writer] : writers)
      if (writer.delivered && writer.delivered->due > writer.delivered->done)
        due = std::max(due, writer.delivered->due);
  return due;
}

// A query without windows passes on whatever arrives, so nothing of it waits.
std::string Upstream::problem() const {
  if (!task_.query.windows) return {};
  for (const auto& [topic, writers] : writers_)
    for (const auto& [name, writer] : writers) {
      if (!writer.delivered || io::boottime_now() - writer.moved < stall_max) continue;
      if (io::wall_now().value() < writer.delivered->due + to_millis(stall_max)) continue;
      if (!writer.error.empty())
        return fmt::format("cannot learn how far the query {} has come: group {}: {}", name, offsets_group(name),
                           writer.error);
      return fmt::format(
          "its windows wait for the query {}, which writes topic {} and does not advance; if that query "
          "is gone for good, remove its file and delete the group {}",
          name, topic, offsets_group(name));
    }
  return {};
}

}  // namespace edgelog::streams
