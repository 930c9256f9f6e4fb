#include "edge-agent/agent/seal.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "common/base/assert.h"
#include "common/text/time_bounds.h"
#include "common/text/uncertain_time.h"
#include "common/uplink/names.h"
#include "edge-agent/mapping/json.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t plain_bytes_max = std::size_t{64} << 20;

// A batch that is small and took its time is squeezed (zstd 15: 3 MB/s on one core, so at most 2 % of it). On a slow
// link the small ones are what costs.
constexpr std::size_t squeezed_bytes_max = 16 << 10;
constexpr std::int64_t squeezed_ms_min = 250;
// gzip 6 packs 90 MB/s on one core. Events that come at more than a tenth of that get level 1, which is four times as
// fast and costs a fifth more bytes.
constexpr std::size_t burst_bytes_per_ms = 9'000, burst_bytes_min = 64 << 10;

int level_for(record::Codec codec, std::size_t plain_bytes, std::int64_t gathered_ms) {
  const bool squeezed = plain_bytes <= squeezed_bytes_max && gathered_ms >= squeezed_ms_min;
  if (codec == record::Codec::zstd) return squeezed ? 15 : 3;
  if (squeezed) return 9;
  const bool burst =
      plain_bytes >= burst_bytes_min && gathered_ms < static_cast<std::int64_t>(plain_bytes / burst_bytes_per_ms);
  return burst ? 1 : 6;
}

bool is(const record::HeaderView& header, std::string_view name) { return header.key == name; }

// The device's time was judged against a guess. One of an unknown zone may have been called `ahead` too, so only a time
// close to the corrected one becomes `ok`.
void judge_device_time_again(std::vector<record::HeaderView>& headers, WallMillis arrival) {
  constexpr std::int64_t device_lead_max_ms = 300'000;
  text::TimeHeaders given;
  for (const auto& header : headers) given.note(header.key, as_text(header.value.value_or(Bytes{})));
  const auto device_ms = text::event_times(-1, given).device_time;
  if (!device_ms || (given.clock != "ok" && given.clock != "ahead")) return;
  const std::int64_t lead_ms = *device_ms - arrival.value();
  if (lead_ms < -device_lead_max_ms) return;
  for (auto& header : headers)
    if (is(header, text::TimeHeaders::clock_name))
      header.value = as_bytes(std::string_view(lead_ms > device_lead_max_ms ? "ahead" : "ok"));
}

// docs/internals/formats.md, "Events". The names of agents and topics need no escapes.
std::string unresolved_letter(std::string_view agent, const CopyAsLetters& op, EventIndex index, Bytes value) {
  std::string out =
      fmt::format(R"({{"agent":"{}","reason":"{}","stream":"{}","origin":"{}","index":{},"bytes":{},"payload":)", agent,
                  gap_reason::unresolved, op.topic, op.from.origin.value(), index.value(), value.size());
  append_json_string(out, as_text(value));
  return out + '}';
}

}  // namespace

void Sealer::begin(const BatchRow& row) {
  ASSERT(row.last >= row.first);
  builder_.reset();
  earliest_ = latest_ = WallMillis{-1};
  origin_ = uplink::encode(uplink::OriginMark{row.origin, row.first}, origin_form_);
}

// A message that had waited at its server has its own lower bound, or none. That is of no use without an upper one.
void Sealer::note_doubts(const Dating& dating) {
  const auto lacks = [&](std::string_view name) {
    return std::ranges::none_of(headers_, [&](const auto& h) { return is(h, name); });
  };
  const auto put = [&](const char* name, std::string& value, std::int64_t ms) {
    if (lacks(name)) headers_.push_back({name, as_bytes(value = std::to_string(ms))});
  };
  if (dating.skew_ms != 0) put(text::skew_header, skew_, dating.skew_ms);
  if (!dating.uncertain) return;
  if (lacks(text::uncertain_header)) {
    headers_.push_back({text::uncertain_header, as_bytes(std::string_view(text::uncertain_value))});
    if (dating.earliest.value() >= 0) put(text::earliest_header, lower_bound_, dating.earliest.value());
  }
  if (dating.latest.value() < 0) std::erase_if(headers_, [](const auto& h) { return is(h, text::earliest_header); });
  if (!lacks(text::earliest_header)) put(text::latest_header, upper_bound_, dating.latest.value());
}

// `headers_` has the record's own headers; the transport's are added here.
void Sealer::add(const BatchRow& row, EventIndex index, WallMillis time, std::optional<Bytes> key,
                 std::optional<Bytes> value, const Marking& marking) {
  const auto has = [&](std::string_view name) {
    return std::any_of(headers_.begin(), headers_.end(), [&](const auto& h) { return is(h, name); });
  };
  time = marking.dating.correction.of(time);
  if (marking.dating.correction.shift_ms != 0) judge_device_time_again(headers_, time);
  note_doubts(marking.dating);
  if (earliest_.value() < 0) earliest_ = time;
  latest_ = time;
  if (index < marking.late_before && !has(uplink::header_late)) headers_.push_back({uplink::header_late, Bytes{}});
  if (marking.stamp.value() >= 0) {
    taken_.clear();
    fmt::format_to(std::back_inserter(taken_), "{}", time.value());
    if (!has(uplink::header_taken)) headers_.push_back({uplink::header_taken, as_bytes(taken_)});
    time = marking.stamp;
  }
  if (index == row.first) headers_.insert(headers_.begin(), {uplink::header_origin, Bytes(origin_)});
  builder_.append(time.value(), key, value, headers_);
}

