#include "cli/backup/cut.h"

#include <fmt/format.h>

#include "cloud-broker/controller/controller.h"
#include "common/io/process.h"
#include "common/record/check.h"
#include "common/wire/reserved_topics.h"
#include "ops/kafka/topics.h"

namespace edgelog::backup {
namespace {

using broker::PartitionId;
using restore::Batches;
using restore::PartitionEnd;

constexpr PartitionId metadata_partition{broker::metadata_topic_id, PartitionIndex{0}};
constexpr Duration renewal_interval = seconds(20);

bool of_transactions(const PartitionId& id) { return id.topic == wire::transaction_topic_id; }

Offset end_of(Bytes batches) {
  Offset end{-1};
  while (const auto batch = record::next_batch(batches))
    if (const auto header = record::parse_header(*batch)) end = header->next_offset();
  return end;
}

}  // namespace

Result<Heading> Cut::take() {
  if (const Status whole = cluster_.retrying([this] { return attempt(); }); !whole) {
    if (whole.error().code != Code::timeout) return whole.error();
    leaves_out_ = true;
    TRY(cluster_.retrying([this] { return attempt(); }));
  }
  Heading heading{at_, cluster_.id(), nodes_, LeaderEpoch{0}, skipped_};
  for (const auto& [id, partition] : ends_) heading.epoch = std::max(heading.epoch, partition.epoch);
  return heading;
}

Status Cut::attempt() {
  number_ = static_cast<std::int64_t>(io::random_seed());
  nodes_.clear();
  for (const auto& [node, address] : cluster_.brokers()) nodes_.push_back(node);
  Status outcome = fix_ends();
  tell_all(outcome ? Step::release : Step::finish);
  return outcome;
}

// The order of the four readings is what makes the cut consistent. What a log refers to was written before it, so
// each reading covers all that the earlier ones refer to.
Status Cut::fix_ends() {
  for (const NodeId node : nodes_) TRY(ask(node, {Step::hold, number_}, "backup"));
  TRY(cluster_.refresh());
  at_ = io::wall_now();
  topics_ = {{broker::metadata_topic_id, broker::metadata_topic}};
  wanted_ = {metadata_partition};
  for (const ops::Topic& topic : cluster_.topics()) {
    topics_[topic.id] = topic.name;
    for (const ops::Partition& partition : topic.partitions) wanted_.push_back({topic.id, partition.index});
  }
  // Decisions from before the hold may still be on their way to the disks.
  const auto undecided = [](const auto& each) {
    return of_transactions(each.first) && each.second.committed < each.second.end;
  };
  auto coordinators = read_ends();
  for (; coordinators && std::ranges::any_of(*coordinators, undecided); coordinators = read_ends())
    cluster_.pause(milliseconds(2));
  if (!coordinators) return coordinators.error();
  // A coordinator may complete a transaction during the hold, so its markers for the offsets need a later reading.
  const auto offsets = TAKE(read_ends());
  const auto records = TAKE(read_ends());
  const auto last = TAKE(read_ends());

  ends_.clear();
  offline_.clear();
  for (const PartitionId& id : wanted_) {
    if (!coordinators->contains(id) || !offsets.contains(id) || !records.contains(id) || !last.contains(id)) {
      offline_.push_back(name_of(id));
      continue;
    }
    if (of_transactions(id) && coordinators->at(id).epoch != last.at(id).epoch)
      return Error{Code::timeout, "a transaction coordinator moved while the backup began"};
    if (of_transactions(id))
      ends_[id] = coordinators->at(id);
    else if (topics_.at(id.topic) == broker::offsets_topic)
      ends_[id] = offsets.at(id);
    else
      ends_[id] = (id == metadata_partition ? last : records).at(id);
  }
  return Ok{};
}

Result<Cut::Ends> Cut::read_ends() {
  Ends ends;
  for (const NodeId node : nodes_) {
    const auto response = TAKE(ask(node, {Step::ends, number_}, "backup"));
    if (!response.held)
      return Error{Code::timeout, "the brokers took more than 5 s to agree on a moment; is a disk slow?"};
    for (const auto& partition : response.partitions) {
      auto& known = ends[{partition.topic, partition.index}];
      if (partition.epoch >= known.epoch) known = partition;
      if (partition.topic == broker::metadata_topic_id) skipped_ = response.skipped;
    }
  }
  for (const PartitionId& id : wanted_)
    if (!ends.contains(id) && (!leaves_out_ || id == metadata_partition))
      return Error{Code::timeout, name_of(id) +
                                      " has no leader or is damaged, so a backup would lack it; "
                                      "`edgelog status` says why"};
  return ends;
}

Result<wire::BackupResponse> Cut::ask(NodeId node, const wire::BackupRequest& request, const std::string& subject) {
  auto response = cluster_.ask<wire::BackupResponse>(node, request);
  if (!response && request.step == Step::hold)
    return Error{response.error().code, response.error().what + " (a backup needs edgelog's own brokers)"};
  if (!response) return response;
  if (response->error_code == wire::ErrorCode::cluster_authorization_failed)
    return Error{Code::io, "a backup holds all events and logins, so only the user admin may take one"};
  TRY(ops::check(response->error_code, subject, response->message));
  return response;
}

// A broker that misses this lets its leases run out, which reads notice where it matters.
void Cut::tell_all(Step step) {
  renewed_ = io::boottime_now();
  for (const auto& [node, address] : cluster_.brokers())
    std::ignore = cluster_.ask<wire::BackupResponse>(node, wire::BackupRequest{step, number_});
}

void Cut::finish() { tell_all(Step::finish); }

Status Cut::copy(ArchiveWriter& archive, const std::function<void(const std::string&)>& progress) {
  std::vector<ops::Topic> topics = cluster_.topics();
  ops::add_retention(cluster_, topics);
  compacted_ = {broker::metadata_topic_id};
  for (const ops::Topic& topic : topics)
    if (topic.cleanup.find("compact") != std::string::npos) compacted_.insert(topic.id);
  for (const auto& each : ends_) TRY(copy_partition(each.first, archive, [&] { progress(name_of(each.first)); }));
  return Ok{};
}

Status Cut::copy_partition(const PartitionId& id, ArchiveWriter& archive, const std::function<void()>& progress) {
  PartitionEnd whole{id, ends_.at(id).start, ends_.at(id).committed};
  Offset from = whole.start;
  const auto read_some = [&]() -> Status {
    const ops::Topic* const topic = ops::find_named(cluster_.topics(), topics_.at(id.topic));
    if (id != metadata_partition && (topic == nullptr || topic->id != id.topic)) {  // it was deleted meanwhile
      from = whole.start = whole.end;
      return Ok{};
    }
    const NodeId leader = id == metadata_partition ? cluster_.controller() : cluster_.leader(topic->name, id.index);
    const auto read = TAKE(ask(leader, {Step::read, number_, id.topic, id.index, from, whole.end}, name_of(id)));
    if (read.start > from) from = whole.start = std::min(read.start, whole.end);  // retention was faster
    const Offset on_disk = std::min(read.segment, whole.end);
    if (on_disk > from && !compacted_.contains(id.topic)) only_in_bucket_[topics_.at(id.topic)] += on_disk - from;
    if (read.batches.empty() && read.segment >= whole.end) from = whole.end;  // the rest is in the bucket
    if (from >= whole.end) return Ok{};
    if (end_of(read.batches) <= from)
      return Error{Code::io, fmt::format("{}: the broker has nothing from offset {} to {}; run the backup again",
                                         name_of(id), from.value(), whole.end.value())};
    from = end_of(read.batches);
    return archive.add(Batches{id, read.segment, read.append_ms, read.batches});
  };
  while (from < whole.end) {
    if (io::boottime_now() - renewed_ > renewal_interval) tell_all(Step::renew);
    TRY(cluster_.retrying(read_some));
    progress();
  }
  return archive.add(whole);
}

std::string Cut::name_of(const PartitionId& id) const {
  return fmt::format("{}-{}", topics_.at(id.topic), id.index.value());
}

std::int64_t Cut::bytes() const {
  std::int64_t sum = 0;
  for (const auto& [id, partition] : ends_) sum += partition.bytes;
  return sum;
}

}  // namespace edgelog::backup
