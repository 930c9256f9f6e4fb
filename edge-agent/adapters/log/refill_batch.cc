#include "edge-agent/adapters/log/refill_batch.h"

#include <algorithm>

#include "common/record/builder.h"
#include "common/refill/lost_reads.h"
#include "common/uplink/names.h"
#include "edge-agent/agent/refill_choice.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t copied_plain_bytes_max = std::size_t{64} << 20;

// Such a gap is about a log that no longer exists. Its stream works out again what this one lacks.
bool is_gap_of_restore(std::string_view topic, const record::RecordView& view) {
  return topic == uplink::gaps_topic &&
         as_text(view.value.value_or(Bytes{})).find(R"("reason":"log_went_back")") != std::string_view::npos;
}

class RefillEncoder {
 public:
  RefillEncoder(const SealRefill& op, std::string_view topic, uplink::OriginForm form,
                std::vector<NotePlace> later_places)
      : op_(op), topic_(topic), form_(form), choice_(op, std::move(later_places)) {
    builder_.reset();
  }

  // False once the batch is complete.
  bool add(const BatchCopy& copy) {
    const auto header = record::parse_header(copy.batch);
    if (!header) return true;
    auto reader = record::open_records(copy.batch, *header, scratch_, copied_plain_bytes_max);
    for (record::RecordView view; reader && reader->next(view);) {
      if (is_gap_of_restore(topic_, view)) continue;
      read_headers(view);
      const auto bytes = static_cast<std::int64_t>(record::BatchBuilder::record_bytes(view.key, view.value, headers_));
      const CopiedEvent event{copy.origin, copy.first + view.offset_delta,
                              WallMillis{header->base_timestamp + view.timestamp_delta}, bytes,
                              NotePlace{copy.first, copy.last, copy.place}};
      const RefillChoice::Selection selection = choice_.offer(event);
      if (selection == RefillChoice::Selection::batch_is_complete) return false;
      if (selection == RefillChoice::Selection::taken) append(event, view);
    }
    return true;
  }

  RefillBatch finish(record::Codec codec) const {
    RefillBatch batch{choice_.row(), {}};
    if (builder_.empty()) return batch;
    record::BatchBuilder::Finish how;
    how.codec = codec;
    how.producer_id = batch.row.producer;
    how.producer_epoch = uplink::event_epoch;
    how.base_sequence = Sequence{0} + batch.row.sequence;
    record::Compressor compressor;
    batch.bytes = builder_.finish(how, compressor);
    batch.row.bytes = static_cast<std::int32_t>(batch.bytes.size());
    return batch;
  }

 private:
  void read_headers(const record::RecordView& view) {
    headers_.clear();
    record::HeaderReader reader(view);
    for (record::HeaderView header; reader.next(header);)
      if (header.key != uplink::header_origin) headers_.push_back(header);
  }

  void add_header(std::string_view name, Bytes value) {
    if (std::ranges::count(headers_, name, &record::HeaderView::key) == 0) headers_.push_back({name, value});
  }

  void append(const CopiedEvent& event, const record::RecordView& view) {
    const Buffer origin = uplink::encode(uplink::OriginMark{event.origin, event.index}, form_);
    const std::string taken = std::to_string(event.timestamp.value());
    if (builder_.empty()) headers_.insert(headers_.begin(), {uplink::header_origin, Bytes(origin)});
    if (choice_.is_late(event.index)) add_header(uplink::header_late, Bytes{});
    if (choice_.is_stamped()) add_header(uplink::header_taken, as_bytes(taken));
    add_header(refill::refill_header, as_bytes(choice_.header()));
    builder_.append((choice_.is_stamped() ? op_.stamp : event.timestamp).value(), view.key, view.value, headers_);
  }

  const SealRefill& op_;
  std::string_view topic_;
  uplink::OriginForm form_;
  RefillChoice choice_;
  record::BatchBuilder builder_;
  record::Scratch scratch_;
  std::vector<record::HeaderView> headers_;  // of the record that is being added
};

}  // namespace

RefillBatch seal_refill(const SealRefill& op, std::string_view topic, const CopyFolder& copies, record::Codec codec,
                        uplink::OriginForm form) {
  RefillEncoder encoder(op, topic, form, copies.later_places(op.wanted.first));
  copies.read(op.wanted.first, [&](const BatchCopy& copy) { return encoder.add(copy); });
  return encoder.finish(codec);
}

}  // namespace edgelog::agent
