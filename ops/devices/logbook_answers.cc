#include "ops/devices/logbook_answers.h"

#include <fmt/core.h>

#include "ops/model/format.h"
#include "ops/model/log.h"

namespace edgelog::ops {
namespace {

using OpeningEnd = Logbook::Opening::End;

std::string_view door_title(const Logbook::Door& door) {
  if (!door.given_name.empty()) return door.given_name;
  if (!door.own_name.empty()) return door.own_name;
  return std::string_view(door.key).substr(door.key.find('/') + 1);
}

std::int64_t length_ms(const Logbook::Opening& opening) { return opening.to_ms - opening.began.at_ms; }

std::string opening_sentence(const Logbook::Opening& opening) {
  const std::string length = duration_text(length_ms(opening));
  if (opening.end == OpeningEnd::closed) return "The door stood open for " + length;
  if (opening.end == OpeningEnd::pending)
    return fmt::format("The door has been open for {}, by its last report", length);
  return fmt::format("The door stood open for at least {}, and its closing was not reported", length);
}

// A line and an opening in the same terms.
struct ToldRow {
  const Logbook::Door& door;
  Happened time;
  Logbook::Wording wording;
  std::int64_t open_ms = unknown, closed_ms = unknown;
};

ToldRow tell_row(const LogbookRow& row) {
  if (row.line) return {*row.line->door, row.line->time, *row.line->wording};
  const Logbook::Opening& opening = *row.opening;
  return {*opening.door,
          opening.began,
          {opening_sentence(opening), opening.end == OpeningEnd::pending ? "still_open" : "stood_open"},
          length_ms(opening),
          opening.end == OpeningEnd::closed ? opening.to_ms : unknown};
}

// Searches each door and each wording only once.
class LogbookSearch {
 public:
  explicit LogbookSearch(const SearchText& wanted) : wanted_(wanted) {}

  bool finds(const Logbook::Door& door) {
    return finds(&door, {door_title(door), door.room, std::string_view(door.key).substr(door.key.find('/') + 1)});
  }
  bool finds(const Logbook::Wording& words) {
    return finds(&words, {words.sentence, words.event, words.result, words.person, words.person_name, words.card});
  }

 private:
  bool finds(const void* owner, std::initializer_list<std::string_view> texts) {
    const auto [known, fresh] = found_.try_emplace(owner);
    if (fresh) known->second = std::ranges::any_of(texts, [this](std::string_view one) { return wanted_.is_in(one); });
    return known->second;
  }

  const SearchText& wanted_;
  std::map<const void*, bool> found_;
};

}  // namespace

LogbookAnswer answer_from(const Logbook::Timeline& timeline, const LogbookQuestion& question) {
  using Kind = DoorEvent::Kind;
  using Show = LogbookQuestion::Show;
  LogbookAnswer answer;
  const auto add = [&](Show show, const LogbookRow& row) {
    ++answer.counts[static_cast<std::size_t>(show)];
    if (show == question.show) answer.rows.push_back(row);
  };
  LogbookSearch search(question.text);
  for (const Logbook::Line& line : timeline.lines) {
    if (!search.finds(*line.door) && !search.finds(*line.wording)) continue;
    add(Show::all, {&line});
    if (line.kind == Kind::badge) add(Show::entries, {&line});
    if (line.wording->result == "denied") add(Show::refused, {&line});
    if (line.kind == Kind::forced) add(Show::forced, {&line});
    if (question.night.contains(question.minute_of_day(line.time.at_ms))) add(Show::night, {&line});
  }
  for (const Logbook::Opening& opening : timeline.openings)
    if ((opening.held || length_ms(opening) >= question.open_ms) && search.finds(*opening.door))
      add(Show::open, {nullptr, &opening});
  std::ranges::reverse(answer.rows);
  return answer;
}

void describe(Document& out, const LogbookRow& row) {
  const ToldRow told = tell_row(row);
  out.put("event_ms", told.time.at_ms);
  out.put("arrival_ms", told.time.arrival_ms);
  out.put("time_uncertain", told.time.uncertain);
  out.put("key", told.door.key);
  out.put("door", door_title(told.door));
  out.put("room", told.door.room);
  out.put("sentence", told.wording.sentence);
  out.put("event", told.wording.event);
  out.put("result", told.wording.result);
  out.put("person", told.wording.person);
  out.put("person_name", told.wording.person_name);
  out.put("card", told.wording.card);
  out.put("open_ms", told.open_ms);
  out.put("closed_ms", told.closed_ms);
}

void write_logbook_sheet(csv::Writer& out, std::span<const LogbookRow> rows, std::span<const LogbookCaveat> caveats,
                         const std::function<std::string(std::int64_t ms)>& time_text) {
  constexpr const char* columns[] = {
      "event_time", "door",   "room",      "sentence",     "event",       "result",       "person_name",    "person",
      "card",       "method", "direction", "open_seconds", "closed_time", "arrival_time", "time_uncertain", "key"};
  for (const char* name : columns) out.text(name);
  out.end_row();
  for (auto row = rows.rbegin(); row != rows.rend(); ++row) {
    const ToldRow told = tell_row(*row);
    const Logbook::Wording& words = told.wording;
    out.text(time_text(told.time.at_ms)).text(door_title(told.door)).text(told.door.room);
    out.text(words.sentence).text(words.event).text(words.result);
    out.text(words.person_name).text(words.person).text(words.card).text(words.method).text(words.direction);
    out.number(told.open_ms < 0 ? "" : std::to_string(told.open_ms / 1000));
    out.text(told.closed_ms < 0 ? "" : time_text(told.closed_ms));
    out.text(time_text(told.time.arrival_ms)).text(told.time.uncertain ? "true" : "").text(told.door.key).end_row();
  }
  for (const LogbookCaveat& caveat : caveats) {
    const std::array<std::string, std::size(columns)> cells{caveat.from_ms > 0 ? time_text(caveat.from_ms) : "", "", "",
                                                            "Lines may be missing. " + caveat.sentence, "incomplete"};
    for (const std::string& cell : cells) out.text(cell);
    out.end_row();
  }
}

std::vector<BarSpan> bar_of(const Logbook::Timeline& timeline, std::int64_t from_ms, std::int64_t to_ms) {
  const std::int64_t grain_ms = (to_ms - from_ms) / 1000;
  std::vector<BarSpan> spans;
  const auto add = [&](std::int64_t begin_ms, std::int64_t end_ms, bool open) {
    BarSpan span{std::max(begin_ms, from_ms), std::min(end_ms, to_ms), {}};
    if (span.to_ms - span.from_ms < (open ? 0 : grain_ms + 1)) return;
    if (open) span.open_ms = span.to_ms - span.from_ms;
    if (!open || spans.empty() || !spans.back().open_ms || span.to_ms - spans.back().from_ms > grain_ms)
      return spans.push_back(span);
    spans.back().to_ms = span.to_ms;
    *spans.back().open_ms += *span.open_ms;
  };
  add(from_ms, timeline.first_state_ms.value_or(to_ms), false);
  const std::vector<Logbook::Opening>& all = timeline.openings;
  for (std::size_t i = 0; i < all.size(); ++i) {
    add(all[i].began.at_ms, all[i].to_ms, true);
    if (all[i].end == OpeningEnd::unreported)
      add(all[i].to_ms, i + 1 < all.size() ? all[i + 1].began.at_ms : to_ms, false);
  }
  return spans;
}

}  // namespace edgelog::ops