Buffer Sealer::finish(const BatchRow& row) {
  record::BatchBuilder::Finish how;
  constexpr std::size_t lone_bytes_max = 512;
  const bool is_lone = builder_.count() == 1 && builder_.plain_bytes() <= lone_bytes_max;
  how.codec = is_lone && lone_ == LoneEvents::plain ? record::Codec::none : codec_;
  how.level = level_for(codec_, builder_.plain_bytes(), latest_.value() - earliest_.value());
  how.producer_id = row.producer;
  how.producer_epoch = uplink::event_epoch;
  how.base_sequence = Sequence{row.sequence < 0 ? 0 : static_cast<std::int32_t>(row.sequence & 0x7fffffff)};
  Buffer batch = builder_.finish(how, compressor_);
  constexpr std::size_t reused_bytes_max = 1 << 20;
  if (builder_.plain_bytes() > reused_bytes_max) builder_ = record::BatchBuilder();
  return batch;
}

Result<Buffer> Sealer::seal(const BatchRow& row, std::span<const RunPart> parts, const Marking& marking) {
  begin(row);
  EventIndex next = row.first;
  EventView event;
  for (const RunPart& part : parts) {
    RunReader reader(part.events, part.base_time);
    for (EventIndex index = part.first; index <= row.last && reader.next(event); index = index + 1) {
      if (index < row.first) continue;
      if (index != next) return Error{Code::corrupt, fmt::format("seal: event {} is missing", next.value())};
      headers_.clear();
      for (const auto& header : event.headers) headers_.push_back({header.name, as_bytes(header.value)});
      add(row, index, event.timestamp, as_bytes(event.key), as_bytes(event.value), marking);
      next = next + 1;
    }
    if (!reader.ok()) return Error{Code::corrupt, fmt::format("seal: malformed run at event {}", part.first.value())};
  }
  if (next != row.last + 1) return Error{Code::corrupt, fmt::format("seal: event {} is missing", next.value())};
  return finish(row);
}

template <class Use>
Result<Buffer> Sealer::rebuild(const BatchRow& row, Bytes batch, EventIndex first, EventIndex from, const Use& use) {
  const auto header = record::parse_header(batch);
  if (!header) return Error{Code::corrupt, "reseal: no batch"};
  auto reader = record::open_records(batch, *header, scratch_, plain_bytes_max);
  if (!reader) return std::move(reader).error();
  begin(row);
  record::RecordView view;
  while (reader->next(view)) {
    const EventIndex index = first + view.offset_delta;
    if (index < from || index >= from + row.count()) continue;
    headers_.clear();
    record::HeaderReader headers(view);
    for (record::HeaderView h; headers.next(h);)
      if (!is(h, uplink::header_origin)) headers_.push_back(h);
    use(index, WallMillis{header->base_timestamp + view.timestamp_delta}, view);
  }
  if (!reader->ok() || builder_.count() != row.count()) return Error{Code::corrupt, "reseal: records are missing"};
  return finish(row);
}

Result<Buffer> Sealer::reseal(const BatchRow& row, Bytes batch, EventIndex first, const Marking& marking) {
  return rebuild(row, batch, first, row.first, [&](EventIndex index, WallMillis time, const record::RecordView& view) {
    add(row, index, time, view.key, view.value, marking);
  });
}

// A dead letter stays as it is. Inside another one, it would no longer say whose readers may see it.
Result<Buffer> Sealer::copy_as_letters(const CopyAsLetters& op, Bytes batch, std::string_view agent) {
  const auto copy = [&](EventIndex index, WallMillis time, const record::RecordView& view) {
    const Bytes value = view.value.value_or(Bytes{});
    const std::string letter = op.topic == uplink::dead_letter_topic ? std::string(as_text(value))
                                                                     : unresolved_letter(agent, op, index, value);
    add(op.row, op.row.first + (index - op.first), time, view.key, as_bytes(letter), {.stamp = op.row.newest});
  };
  return rebuild(op.row, batch, op.from.first, op.first, copy);
}

Result<RunSplit> split_run(const RunPart& run, EventIndex index) {
  RunReader reader(run.events, run.base_time);
  EventView event;
  for (EventIndex at = run.first; at < index; at = at + 1)
    if (!reader.next(event)) return Error{Code::corrupt, "split: the run is shorter than its row says"};
  const Bytes rest = reader.rest();
  return RunSplit{{run.events.first(run.events.size() - rest.size()), run.first, run.base_time},
                  {rest, index, reader.timestamp()}};
}

}  // namespace edgelog::agent
