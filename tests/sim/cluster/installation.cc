#include "tests/sim/cluster/installation.h"

#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/restore/archive.h"
#include "common/record/check.h"
#include "common/wire/create_topics.h"
#include "common/wire/delete_records.h"
#include "common/wire/delete_topics.h"
#include "common/wire/fetch.h"
#include "common/wire/produce.h"
#include "tests/support/batches.h"

namespace edgelog::sim::cluster {

void add_event_numbers(EventNumbers& numbers, Bytes batches) {
  while (const auto batch = record::next_batch(batches))
    if (const std::int64_t number = record::parse_header(*batch)->max_timestamp; number < first_site_event)
      numbers.insert(number);
}

Buffer numbered_batch(std::int64_t number, const record::BatchBuilder::Finish& options) {
  record::BatchBuilder builder;
  record::Compressor compressor;
  builder.append(number, std::nullopt, as_bytes("event"));
  return builder.finish(options, compressor);
}

Installation::Installation(Events& events, Prng& random, SimBucket& bucket, int size, const Node::Told& told)
    : events_(events), random_(random), net_(events, random, size) {
  net_.start(outside);
  for (int machine = 0; machine < size; ++machine) {
    Node& added = *nodes_.emplace_back(std::make_unique<Node>(machine, events, net_, random, told));
    added.single = size == 1;
    added.bucket = bucket.port(net_, machine);
    added.tier_settings = {.upload_interval = seconds(1),
                           .keep_deleted = seconds(3600),
                           .block_bytes = 500,
                           .object_bytes = 1'000,
                           .page_entries = 3,
                           .retry_pause_max = seconds(1)};
  }
}

void Installation::start() {
  for (const auto& each : nodes_)
    if (!each->running()) each->start();
  callers_.push_back(std::make_unique<Caller>(events_, net_, random_));
  pass(seconds(2));
}

void Installation::kill() {
  for (const auto& each : nodes_) each->kill(false);
}

void Installation::pass(Duration time) {
  const Instant until = events_.now() + time;
  while (events_.step(until)) {
  }
}

Node* Installation::controller() {
  const PartitionId metadata{edgelog::broker::metadata_topic_id, PartitionIndex{0}};
  for (const auto& each : nodes_)
    if (each->running() && (each->single || each->cluster().leading(metadata) == edgelog::broker::Leading::yes))
      return each.get();
  return nullptr;
}

edgelog::broker::Controller Installation::metadata() {
  edgelog::broker::Controller state({});
  Node* const leader = controller();
  if (leader == nullptr) return state;
  const auto take = [&state](const edgelog::broker::ReplayedRecord& stored) -> Status {
    state.replay(*edgelog::broker::decode_metadata(stored.key, stored.value));
    return Ok{};
  };
  auto& log = *leader->shard().store().find({edgelog::broker::metadata_topic_id, PartitionIndex{0}});
  ASSERT(edgelog::broker::InternalLog().replay(log, take));
  return state;
}

std::vector<std::string> Installation::topics() {
  std::vector<std::string> names;
  const edgelog::broker::Controller state = metadata();
  for (const auto& [name, topic] : state.topics())
    if (!name.starts_with("__") && !is_of_site(name)) names.push_back(name);
  return names;
}

bool Installation::create(const std::string& topic, std::int16_t replicas, bool trims) {
  wire::CreateTopicsRequest request;
  request.topics.push_back({topic, 1, replicas, {}, {{"remote.storage.enable", "true"}, {"retention.ms", "-1"}}});
  if (trims) request.topics.back().configs.push_back({"local.retention.ms", "1000"});
  return insist<wire::CreateTopicsResponse>(
      request, 7, [](const auto& response) { return response.topics.at(0).error_code == wire::ErrorCode::none; });
}

bool Installation::remove(const std::string& topic) {
  wire::DeleteTopicsRequest request;
  request.topics.push_back({topic, {}});
  return insist<wire::DeleteTopicsResponse>(
      request, 6, [](const auto& response) { return response.topics.at(0).error_code == wire::ErrorCode::none; });
}

bool Installation::write(const std::string& topic, std::int64_t number) {
  const Buffer batch = testing::make_batch({.value_bytes = 200, .timestamp = number});
  wire::ProduceRequest request;
  request.topics.push_back({topic, {{PartitionIndex{0}, Bytes(batch)}}});
  return insist<wire::ProduceResponse>(request, 10, [](const auto& response) {
    return response.topics.at(0).partitions.at(0).error_code == wire::ErrorCode::none;
  });
}

bool Installation::delete_records(const std::string& topic, Offset below) {
  wire::DeleteRecordsRequest request;
  request.topics.push_back({topic, {{PartitionIndex{0}, below}}});
  return insist<wire::DeleteRecordsResponse>(request, 2, [](const auto& response) {
    return response.topics.at(0).partitions.at(0).error_code == wire::ErrorCode::none;
  });
}

std::optional<std::map<Offset, std::int64_t>> Installation::read(const std::string& topic) {
  constexpr int fetches_max = 300;
  std::map<Offset, std::int64_t> found;
  wire::FetchRequest request;
  request.max_bytes = 1 << 20;
  request.min_bytes = 1;
  request.max_wait_ms = wire::Millis{100};
  request.topics.emplace_back().topic = topic;
  auto& wanted = request.topics.back().partitions.emplace_back();
  wanted.partition_max_bytes = 1 << 20;
  wanted.fetch_offset = Offset{0};
  bool is_at_end = false;
  const auto take = [&](const wire::FetchResponse& response) {
    const auto& answer = response.topics.at(0).partitions.at(0);
    if (answer.error_code == wire::ErrorCode::offset_out_of_range) wanted.fetch_offset = wanted.fetch_offset + 1;
    if (answer.error_code != wire::ErrorCode::none) return answer.error_code == wire::ErrorCode::offset_out_of_range;
    for (Bytes rest = answer.records.value_or(Bytes{}); const auto batch = record::next_batch(rest);) {
      const record::BatchHeader header = *record::parse_header(*batch);
      found[header.base_offset] = header.max_timestamp;
      wanted.fetch_offset = header.next_offset();
    }
    is_at_end = wanted.fetch_offset >= answer.high_watermark;
    return true;
  };
  for (int fetches = 0; fetches < fetches_max && !is_at_end; ++fetches)
    if (!insist<wire::FetchResponse>(request, 11, take)) break;
  return is_at_end ? std::optional(std::move(found)) : std::nullopt;
}

Offset Installation::uploaded_end(const std::string& topic) {
  const edgelog::broker::TierService& service = controller()->shard().tier();
  const auto* const history = service.history({metadata().find(topic)->id, PartitionIndex{0}});
  return history != nullptr ? history->end : Offset{0};
}

// The command waits without a limit, so this one only tells slow from stuck. A purge sweeps each inherited generation,
// which takes two minutes after nine take-overs.
wire::ErrorCode Installation::act(const Action& action) {
  using wire::ErrorCode;
  for (const Instant until = events_.now() + seconds(600); events_.now() < until; pass(milliseconds(300))) {
    if (controller() == nullptr) continue;
    const auto outcome = std::make_shared<std::optional<ErrorCode>>();
    action(controller()->shard().tier(), [outcome](ErrorCode error, const std::string&) { *outcome = error; });
    while (!*outcome && events_.now() < until) pass(milliseconds(10));
    if (*outcome && **outcome != ErrorCode::request_timed_out && **outcome != ErrorCode::not_controller)
      return **outcome;
  }
  return ErrorCode::request_timed_out;
}

std::string Installation::problems() {
  std::string all;
  for (const auto& each : nodes_)
    if (each->running()) all += each->shard().tier().problem_text() + '\n';
  return all;
}

std::string Installation::backup_file() {
  std::string file(restore::archive_first_line);
  std::uint32_t checksum = 0;
  const auto add = [&](const restore::Frame& frame) { file += as_text(restore::encode_frame(frame, checksum)); };
  edgelog::broker::Store& store = node().shard().store();
  restore::Heading heading{node().wall(), store.identity().cluster_id, {node().id()}, LeaderEpoch{0}, {}};
  for (const auto* const partition : store.all()) heading.epoch = std::max(heading.epoch, partition->leader_epoch());
  add(heading);
  for (auto* const partition : store.all()) {
    for (const auto& segment : partition->log().segments()) {
      const Offset from = std::max(segment.info.base, partition->log_start());
      const Offset to = std::min(segment.info.end, partition->committed());
      if (from >= to) continue;
      const edgelog::broker::ReadResult found = partition->read(from, 1 << 30, true, to);
      add(restore::Batches{partition->id(), segment.info.base, segment.info.last_append_ms, found.batches});
    }
    add(restore::PartitionEnd{partition->id(), partition->log_start(), partition->committed()});
  }
  add(restore::ArchiveEnd{});
  return file;
}

}  // namespace edgelog::sim::cluster
