#pragma once
// The questions that people ask of a logbook, and their answers as JSON and CSV.
#include <array>

#include "common/csv/writer.h"
#include "ops/devices/hours.h"
#include "ops/devices/logbook.h"
#include "ops/devices/logbook_caveats.h"
#include "ops/model/document.h"

namespace edgelog::ops {

struct LogbookQuestion {
  enum class Show : std::uint8_t { all, entries, refused, open, forced, night };
  static constexpr std::array<std::string_view, 6> names{"all", "entries", "refused", "open", "forced", "night"};

  Show show = Show::all;
  SearchText text = {};            // a part of the sentence, the person, the card or the door
  std::int64_t open_ms = 120'000;  // A door stood open if that lasted this long, or if its controller complained.
  Hours night = {};
  MinuteOfDay minute_of_day = {};
};

// It has either a line or an opening, and points into a timeline.
struct LogbookRow {
  const Logbook::Line* line = nullptr;
  const Logbook::Opening* opening = nullptr;
};

struct LogbookAnswer {
  std::vector<LogbookRow> rows;                                      // newest first
  std::array<std::int64_t, LogbookQuestion::names.size()> counts{};  // how many rows each question would have
};

LogbookAnswer answer_from(const Logbook::Timeline& timeline, const LogbookQuestion& question);

void describe(Document& out, const LogbookRow& row);
// Writes a header and the rows, oldest first. The caveats follow as rows with the event "incomplete".
void write_logbook_sheet(csv::Writer& out, std::span<const LogbookRow> rows, std::span<const LogbookCaveat> caveats,
                         const std::function<std::string(std::int64_t ms)>& time_text);

// A part of the bar of one door. The door was closed wherever there is none.
struct BarSpan {
  std::int64_t from_ms = 0, to_ms = 0;
  std::optional<std::int64_t> open_ms;  // for how much of the span it was open; nothing if that is unknown
};
// Openings too short to draw are joined, so there are at most a few thousand spans within [from_ms, to_ms).
std::vector<BarSpan> bar_of(const Logbook::Timeline& timeline, std::int64_t from_ms, std::int64_t to_ms);

}  // namespace edgelog::ops
