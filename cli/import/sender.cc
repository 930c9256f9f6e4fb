#include "cli/import/sender.h"

#include <fmt/format.h>

#include "common/text/event_columns.h"
#include "common/text/history.h"
#include "common/wire/produce.h"

namespace edgelog::ops::importing {

Status Sender::add(const FileEvent& event, std::int64_t number, Headers more) {
  if (!key_.empty()) TRY(release(number, false));
  key_.assign(record_.site).append(1, '/').append(event.device);
  value_ = event.value;
  time_ms_ = event.time_ms;
  more_ = std::move(more);
  return Ok{};
}

Status Sender::release(std::int64_t passed, bool is_last) {
  if (batch_.empty())
    timestamp_ms_ = io::wall_now().value() / text::import_timestamp_step * text::import_timestamp_step;
  const bool ends_batch = is_last || batch_.plain_bytes() + key_.size() + value_.size() >= batch_bytes_;
  const ImportProgress after{passed, sequence_ + batch_.count() + 1};
  const fmt::format_int time(time_ms_);
  const std::string mark = ends_batch ? fmt::format("{},{}", after.passed, after.stored) : std::string();
  headers_ = {{text::TimeHeaders::time_name, as_bytes(std::string_view(time.data(), time.size()))},
              {text::TimeHeaders::clock_name, as_bytes(std::string_view("ok"))},
              {text::import_header, as_bytes(record_.id)}};
  for (const auto& [name, value] : more_) headers_.push_back({name, as_bytes(value)});
  if (ends_batch) headers_.push_back({progress_header, as_bytes(mark)});
  batch_.append(timestamp_ms_, as_bytes(key_), as_bytes(value_), headers_);
  if (!ends_batch) return Ok{};
  TRY(await_batch());
  std::swap(batch_, in_flight_);
  batch_.reset();
  sequence_ = after.stored;
  sending_ = std::async(std::launch::async, [this] { return send_batch(); });
  return Ok{};
}

Status Sender::finish(std::int64_t events) {
  if (!key_.empty()) TRY(release(events, true));
  return await_batch();
}

Status Sender::await_batch() {
  if (sending_.valid()) TRY(sending_.get());
  stored_ = sequence_;
  return Ok{};
}

Status Sender::send_batch() {
  record::BatchBuilder::Finish how;
  how.codec = record::Codec::zstd;
  how.level = 1;
  how.producer_id = record_.producer();
  how.producer_epoch = ProducerEpoch{static_cast<std::int16_t>(record_.round)};
  how.base_sequence = Sequence{static_cast<std::int32_t>(stored_ & INT32_MAX)};
  const Buffer batch = in_flight_.finish(how, compressor_);
  return cluster_.retrying([&] { return produce(batch); });
}

Status Sender::produce(Bytes batch) {
  wire::ProduceRequest request;
  request.timeout_ms = cluster_.timeout_ms();
  request.topics.push_back({record_.topic, {{record_.partition, batch}}});
  const auto response =
      TAKE(cluster_.ask<wire::ProduceResponse>(cluster_.leader(record_.topic, record_.partition), request));
  if (response.topics.empty() || response.topics[0].partitions.empty())
    return Error{Code::corrupt, "the broker sent an empty response to Produce"};
  const auto& result = response.topics[0].partitions[0];
  if (result.error_code == wire::ErrorCode::out_of_order_sequence_number)
    return Error{Code::locked, "another run of this import has written meanwhile, or the log was restored"};
  return check(result.error_code, "topic " + record_.topic, result.error_message);
}

}  // namespace edgelog::ops::importing
