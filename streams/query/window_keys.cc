#include <fmt/format.h>

#include <algorithm>

#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "streams/query/calendars.h"
#include "streams/query/keys.h"
#include "streams/query/site_clocks.h"
#include "streams/query/tokens.h"

namespace edgelog::streams {
namespace {

constexpr Millis panes_per_window_max = 1'440;
constexpr Millis usual_month_ms = 30 * day_ms;

Length read_length(const config::Table& table, std::string_view key, Length fallback) {
  if (!table.has(key)) return fallback;
  const auto value = table.scalar(key);
  const auto* const written = value ? std::get_if<std::string>(&*value) : nullptr;
  const std::string_view text = written == nullptr ? std::string_view() : *written;
  const auto count_of = [&](std::string_view unit) -> std::int64_t {
    if (!text.ends_with(unit)) return 0;
    const std::int64_t count = text::to_number<std::int64_t>(text.substr(0, text.size() - unit.size())).value_or(0);
    return count <= 1'200 ? count : 0;
  };
  if (count_of("w") > 0) return {count_of("w") * week_ms, Length::Unit::weeks};
  if (count_of("mo") > 0) return {count_of("mo") * usual_month_ms, Length::Unit::months};
  if (written == nullptr) return {to_millis(table.duration(key, milliseconds(fallback.millis)))};
  if (const auto duration = config::parse_duration(text)) return {to_millis(*duration)};
  table.refuse(key, R"(a duration such as "10s", "5m" or "1d", or weeks or months such as "1w" or "3mo")");
  return fallback;
}

Windows windows_of_length(Length size, Length every, const std::optional<Zone>& zone) {
  Windows windows{size.millis, every.millis};
  if (every.unit == Length::Unit::months)
    windows.calendar = month_calendar(zone.value_or(Zone()), every.millis / usual_month_ms);
  else if (every.unit == Length::Unit::weeks)
    windows.calendar = week_calendar(zone.value_or(Zone()), every.millis);
  else if (zone)
    windows.calendar = clock_calendar(*zone, every.millis);
  return windows;
}

// It errs towards yes. Without `strict`, only a SELECT that names event_time or arrival_time has a zone.
bool may_read_local_time(const Query& query) {
  if (!query.strict && !query.names_times) return false;
  const auto depends_on_zone = [&](const Token& token, const Token& next) {
    if (!token.is("'"))
      return token.is_any({"current_date", "current_time"}) ||
             (token.is_any({"date", "time", "datetime", "strftime"}) && next.is("("));
    const std::string_view literal = std::string_view(query.sql).substr(token.at + 1, token.end - token.at - 2);
    const auto time = query.names_times ? text::parse_iso8601(literal) : std::nullopt;
    return literal.starts_with("start of ") || (time && !time->offset_minutes);
  };
  const std::vector<Token> tokens = tokens_of(query.sql);
  return std::ranges::adjacent_find(tokens, depends_on_zone) != tokens.end();
}

void read_zone(const config::Table& root, Query& query) {
  query.reads_local_time = may_read_local_time(query);
  if (!root.has("zone")) return;
  query.zone_name = root.text("zone", "");
  query.zone = Zone::named(query.zone_name);
  if (!query.zone) root.refuse("zone", R"(a time zone such as "Europe/Amsterdam", from the package tzdata)");
}

std::string length_text(Length length) {
  if (length.unit == Length::Unit::months) return fmt::format("{}mo", length.millis / usual_month_ms);
  if (length.unit == Length::Unit::weeks) return fmt::format("{}w", length.millis / week_ms);
  return config::write_duration(milliseconds(length.millis));
}

void lay_out_windows(Query& query) {
  query.windows = windows_of_length(query.size, query.every, query.zone);
  query.grid = length_text(query.size);
  if (length_text(query.every) != query.grid) query.grid += " every " + length_text(query.every);
  if (query.zone && query.zone_name != "UTC") query.grid += " in " + query.zone_name;
  if (query.session) query.session.cut = windows_of_length(query.session.length, query.session.length, query.zone);
}

void read_lengths(const config::Table& root, Query& query) {
  const Length size = read_length(root, "window", {1'000}), every = read_length(root, "every", size);
  if (size.millis < 100)
    root.refuse("window", "at least 100ms");
  else if ((size.unit == Length::Unit::months) != (every.unit == Length::Unit::months))
    root.refuse("every", R"(months for both window and every, or for neither; window = "30d" can start every "1d")");
  else if (every.millis < 100 || size.millis % every.millis != 0 || size.millis / every.millis > panes_per_window_max)
    root.refuse("every", fmt::format("at least 100ms, and a duration that divides the window into 1 to {} equal parts",
                                     panes_per_window_max));
  query.size = size;
  query.every = every;
  lay_out_windows(query);
}

void read_session(const config::Table& root, Query& query) {
  const config::Table table = root.table("session");
  const Length cut = read_length(table, "cut", {day_ms});
  query.session = {to_millis(table.duration("gap", Duration{})), cut, windows_of_length(cut, cut, query.zone)};
  if (query.session.gap <= 0) root.refuse("session", R"(the pause that ends a session: session = { gap = "15m" })");
  if (cut.millis <= query.session.gap) table.refuse("cut", R"(more than the gap; the default is "1d")");
  if (query.windows.every != query.windows.size)
    root.refuse("every", "none with sessions, which are reported once: in the window of their last record");
  if (!root.has("from")) root.refuse("session", "a topic in `from`, whose records form the sessions");
  for (Source& source : query.sources) {
    if (source.around) continue;
    source.by = read_by(table, source);
    for (const char* column : {"session_start_ms", "session_end_ms"})
      add_computed_column(root, "session", source, column);
  }
}

void read_early(const config::Table& root, Query& query) {
  query.early = to_millis(root.duration("early", seconds(1)));
  if (query.early < 100) root.refuse("early", "at least 100ms");
  if (query.after > 0)
    root.refuse("early", "none with `after` or sessions: what has not arrived yet would look like a silence");
}

}  // namespace

bool Query::has_days() const { return windows && windows.every % day_ms == 0; }

bool Query::has_several_zones() const { return sites && sites->all().size() > 1; }

const Windows& Query::local_windows() const { return sites ? sites->current().windows : windows; }

std::string Query::clock_zone() const {
  if (sites) return std::string(zone_of_each_site) + sites->usual();
  if (!reads_local_time) return std::string(no_zone);
  return zone ? zone_name : "UTC";
}

bool Query::set_zone(const std::string& known_name) {
  zone = Zone::named(known_name);
  zone_name = known_name;
  if (has_days()) lay_out_windows(*this);
  return zone.has_value();
}

Status Query::take_zone(const std::string& site_zone) {
  if (site_zone.empty() || site_zone == "UTC" || set_zone(site_zone)) return Ok{};
  return Error{Code::invalid,
               fmt::format("{}: this machine does not know the time zone {}; install tzdata", path, site_zone)};
}

Millis read_span(const config::Table& table, std::string_view key, Millis fallback) {
  const Length length = read_length(table, key, {fallback});
  return length.unit == Length::Unit::months ? length.millis / usual_month_ms * 31 * day_ms : length.millis;
}

void read_windows(const config::Table& root, Query& query) {
  read_zone(root, query);
  if (!root.has("window")) {
    for (const char* key : {"every", "wait", "late", "empty", "around", "session", "early"})
      if (root.has(key)) root.refuse(key, R"(a window too, such as window = "5m")");
    root.ignore("session");
    return;
  }
  read_lengths(root, query);
  if (root.has("session")) read_session(root, query);
  query.after = query.session.gap;
  for (const Source& source : query.sources) query.after = std::max(query.after, source.after);
  if (root.has("early")) read_early(root, query);
  query.wait = to_millis(root.duration("wait", seconds(10)));
  query.late = read_span(root, "late", hour_ms);
  query.empty = root.boolean("empty", false);
  if (query.empty && query.split)
    root.refuse("split", "false with empty = true: a task would miss the other partitions' records");
}

}  // namespace edgelog::streams
