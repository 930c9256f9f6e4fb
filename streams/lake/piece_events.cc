#include "streams/lake/piece_events.h"

#include <algorithm>

#include "lake/scan/record_maker.h"
#include "streams/query/calendars.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t text_block_bytes = 64 << 10;

const Source& first_source_of(const Query& query, const std::string& topic) {
  return *std::ranges::find(query.sources, topic, &Source::topic);
}

bool reads_field(const Query& query, const std::string& topic, const std::string& name) {
  return std::ranges::any_of(query.sources, [&](const Source& source) {
    return source.topic == topic &&
           (source.time.name == name || std::ranges::count(source.declared, name, &Field::name) > 0);
  });
}

// A block never grows beyond its capacity, so the views stay valid.
std::string_view keep_text(std::deque<std::string>& blocks, std::string_view text) {
  if (blocks.empty() || blocks.back().capacity() - blocks.back().size() < text.size())
    blocks.emplace_back().reserve(std::max(text.size(), text_block_bytes));
  std::string& block = blocks.back().append(text);
  return std::string_view(block).substr(block.size() - text.size());
}

}  // namespace

bool goes_by_event_time(const Query& query, const std::string& topic) {
  return first_source_of(query, topic).time.name.empty() &&
         (query.time_source == TimeSource::event || query.time_source == TimeSource::device);
}

// An import counts at its event time in any query. No other event happens long after it has arrived.
PieceReader::PieceReader(const Query& query, const std::string& topic, std::shared_ptr<const ops::History> history,
                         Range times)
    : query_(query), history_(std::move(history)), source_(first_source_of(query, topic).first_of_topic) {
  selections_.push_back({.from_ms = times.from, .to_ms = times.to});
  if (!query.sources[source_].time.name.empty())
    selections_.emplace_back();
  else if (!goes_by_event_time(query, topic))
    selections_.push_back({.from_ms = times.from, .to_ms = times.to, .clock = lake::Selection::Clock::arrival_time});
  const lake::Columns& columns = archive().columns();
  const lake::RecordMaker maker(columns);
  // A result's key, window and retraction are in fields too.
  const auto is_read = [&](const std::string& field) {
    return field.empty() || archive().has_results() || reads_field(query, topic, field);
  };
  for (const std::size_t column : maker.needed())
    if (column < columns.size() && is_read(columns[column].field)) columns_.push_back(column);
}

bool PieceReader::may_need(const lake::DataFile& file) const {
  const lake::Selection& widest = selections_.back();
  if (widest.clock == lake::Selection::Clock::event_time) return widest.may_be_in(file);
  return !file.month || file.times.first / 1'000 < widest.to_ms + day_ms;
}

bool PieceReader::may_need(const lake::Rows& rows, std::size_t row) const {
  return std::ranges::any_of(selections_, [&](const lake::Selection& selection) {
    return selection.has_time(rows.cell(selection.time_column(), row).value_or(-1'000) / 1'000);
  });
}

Result<std::vector<lake::Piece>> PieceReader::pieces(const lake::DataFile& file) const {
  auto all = archive().pieces(file);
  TRY(all);
  std::erase_if(*all, [&](const lake::Piece& piece) {
    return std::ranges::none_of(selections_, [&](const lake::Selection& each) { return each.may_be_in(*piece.group); });
  });
  return all;
}

std::unique_ptr<PieceEvents> PieceReader::events_of(const lake::Rows& rows, std::size_t from, std::size_t to) const {
  auto made = std::make_unique<PieceEvents>();
  made->events.reserve(to - from);
  lake::RecordMaker maker(archive().columns(), archive().has_results());
  for (std::size_t row = from; row < to; ++row) {
    if (!may_need(rows, row)) continue;
    const lake::Event record = maker.make(rows, row);
    Event& event =
        made->events.emplace_back(Event{source_, record.partition, record.offset, record.at_ms, record.at_ms});
    event.key = keep_text(made->texts, record.key.value_or(""));
    if (record.value) event.value = keep_text(made->texts, *record.value);
    EventHeaders headers;
    for (const lake::EventHeader& header : record.headers) headers.note(header.name, header.value.value_or(""));
    headers.import = keep_text(made->texts, headers.import);
    event.use_headers(query_, headers);
  }
  return made;
}

}  // namespace edgelog::streams
