#include "cloud-broker/server/audit_outbox.h"

#include <fmt/core.h>

#include <array>
#include <utility>

#include "cloud-broker/server/replication.h"
#include "common/text/strings.h"
#include "common/wire/header.h"
#include "common/wire/produce.h"

namespace edgelog::broker {
namespace {

constexpr std::size_t outbox_bytes_max = 4 << 20, outbox_batch_bytes = 128 << 10;
constexpr wire::Version outbox_produce_version = 7;

wire::ErrorCode error_in_produce_response(Bytes frame) {
  wire::ProduceResponse response;
  std::int32_t correlation_id = 0;
  if (!wire::take_response_header(frame, response.api, outbox_produce_version, correlation_id) ||
      !wire::decode(frame, outbox_produce_version, response) || response.topics.empty() ||
      response.topics[0].partitions.empty())
    return wire::ErrorCode::corrupt_message;
  return response.topics[0].partitions[0].error_code;
}

}  // namespace

AuditOutbox::AuditOutbox(World& world, Replication* cluster, AuditSpool* spool, At at)
    : world_(world),
      cluster_(cluster),
      spool_(spool),
      self_{"", "brokers", fmt::format("{}{}", audit::broker_writer_prefix, world.settings.node.value()), true},
      id_prefix_(fmt::format("{}-{}-", world.settings.node.value(), at.wall.value())),
      now_(at.now),
      waiting_since_(at.now) {
  if (spool_ == nullptr) return;
  for (std::string& line : text::split(spool_->read(), '\n')) {
    if (!line.ends_with('}') || line.size() > audit::record_bytes_max) continue;
    waiting_bytes_ += line.size();
    waiting_.push_back(std::move(line));
  }
  spooled_bytes_ = waiting_bytes_;
}

std::string AuditOutbox::add(audit::Entry entry, At at) {
  entry.source = "broker";
  entry.time_ms = at.wall.value();
  if (entry.id.empty()) entry.id = id_prefix_ + std::to_string(++made_);
  std::string record = audit::encode(entry);
  if (waiting_bytes_ >= outbox_bytes_max) {
    lost_ += entry.count;
    return record;
  }
  if (waiting_.empty()) waiting_since_ = at.now;
  if (spool_ != nullptr) spool_->append(record + '\n');
  waiting_bytes_ += record.size();
  spooled_bytes_ += record.size();
  waiting_.push_back(record);
  return record;
}

void AuditOutbox::end_of_turn(At at) {
  now_ = at.now;
  if (lost_ > 0 && waiting_bytes_ < outbox_bytes_max)
    add({.action = "lost",
         .detail = "entries that did not fit in the spool while the trail could not be written",
         .count = std::exchange(lost_, 0)},
        at);
  if (deadline() > at.now) return;
  send_at_ = at.now + milliseconds(500);
  last_error_ = wire::ErrorCode::leader_not_available;
  const Topic* const topic = world_.controller.find(audit::topic);
  if (topic == nullptr) return;
  const PartitionId id{topic->id, PartitionIndex{0}};
  if (Partition* const own = world_.store.find(id); own != nullptr && world_.cluster.leading(id) == Leading::yes)
    return append_here(*own, at.wall);
  const NodeId leader = world_.cluster.leader(id).node;
  if (cluster_ != nullptr && leader.value() >= 0 && leader != world_.settings.node) send_to(leader, at.wall);
}

Buffer AuditOutbox::next_batch(WallMillis wall) {
  record::BatchBuilder builder;
  for (; sending_ < waiting_.size() && builder.plain_bytes() < outbox_batch_bytes; ++sending_)
    builder.append(wall.value(), std::nullopt, as_bytes(waiting_[sending_]));
  return builder.finish({}, world_.compressor);
}

void AuditOutbox::append_here(Partition& partition, WallMillis wall) {
  auto batch = stamp_audit_batch(world_, next_batch(wall), self_, wall);
  if (!batch) return finish(wire::ErrorCode::invalid_record);
  const AppendResult result = partition.append(*batch, Appender::client, wall);
  if (result.error != 0) return finish(static_cast<wire::ErrorCode>(result.error));
  world_.waits.when(partition, result.commit_at, [this](CommitResult outcome) { finish(error_of(outcome)); });
}

void AuditOutbox::send_to(NodeId leader, WallMillis wall) {
  const Buffer batch = next_batch(wall);
  wire::ProduceRequest request;
  request.acks = -1;
  request.topics.push_back({audit::topic, {{PartitionIndex{0}, Bytes(batch)}}});
  Buffer frame;
  wire::encode_request({request.api.key, outbox_produce_version, 0, "edgelog-broker"}, request, frame);
  cluster_->forward_to(leader, self_, Bytes(frame).subspan(sizeof(std::int32_t)),
                       [this](const std::optional<Buffer>& response) {
                         finish(response ? error_in_produce_response(*response) : wire::ErrorCode::request_timed_out);
                       });
}

void AuditOutbox::finish(wire::ErrorCode error) {
  last_error_ = error;
  const std::size_t sent = std::exchange(sending_, 0);
  if (error != wire::ErrorCode::none) return;
  for (std::size_t i = 0; i < sent; ++i, waiting_.pop_front()) waiting_bytes_ -= waiting_.front().size();
  send_at_ = waiting_since_ = now_;
  if (spool_ == nullptr || (!waiting_.empty() && spooled_bytes_ < 2 * outbox_bytes_max)) return;
  spool_->clear();
  for (const std::string& record : waiting_) spool_->append(record + '\n');
  spooled_bytes_ = waiting_bytes_;
}

std::string AuditOutbox::problem(Instant now) const {
  if (waiting_.empty() || now < waiting_since_ + seconds(15)) return {};
  return fmt::format("{} entries wait ({}){}", waiting_.size(), wire::error_name(last_error_),
                     lost_ > 0 ? fmt::format(", and {} are lost", lost_) : "");
}

Result<Buffer> stamp_audit_batch(World& world, Bytes batch, const Caller& writer, WallMillis wall) {
  constexpr std::size_t plain_bytes_max = 1 << 20;
  const record::BatchHeader header = *record::parse_header(batch);
  // An open transaction would hold readers up, and an aborted one would hide entries.
  if (header.transactional()) return Error{Code::invalid, "The audit trail takes no transactions."};
  auto reader = record::open_records(batch, header, world.scratch, plain_bytes_max);
  if (!reader) return Error{Code::invalid, "A batch of the audit trail holds at most 1 MiB."};
  const std::array headers{record::HeaderView{audit::writer_header, as_bytes(writer.principal)},
                           record::HeaderView{audit::writer_address_header, as_bytes(writer.address())}};
  record::BatchBuilder builder;
  for (record::RecordView each; reader->next(each);) {
    if (!each.value || each.value->size() > audit::record_bytes_max || builder.plain_bytes() > 2 * plain_bytes_max)
      return Error{Code::invalid, "An entry of the audit trail is a value of at most 32 KiB, and a batch 1 MiB."};
    builder.append(wall.value(), std::nullopt, each.value, headers);
  }
  if (builder.empty()) return Error{Code::invalid, "The batch has no records."};
  record::BatchBuilder::Finish how;
  how.producer_id = header.producer_id;
  how.producer_epoch = header.producer_epoch;
  how.base_sequence = header.base_sequence;
  return builder.finish(how, world.compressor);
}

}  // namespace edgelog::broker
