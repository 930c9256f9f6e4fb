#include "cloud-broker/partition/partition.h"

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker {

Partition::Partition(std::unique_ptr<PartitionLog> log) : log_(std::move(log)) { log_->facade = this; }
Partition::~Partition() = default;

const PartitionId& Partition::id() const { return log_->id(); }
const std::string& Partition::damage() const { return log_->damage(); }
AppendResult Partition::append(MutableBytes batch, Appender appender, WallMillis wall) {
  return log_->append(batch, appender, wall);
}
bool Partition::load(Offset from, std::size_t bytes, const std::function<void()>& done) {
  return log_->load(from, bytes, done);
}
ReadResult Partition::read(Offset from, std::size_t bytes_max, bool at_least_one, Offset limit) {
  return log_->read(from, bytes_max, at_least_one, limit);
}
ReadResult Partition::read_kept(Offset from, std::size_t bytes_max, Offset limit) {
  return log_->read_kept(from, bytes_max, true, limit);
}
Offset Partition::kept_from() const { return log_->kept_from(); }
Offset Partition::copy_start() { return log_->copy_start(); }
Offset Partition::flushed_start() const { return log_->flushed_start(); }
Offset Partition::log_start() const { return log_->log_start(); }
Offset Partition::local_start() const { return log_->local_start(); }
Offset Partition::end() const { return log_->end(); }
Offset Partition::written() const { return log_->written(); }
Offset Partition::flushed() const { return log_->flushed(); }
Offset Partition::committed() const { return log_->committed(); }
Offset Partition::last_stable() const { return log_->last_stable(); }
Result<std::vector<AbortedRange>> Partition::aborted(Offset from, Offset to) const { return log_->aborted(from, to); }
const Producers& Partition::producers() const { return log_->producers(); }
LeaderEpoch Partition::leader_epoch() const { return log_->term(); }
EpochEnd Partition::end_offset_for_epoch(LeaderEpoch epoch) const { return log_->end_offset_for_epoch(epoch); }
LeaderEpoch Partition::epoch_at(Offset offset) const { return log_->epoch_at(offset); }
TimedOffset Partition::offset_for_time(std::int64_t timestamp, Offset limit) {
  return log_->offset_for_time(timestamp, limit);
}
TimedOffset Partition::max_timestamp(Offset limit) { return log_->max_timestamp(limit); }
const TopicSettings& Partition::settings() const { return log_->settings(); }
void Partition::set_settings(const TopicSettings& settings) { log_->set_settings(settings); }
bool Partition::delete_records(Offset offset) { return log_->delete_records(offset); }
std::int64_t Partition::overdue(WallMillis wall) const { return log_->overdue(wall); }
std::uint64_t Partition::size_bytes() const { return log_->size_bytes(); }
std::size_t Partition::segment_count() const { return log_->segments().size(); }
std::size_t Partition::producer_count() const { return log_->producers().size(); }

LogPosition Partition::position() const { return log_->position(); }
LogPosition Partition::flushed_position() const { return log_->flushed_position(); }
NodeId Partition::vote() const { return log_->vote(); }
void Partition::note_vote(LeaderEpoch epoch, NodeId candidate, disklog::VoteFloor floor) {
  log_->note_vote(epoch, candidate, floor);
}
const disklog::VoteFloor& Partition::vote_floor() const { return log_->vote_floor(); }
void Partition::add_marker(const disklog::EpochStart& marker) { log_->add_marker(marker); }
void Partition::begin_epoch(LeaderEpoch epoch, std::vector<NodeId> voters) {
  log_->begin_epoch(epoch, std::move(voters));
}
std::span<const disklog::EpochStart> Partition::epochs() const { return log_->epochs(); }
std::int16_t Partition::append_replicated(Bytes batches, std::int64_t append_ms) {
  return log_->append_replicated(batches, append_ms);
}
Buffer Partition::producers_after(ProducerId after, std::size_t count, ProducerId& last) const {
  return log_->producers().page(after, count, last);
}
Result<Offset> Partition::take_producers(Bytes producers, bool all) { return log_->take_producers(producers, all); }
bool Partition::remembers(Offset snapshot) const { return log_->remembers(snapshot); }
void Partition::set_leading(bool leading) { log_->set_leading(leading); }
std::span<const disklog::ProducerHorizon> Partition::horizons() const { return log_->horizons(); }
void Partition::add_horizon(const disklog::ProducerHorizon& horizon) { log_->add_horizon(horizon); }
void Partition::commit(Offset offset) { log_->commit(offset); }

}  // namespace edgelog::broker
