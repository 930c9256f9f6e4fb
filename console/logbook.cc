// The logbook of a building or of one door. Each answer holds all that has been found so far, and `next` continues it.
#include <fmt/format.h>

#include "common/sasl/scram.h"
#include "common/text/strings.h"
#include "console/missing.h"
#include "console/routes.h"
#include "ops/adapters/zones.h"
#include "ops/devices/logbook_answers.h"
#include "ops/kafka/coverage.h"
#include "ops/kafka/readings.h"
#include "ops/model/format.h"
#include "ops/model/silences.h"

namespace edgelog::ops::console {
namespace {

using LogbookSubject = LogbookReading::Subject;

// The site's zone comes first, then the browser's.
MinuteOfDay clock_of_site(const Visit& visit, const Building& site) {
  for (const std::string& zone :
       {site.labels ? zone_of(*site.labels) : "", std::string(visit.request.parameter("zone"))})
    if (MinuteOfDay known = minutes_in_zone(zone)) return known;
  return minutes_in_zone("UTC");
}

Result<LogbookQuestion> logbook_question(const Visit& visit, const Building& site) {
  const http::Request& request = visit.request;
  LogbookQuestion question{.text = SearchText(request.parameter("text")), .minute_of_day = clock_of_site(visit, site)};
  const auto& names = LogbookQuestion::names;
  const std::string_view show = request.parameter("show"), hours = request.parameter("night");
  const auto* const named = std::ranges::find(names, show.empty() ? names[0] : show);
  if (named == names.end())
    return Error{Code::invalid, fmt::format("show: expected one of {}, got \"{}\"", fmt::join(names, ", "), show)};
  question.show = static_cast<LogbookQuestion::Show>(named - names.begin());
  const auto night = hours.empty() ? Hours{} : Hours::parse(hours);
  if (!night)
    return Error{Code::invalid,
                 fmt::format("night: expected two different times, such as 22:00-06:00, got \"{}\"", hours)};
  question.night = *night;
  TRY(read_parameter(request, "open_ms", question.open_ms, INT64_MAX));
  return question;
}

Result<LogbookSubject> logbook_subject(const Visit& visit) {
  LogbookSubject subject{visit.name, std::string(visit.request.parameter("key"))};
  TRY(read_parameter(visit.request, "from_ms", subject.from_ms, INT64_MAX));
  TRY(read_parameter(visit.request, "to_ms", subject.to_ms, INT64_MAX));
  if (subject.to_ms <= subject.from_ms) return Error{Code::invalid, "The period must end after it begins."};
  for (const Building& other : visit.snapshot.buildings)
    if (other.name != subject.site && is_key_of(subject.site, other.name)) subject.inner_sites.push_back(other.name);
  return subject;
}

// A cursor finds its reading only for the same visitor, with the same rights, about the same subject.
std::string paused_name(const Visit& visit, const LogbookSubject& subject, const std::string& cursor) {
  std::vector<std::string> parts{cursor, visit.visitor.name, subject.site, subject.door,
                                 fmt::format("{} {} {}", subject.from_ms, subject.to_ms, visit.is_viewer())};
  if (visit.is_viewer()) {
    for (const Topic& topic : visit.snapshot.topics) parts.push_back(topic.name);
    for (const auto& sender : visit.view()->senders)
      if (visit.view()->has(subject.site, sender.first)) parts.push_back(fmt::format("/{}", sender.first));
  }
  return document([&](Document& out) { out.put_texts("", parts); });
}

Result<std::unique_ptr<LogbookReading>> begin_reading(Visit& visit, Cluster& cluster, const LogbookSubject& subject) {
  const DeviceQuery query{{}, subject.site, Registry::site_devices_max, subject.door, visit.view()};
  auto devices = TAKE(visit.console.devices.page(visit.snapshot.sites, query, 0));
  if (!devices.problem.empty()) return Error{Code::timeout, devices.problem};
  TRY(fetch_readings(cluster, devices.rows, io::boottime_now() + seconds(20)));
  auto reading = std::make_unique<LogbookReading>(subject);
  TRY(reading->plan(cluster, devices.rows, visit.is_viewer() ? visit.snapshot.topics : cluster.topics()));
  return reading;
}

Status read_logbook_step(Visit& visit, const LogbookSubject& subject, std::unique_ptr<LogbookReading>& reading) {
  return visit.with_cluster("", [&](Cluster& cluster) -> Status {
    if (!reading) {
      auto begun = TAKE(begin_reading(visit, cluster, subject));
      reading = std::move(begun);
    }
    return reading->read_until(cluster, io::boottime_now() + milliseconds(400));
  });
}

std::int64_t logbook_kept_from(const Visit& visit, const LogbookReading& reading) {
  std::int64_t kept_from_ms = unknown;
  for (const std::string& name : reading.topics()) {
    const Topic* const topic = find_named(visit.snapshot.topics, name);
    if (topic == nullptr || topic->retention_ms < 0) continue;
    std::int64_t from_ms = io::wall_now().value() - topic->retention_ms;
    if (reading.in_lake_since().contains(name)) from_ms = std::min(from_ms, reading.in_lake_since().at(name));
    kept_from_ms = std::max(kept_from_ms, from_ms);
  }
  return kept_from_ms;
}

// An empty logbook must not pass for a quiet building, so each answer says what it could not see.
void put_logbook_reach(Document& out, const Visit& visit, const LogbookReading& reading) {
  out.put("kept_from_ms", logbook_kept_from(visit, reading));
  put_missing_period(out, visit, reading.missing());
  out.put("lacks_rights", reading.lacks_rights());
  out.put_texts("topics", {reading.topics().begin(), reading.topics().end()});
}

void note_logbook_read(Visit& visit, const LogbookSubject& subject, const LogbookQuestion& question) {
  visit.entry.site = subject.site;
  visit.entry.from_ms = subject.from_ms > 0 ? subject.from_ms : unknown;
  visit.entry.to_ms = subject.to_ms == INT64_MAX ? unknown : subject.to_ms;
  visit.entry.fields = "all";
  visit.entry.detail = fmt::format(", showing {}", LogbookQuestion::names[static_cast<std::size_t>(question.show)]);
}

struct LogbookFindings {
  const LogbookSubject& subject;
  const Logbook::Timeline& timeline;
  const LogbookAnswer& answer;
  const LogbookReading& reading;
  const LogbookQuestion& question;
};

// What a site missed by day is not missing from its nights.
bool concerns(const LogbookQuestion& question, TimeSpan span) {
  constexpr std::int64_t minute_ms = 60'000, day_ms = 86'400'000;
  if (question.show != LogbookQuestion::Show::night || span.to_ms - span.from_ms >= day_ms) return true;
  for (std::int64_t minute = span.from_ms / minute_ms; minute <= span.to_ms / minute_ms; ++minute)
    if (question.night.contains(question.minute_of_day(minute * minute_ms))) return true;
  return false;
}

Result<std::vector<LogbookCaveat>> find_caveats(Visit& visit, const LogbookFindings& found) {
  constexpr std::int64_t hour_ms = 3'600'000;
  const TimeSpan asked{found.subject.from_ms, std::min(found.subject.to_ms, visit.snapshot.at_ms)};
  std::vector<LogbookCaveat> caveats;
  const Status read = visit.with_fleet_topics([&](Cluster& cluster) -> Status {
    if (asked.from_ms >= asked.to_ms) return Ok{};
    const auto coverage = TAKE(read_coverage(cluster, *find_named(visit.snapshot.buildings, visit.name), asked));
    Coverage all = with_silences(coverage, visit.snapshot.notices);
    std::erase_if(all.periods, [&](const CoveredPeriod& period) { return !concerns(found.question, period.span); });
    caveats = caveats_of(all);
    return Ok{};
  });
  if (is_busy(read)) return read.error();
  if (!read) caveats.push_back({unknown, "It is not known whether the site lost events: " + read.error().what});
  if (const auto missing = as_one(found.reading.missing()))
    caveats.push_back({unknown, missing_period_text(visit, *missing)});
  if (found.reading.lacks_rights()) caveats.push_back({unknown, "This login may not read the events of every door"});
  if (const std::int64_t kept_ms = logbook_kept_from(visit, found.reading); kept_ms - hour_ms > asked.from_ms)
    caveats.push_back({kept_ms, "Events that arrived before this time may have been deleted"});
  return caveats;
}

Status answer_logbook(Document& out, Visit& visit, const std::function<Status(const LogbookFindings&)>& write) {
  const Building* const site = find_named(visit.snapshot.buildings, visit.name);
  if (!site) return Error{Code::not_found, fmt::format("\"{}\" is not among the sites.", visit.name)};
  const auto question = TAKE(logbook_question(visit, *site));
  const auto subject = TAKE(logbook_subject(visit));
  const std::string_view given = visit.request.parameter("cursor");
  const std::string cursor = given.empty() ? text::hex(sasl::random_bytes(12)) : std::string(given);
  const std::string name = paused_name(visit, subject, cursor);
  auto reading = visit.console.logbooks.take(name);
  if (Status read = read_logbook_step(visit, subject, reading); !read) {
    if (reading && !given.empty() && read.error().code != Code::invalid)
      TRY(visit.console.logbooks.keep(name, std::move(reading)));
    return read;
  }
  note_logbook_read(visit, subject, question);
  visit.topics_read = reading->topics();
  const Logbook::Timeline timeline = reading->book().timeline(io::wall_now().value());
  const LogbookAnswer answer = answer_from(timeline, question);
  TRY(write({subject, timeline, answer, *reading, question}));
  put_logbook_reach(out, visit, *reading);
  out.put("matching", std::ssize(answer.rows));
  out.put("next", reading->finished() ? "" : cursor);
  return reading->finished() ? Ok{} : visit.console.logbooks.keep(name, std::move(reading));
}

void put_door_bar(Document& out, const LogbookFindings& found) {
  if (found.subject.door.empty() || !found.timeline.first_state_ms) return;
  const std::int64_t from_ms = found.subject.from_ms > 0 ? found.subject.from_ms : *found.timeline.first_state_ms;
  const std::int64_t to_ms = std::min(found.subject.to_ms, io::wall_now().value());
  if (from_ms >= to_ms) return;
  out.put_object("bar", [&] {
    out.put("from_ms", from_ms);
    out.put("to_ms", to_ms);
    out.put("openings", std::ssize(found.timeline.openings));
    out.put_rows("spans", bar_of(found.timeline, from_ms, to_ms), [&](const BarSpan& span) {
      out.put("from_ms", span.from_ms);
      out.put("to_ms", span.to_ms);
      out.put("open_ms", span.open_ms.value_or(unknown));
    });
  });
}

}  // namespace

Status write_logbook(Document& out, Visit& visit) {
  std::int64_t skip = 0, limit = 100;
  TRY(read_parameter(visit.request, "skip", skip, INT32_MAX));
  TRY(read_parameter(visit.request, "limit", limit, 500));
  return answer_logbook(out, visit, [&](const LogbookFindings& found) -> Status {
    const std::vector<LogbookRow>& rows = found.answer.rows;
    const auto at = [&rows](std::int64_t index) {
      return rows.begin() + std::min<std::int64_t>(index, std::ssize(rows));
    };
    out.put_rows("rows", std::span(at(skip), at(skip + limit)));
    out.put_object("counts", [&] {
      for (std::size_t i = 0; i < found.answer.counts.size(); ++i)
        out.put(LogbookQuestion::names[i], found.answer.counts[i]);
    });
    put_door_bar(out, found);
    return Ok{};
  });
}

Status write_logbook_csv(Document& out, Visit& visit) {
  return answer_logbook(out, visit, [&](const LogbookFindings& found) -> Status {
    constexpr std::int64_t rows_max = 250'000;
    if (std::ssize(found.answer.rows) > rows_max)
      return Error{Code::invalid,
                   fmt::format("A download holds at most {} lines. Choose fewer days.", count_text(rows_max))};
    if (!found.reading.finished()) return Ok{};
    const auto caveats = TAKE(find_caveats(visit, found));
    csv::Writer sheet(separator_of(visit.request));
    write_logbook_sheet(sheet, found.answer.rows, caveats, time_writer(visit.request));
    out.put("csv", csv::byte_order_mark + sheet.take());
    return Ok{};
  });
}

}  // namespace edgelog::ops::console
