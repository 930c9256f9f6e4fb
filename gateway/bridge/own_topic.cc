#include "gateway/bridge/own_topic.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/record/check.h"
#include "gateway/core/errors.h"

namespace edgelog::gateway {
namespace {

constexpr Duration own_poll_period = seconds(1), own_flush_pause = milliseconds(50), own_write_timeout = seconds(10);
constexpr std::size_t own_waiting_bytes_max = 16 << 20, own_batch_bytes = 512 << 10, own_plain_bytes_max = 16 << 20;
constexpr std::int32_t own_fetch_bytes = 256 << 10;

}  // namespace

OwnTopic::OwnTopic(std::string_view name, Start start, client::Client& client, Timer& timer, Events events)
    : name_{std::string(name), PartitionIndex{0}},
      start_(start),
      client_(client),
      timer_(timer),
      events_(std::move(events)) {}

bool OwnTopic::exists() const { return client_.metadata().find(name_.topic, name_.partition) != nullptr; }

bool OwnTopic::is_replicated() const {
  const client::PartitionState* const state = client_.metadata().find(name_.topic, name_.partition);
  return state == nullptr || state->replicas > 1;
}

Instant OwnTopic::deadline() const {
  return exists() ? std::min(poll_at_, waiting_.empty() ? never : flush_at_) : never;
}

void OwnTopic::tick(WallMillis wall) {
  if (!exists()) return;
  if (timer_.now() >= poll_at_) poll();
  if (timer_.now() >= flush_at_ && !waiting_.empty()) flush(wall);
}

void OwnTopic::refresh() {
  polls_awaited_ = poll_at_ == never ? 2 : 1;
  if (poll_at_ != never) poll_at_ = timer_.now();
}

void OwnTopic::rest() {
  polls_awaited_ = std::max(0, polls_awaited_ - 1);
  poll_at_ = polls_awaited_ > 0 ? timer_.now() : timer_.now() + own_poll_period;
  events_.changed();
}

void OwnTopic::restart() {
  next_ = Offset{-1};
  events_.replaced();
  rest();
}

void OwnTopic::ask_offset(std::int64_t which, std::function<void(Offset)> then) {
  client_.list_offsets({name_}, which, [this, then = std::move(then)](const client::Client::Offsets& offsets) {
    const client::OffsetResult& found = offsets.at(name_);
    if (found.error != wire::ErrorCode::none) return rest();
    leader_epoch_ = found.leader_epoch;
    then(found.offset);
  });
}

void OwnTopic::poll() {
  poll_at_ = never;
  if (next_.value() >= 0) return ask_offset(client::latest_offset, [this](Offset end) { follow(end); });
  ask_offset(start_ == Start::beginning ? client::earliest_offset : client::latest_offset, [this](Offset first) {
    next_ = first;
    poll();
  });
}

void OwnTopic::follow(Offset end) {
  if (end < next_) return restart();
  if (end == next_) {
    events_.caught_up();
    return rest();
  }
  const auto fetched = [this, end](const client::FetchResult& result) {
    read_denied_ = is_denied(result.error);
    if (result.error == wire::ErrorCode::offset_out_of_range) return restart();
    const Offset before = next_;
    next_ = scan(result.records, before, [this](const Record& record) {
      events_.record(record);
      return true;
    });
    if (next_ == before) return rest();
    events_.changed();
    follow(std::max(end, next_));
  };
  client_.fetch(name_, next_, fetched, own_fetch_bytes);
}

void OwnTopic::read(Offset from, std::function<bool(const Record&)> take, std::function<void(Offset)> done) {
  const auto fetched = [this, from, take = std::move(take), done = std::move(done)](const client::FetchResult& result) {
    done(scan(result.records, from, take));
  };
  client_.fetch(name_, from, fetched, own_fetch_bytes);
}

// A batch that cannot be opened is skipped: it must not keep all later records from their sites.
Offset OwnTopic::scan(Bytes batches, Offset from, const std::function<bool(const Record&)>& take) {
  while (const auto batch = record::next_batch(batches)) {
    const auto header = record::parse_header(*batch);
    if (!header || record::compute_crc(*batch) != header->crc) break;
    auto records = record::open_records(*batch, *header, scratch_, own_plain_bytes_max);
    for (record::RecordView one; records && !header->control() && records->next(one);) {
      const Offset offset = header->base_offset + one.offset_delta;
      if (offset < from || !one.key) continue;
      if (!take({offset, as_text(*one.key), one.value ? std::optional(as_text(*one.value)) : std::nullopt,
                 header->leader_epoch}))
        return offset;
    }
    from = std::max(from, header->next_offset());
  }
  return from;
}

void OwnTopic::write(std::string key, std::string value) {
  if (waiting_bytes_ + value.size() > own_waiting_bytes_max) return dropped_.add();
  waiting_bytes_ += value.size();
  waiting_.push_back({std::move(key), std::move(value)});
}

void OwnTopic::write_both(std::pair<std::string, std::string> first, std::pair<std::string, std::string> second) {
  if (waiting_bytes_ + first.second.size() + second.second.size() > own_waiting_bytes_max) return dropped_.add(2);
  write(std::move(first.first), std::move(first.second));
  write(std::move(second.first), std::move(second.second));
  waiting_.back().joins_previous = true;
}

void OwnTopic::flush(WallMillis wall) {
  record::BatchBuilder builder;
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const auto& [key, value, joins_previous] = waiting_.front();
    if (builder.plain_bytes() >= own_batch_bytes && !joins_previous) break;
    builder.append(wall.value(), as_bytes(key), as_bytes(value));
    waiting_bytes_ -= value.size();
  }
  flush_at_ = never;
  auto batch = std::make_shared<const Buffer>(builder.finish({.codec = record::Codec::gzip}, compressor_));
  client_.produce(name_, 0, std::move(batch), timer_.now() + own_write_timeout,
                  [this, count = static_cast<std::uint64_t>(builder.count())](const client::ProduceResult& result) {
                    write_denied_ = is_denied(result.error);
                    (result.error == wire::ErrorCode::none ? written_ : dropped_).add(count);
                    flush_at_ = timer_.now() + own_flush_pause;
                    events_.changed();
                  });
}

}  // namespace edgelog::gateway
