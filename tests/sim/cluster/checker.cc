#include "tests/sim/cluster/checker.h"

#include <fmt/format.h>

#include <algorithm>

#include "cloud-broker/log/names.h"

namespace edgelog::sim::cluster {

namespace {
using edgelog::broker::Leading;
using edgelog::broker::Partition;

std::string name_of(const PartitionId& id) { return edgelog::broker::disklog::partition_path(id); }
}  // namespace

void Checker::observe(Node& node) {
  expect(!node.cluster().contradicted(), Check::complete,
         [&] { return fmt::format("a leader contradicts broker {}", node.id().value()); });
  for (Partition* const partition : node.shard().store().all()) {
    if (!partition->damage().empty()) {
      expect(node.machine() == flipped, Check::damage, [&] {
        return fmt::format("broker {}, {}: {}", node.id().value(), name_of(partition->id()), partition->damage());
      });
      continue;
    }
    look_at_leader(node, *partition);
    read_log(node, *partition);
  }
}

void Checker::read_logs(Node& node) {
  for (Partition* const partition : node.shard().store().all())
    if (partition->damage().empty()) read_log(node, *partition);
}

void Checker::read_log(Node& node, Partition& partition) {
  Offset& seen = node.seen.try_emplace(partition.id(), partition.local_start()).first->second;
  if (partition.committed() < seen) seen = partition.local_start();  // the copy was deleted, and comes again
  seen = std::max(seen, partition.local_start());                    // others have shown what is not here
  // Each replica compacts by itself, so from then on their batches differ.
  Log& log = logs_[partition.id()];
  if (partition.settings().tiered) log.retention_ms = partition.settings().retention_ms;
  log.compacted = log.compacted || (partition.settings().cleanup_compact && partition.segment_count() > 1);
  if (log.compacted) {
    seen = partition.committed();
    log.end = std::max(log.end, seen);
    return;
  }
  while (seen < partition.committed() && failure.empty()) {
    const auto read = partition.read(seen, 1 << 20, true, partition.committed());
    if (!partition.damage().empty()) break;  // a bit had flipped
    // After a start only what was deleted may be known to be committed, and that may end within a batch.
    const auto after = log.batches.upper_bound(seen);
    if (read.batches.empty() && after != log.batches.begin() && std::prev(after)->second.next > partition.committed())
      break;
    if (!expect(read.error == 0 && !read.batches.empty(), Check::prefixes, [&] {
          return fmt::format("broker {} cannot read {} at {} of {}: error {} {}", node.id().value(),
                             name_of(partition.id()), seen.value(), partition.committed().value(), read.error,
                             partition.damage());
        }))
      return;
    take(node, partition.id(), read.batches);
    seen = read.next;
  }
}

void Checker::take(const Node& node, const PartitionId& partition, Bytes run) {
  Log& log = logs_[partition];
  while (const auto bytes = record::next_batch(run)) {
    const auto header = record::parse_header(*bytes);
    const Batch batch{header->next_offset(),   header->leader_epoch,  header->crc,
                      header->producer_id,     header->base_sequence, header->last_sequence(),
                      header->transactional(), header->max_timestamp};
    const auto where = [&] {
      return fmt::format("broker {}, {} at {}, epoch {}", node.id().value(), name_of(partition),
                         header->base_offset.value(), header->leader_epoch.value());
    };
    const auto known = log.batches.find(header->base_offset);
    if (known == log.batches.end()) {
      if (!expect(header->base_offset == log.end, Check::prefixes,
                  [&] { return where() + ": others have another batch there"; }))
        return;
      log.batches.emplace(header->base_offset, batch);
      log.end = header->next_offset();
      continue;
    }
    const Batch& other = known->second;
    if (!expect(other.crc == batch.crc && other.epoch == batch.epoch && other.next == batch.next, Check::prefixes,
                [&] { return where() + fmt::format(": others have a batch of epoch {}", other.epoch.value()); }))
      return;
  }
}

// A broker that was paused may see only now that it was elected, when others have committed more in later epochs.
Offset Checker::committed_before(const PartitionId& partition, LeaderEpoch epoch) const {
  for (auto at = leaders_.upper_bound({partition, epoch}); at != leaders_.end() && at->first.first == partition; ++at)
    if (at->second.committed) return *at->second.committed;
  return this->committed(partition);
}

Offset Checker::committed(const PartitionId& partition) const {
  const auto log = logs_.find(partition);
  return log != logs_.end() ? log->second.end : Offset{0};
}

void Checker::look_at_leader(Node& node, const Partition& partition) {
  const Leading leading = node.cluster().leading(partition.id());
  if (leading == Leading::no) return;
  const LeaderEpoch epoch = partition.term();  // Cluster::leader() may name a successor that another broker reported
  const auto [known, fresh] = leaders_.try_emplace({partition.id(), epoch}, Elected{node.id()});
  auto& [leader, committed] = known->second;
  if (fresh) elected(node);
  expect(leader == node.id(), Check::leaders, [&] {
    return fmt::format("{} has brokers {} and {} in epoch {}", name_of(partition.id()), leader.value(),
                       node.id().value(), epoch.value());
  });
  if (leading != Leading::yes || committed) return;
  const Offset end = committed_before(partition.id(), epoch);
  committed = end;
  const auto later = std::next(known);
  const bool newest = later == leaders_.end() || later->first.first != partition.id();
  const Offset start = logs_[partition.id()].start;
  expect(!newest || partition.log_start() >= start, Check::deleted, [&] {
    return fmt::format("{}: broker {} leads in epoch {} and starts at {}, not {}", name_of(partition.id()),
                       node.id().value(), epoch.value(), partition.log_start().value(), start.value());
  });
  expect(partition.end() >= end, Check::complete, [&] {
    return fmt::format("{}: broker {} leads in epoch {} and ends at {}, {} is committed", name_of(partition.id()),
                       node.id().value(), epoch.value(), partition.end().value(), end.value());
  });
}

void Checker::acknowledged(const PartitionId& partition, Offset base, std::uint32_t crc) {
  acknowledged_[{partition, base}] = crc;
}

void Checker::deleted(const PartitionId& partition, Offset start) {
  Log& log = logs_[partition];
  log.start = std::max(log.start, start);
}

void Checker::deleting(const PartitionId& partition, Offset start) {
  Log& log = logs_[partition];
  log.deletable = std::max(log.deletable, start);
}

const Checker::Batch* Checker::batch_holding(const PartitionId& partition, Offset offset) const {
  const auto log = logs_.find(partition);
  if (log == logs_.end()) return nullptr;
  const auto after = log->second.batches.upper_bound(offset);
  const bool holds = after != log->second.batches.begin() && std::prev(after)->second.next > offset;
  return holds ? &std::prev(after)->second : nullptr;
}

void Checker::check_acknowledged() {
  for (const auto& [at, crc] : acknowledged_) {
    const Log& log = logs_[at.first];
    if (log.compacted) continue;
    const auto found = log.batches.find(at.second);
    if (!expect(found != log.batches.end() && found->second.crc == crc, Check::acknowledged,
                [&] { return fmt::format("{} at {}", name_of(at.first), at.second.value()); }))
      return;
  }
}

void Checker::check_sequences() {
  for (const auto& [partition, log] : logs_) {
    if (log.compacted) continue;
    std::map<ProducerId, Sequence> next;
    for (const auto& [base, batch] : log.batches) {
      if (batch.producer == no_producer || batch.transactional) continue;
      const auto [due, first] = next.try_emplace(batch.producer, Sequence{0});
      if (!expect(batch.first == due->second, Check::once, [&] {
            return fmt::format("{} at {}: producer {} continues with {}, not {}", name_of(partition), base.value(),
                               batch.producer.value(), batch.first.value(), due->second.value());
          }))
        return;
      due->second = batch.last + 1;
    }
  }
}

std::string Checker::difference(const std::vector<std::unique_ptr<Node>>& nodes,
                                const std::function<std::size_t(const PartitionId&)>& replicas) const {
  std::map<PartitionId, std::size_t> found;
  for (const auto& node : nodes) {
    if (!node->running()) return "a broker is down";
    for (const auto& [id, log] : logs_) {
      const Partition* const partition = node->shard().store().find(id);
      if (partition == nullptr) continue;
      ++found[id];
      if (partition->log_start() < log.start)
        return fmt::format("broker {}: {} starts at {}, not {}", node->id().value(), name_of(id),
                           partition->log_start().value(), log.start.value());
      if (partition->end() != log.end || partition->committed() != log.end)
        return fmt::format("broker {}: {} ends at {}, committed {}; {} is committed in all", node->id().value(),
                           name_of(id), partition->end().value(), partition->committed().value(), log.end.value());
    }
  }
  for (const auto& [id, log] : logs_)
    if (found[id] != replicas(id)) return fmt::format("{} has {} replicas", name_of(id), found[id]);
  return {};
}

std::uint64_t Checker::batches() const {
  std::uint64_t sum = 0;
  for (const auto& [id, log] : logs_) sum += log.batches.size();
  return sum;
}

}  // namespace edgelog::sim::cluster
