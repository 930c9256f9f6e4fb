// The parts of the API that read events. The console keeps nothing between two requests: a cursor holds one offset for
// each partition.
#include <set>

#include "common/sites/key_tags.h"
#include "common/text/event_columns.h"
#include "common/text/strings.h"
#include "console/cursors.h"
#include "console/missing.h"
#include "console/routes.h"
#include "console/site_names.h"
#include "lake/reader/chart_reading.h"
#include "ops/devices/whole_device.h"
#include "ops/kafka/letter_rights.h"
#include "ops/kafka/recent_events.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "ops/model/event_sheet.h"
#include "ops/model/happened.h"
#include "ops/model/series.h"

namespace edgelog::ops::console {
namespace {

constexpr Duration step_time = milliseconds(250);
constexpr std::int64_t step_offsets = 500'000;  // that a search receives
constexpr std::size_t series_keys_max = 48;

std::int64_t total_size(const std::vector<Range>& ranges) {
  std::int64_t sum = 0;
  for (const Range& range : ranges) sum += range.size();
  return sum;
}

// These figures count the events of all sites, so a viewer learns only whether anything remains.
Status put_progress(Document& out, Visit& visit, const Cursors& cursors, const LookBack& look_back, std::int64_t before,
                    const std::vector<Range>& remaining, RangeSide side) {
  const std::int64_t left = total_size(remaining);
  out.put("scanned", visit.is_viewer() ? 0 : before - left);
  out.put("remaining", visit.is_viewer() ? std::min<std::int64_t>(left, 1) : left);
  out.put("next", left > 0 ? cursors.of(remaining, side) : "");
  if (cursors.scope_changed()) {
    out.put("scope_changed", true);
    visit.caught_up.reset();
  }
  const auto overtaken = TAKE(cursors.overtaken_by());
  if (overtaken.empty() || (overtaken == "retention" && look_back.makes_up_for_retention())) return Ok{};
  out.put("overtaken", overtaken);
  visit.caught_up.reset();  // The caller must hear of it.
  return Ok{};
}

// Makes the filter's period one of event_time. Returns the timestamp at which the log may have its first event.
std::int64_t select_by_event_time(Search& search) {
  const std::int64_t from_ms = std::exchange(search.filter.from_ms, INT64_MIN);
  const std::int64_t to_ms = std::exchange(search.filter.to_ms, INT64_MAX);
  search.happened = {from_ms, to_ms};
  search.also = [from_ms, to_ms](const EventView& event) {
    const std::int64_t at_ms = when_happened(event).at_ms;
    return at_ms >= from_ms && at_ms < to_ms;
  };
  return from_ms > device_lead_ms_max ? from_ms - device_lead_ms_max : at_start;
}

// Without `by`, a script that reads forwards goes by timestamps, so that it misses no late upload.
Result<std::int64_t> select_by_time(const http::Request& request, Search& search, bool is_chart) {
  const std::string_view by = request.parameter("by");
  const bool looks_back =
      is_chart || !request.parameter("with_parts").empty() || request.parameter("order") == "newest";
  if (by.empty() ? looks_back : by == "event_time") return select_by_event_time(search);
  if (by.empty() || by == "timestamp") return std::max(search.filter.from_ms, at_start);
  return Error{Code::invalid, "by: expected timestamp or event_time"};
}

// The keys below a device's may be those of other devices.
void leave_out_other_devices(const Visit& visit, Search& search) {
  const std::string& key = search.filter.key;
  std::set<std::string, std::less<>> foreign;
  visit.console.devices.read([&](const Registry& all) {
    const auto site = all.sites().find(all.site_of(key));
    if (site == all.sites().end()) return;
    const std::string start = site->first + '/', below = key + '/';
    for_each_device(site->second, [&](const WholeDevice& device) {
      if (!(start + std::string(device.name)).starts_with(below)) return;
      for (const Device* own : device.keys) foreign.insert(start + own->name);
    });
  });
  search.also = [also = std::move(search.also), foreign = std::move(foreign)](const EventView& event) {
    return !foreign.contains(event.key()) && (!also || also(event));
  };
}

// The broker is asked only for a viewer's own sites. Otherwise the time and the steps of a search for a neighbour would
// tell that it exists, and how much it sends. False: the search names none of them.
bool keep_to_shown_sites(const Visit& visit, Search& search) {
  const Filter& filter = search.filter;
  std::vector<std::string> shown = visit.shown_sites();
  std::erase_if(shown, [&](const std::string& site) {
    const auto meets = [&](const std::string& path) {
      return sites::is_within(site, path) || sites::is_within(path, site);
    };
    if (!search.within.empty() && std::ranges::none_of(search.within, meets)) return true;
    return !sites::is_within(site, filter.key_start()) && (filter.whole_key || !filter.has_key(site));
  });
  search.within = std::move(shown);
  return !search.within.empty();
}

// As ranges_since(), for a follower that has caught up: its cursor lies behind whatever a time would leave out.
std::vector<Range> ranges_within(const TopicBounds& bounds, std::int64_t only) {
  std::vector<Range> ranges;
  for (std::size_t i = 0; i < bounds.starts.size(); ++i) {
    const PartitionIndex index{static_cast<std::int32_t>(i)};
    const std::int64_t end = bounds.end.offsets[i].offset;
    ranges.push_back({index, only < 0 || only == index.value() ? bounds.starts[i] : end, end});
  }
  return ranges;
}

// Reads the parameters that all three paths have.
Result<std::vector<Range>> select_events(Visit& visit, Cluster& cluster, Cursors& cursors, LookBack& look_back,
                                         Search& search, bool is_chart = false) {
  Filter& filter = search.filter;
  const http::Request& request = visit.request;
  if (visit.is_viewer() && !(request.parameter("partition").empty() && request.parameter("from_offset").empty()))
    return Error{Code::invalid, "Partitions and offsets concern all sites. Search by time instead."};
  // A cursor would pass the events of the sites that are missing.
  if (!visit.knows_sites() && (is_follower(request) || !request.parameter("after").empty()))
    return Error{Code::timeout, "The sites of this login cannot be read now."};
  filter.key = request.parameter("key");
  filter.whole_key = filter.whole_key || !request.parameter("whole_key").empty();
  filter.text = SearchText(request.parameter("text"));
  std::int64_t partition = unknown, offset = 0;
  TRY(read_parameter(request, "from_ms", filter.from_ms, INT64_MAX));
  TRY(read_parameter(request, "to_ms", filter.to_ms, INT64_MAX));
  TRY(read_parameter(request, "partition", partition, INT32_MAX));
  TRY(read_parameter(request, "from_offset", offset, INT64_MAX));
  if (!filter.key_path().empty()) visit.note_site(std::string(filter.key_path()));
  visit.entry.from_ms = std::max<std::int64_t>(filter.from_ms, unknown);
  visit.entry.to_ms = filter.to_ms == INT64_MAX ? unknown : filter.to_ms;
  visit.entry.fields = "all";
  look_back.fall_back_on({filter.from_ms, filter.to_ms});
  const auto since_ms = TAKE(select_by_time(request, search, is_chart));
  if (!request.parameter("one_device").empty()) leave_out_other_devices(visit, search);
  hide_unreadable_letters(search, cluster.options());
  auto ranges = visit.known_bounds ? ranges_within(*visit.known_bounds, partition)
                                   : ranges_since(cluster, visit.name, since_ms, partition);
  if (!ranges) return ranges;
  for (Range& range : *ranges) range.from = std::max(range.from, offset);
  TRY(cursors.begin(*ranges));
  look_back.widen(*ranges, partition, offset);
  TRY(cursors.apply("after", *ranges, &Range::from));
  // The cursor stays where it is, since a new site's first events may arrive before the console knows that site.
  if (visit.is_viewer() && !keep_to_shown_sites(visit, search)) {
    look_back.keep_to_log(*ranges);
    cursors.pass_lost_rows();
    for (Range& range : *ranges) range.to = range.from;
  }
  return ranges;
}

Result<std::vector<Event>> search_step(Scan& scan, std::int64_t limit) {
  constexpr std::size_t answer_bytes_max = 1 << 20;
  const Instant deadline = io::boottime_now() + step_time;
  std::vector<Event> found;
  for (std::size_t bytes = 0; !scan.finished() && std::ssize(found) < limit && bytes < answer_bytes_max;) {
    if (auto event = scan.take())
      bytes += found.emplace_back(std::move(*event)).held_bytes;
    else if (scan.under_way() && (io::boottime_now() > deadline || scan.received() > step_offsets))
      break;
    else
      TRY(scan.read());
  }
  while (!found.empty() && scan.has_twin_of(found.back())) found.push_back(*scan.take());
  return found;
}

bool is_newest_first(const http::Request& request) {
  if (request.parameter("order") == "newest") return true;
  return request.parameter("from_ms").empty() && request.parameter("from_offset").empty() && !is_follower(request);
}

// A viewer without a site has nothing to be woken by, and looks again when its wait ends.
Awaited awaited_after(const Visit& visit, const Search& search, TopicPlace end, const std::vector<Range>& ranges) {
  if (visit.is_viewer() && search.within.empty()) return {};
  Awaited awaited{std::move(end), {}};
  for (const std::string& path : search.within) awaited.sites.insert(site_hash(path));
  if (search.within.empty() && !search.filter.key_path().empty())
    awaited.sites.insert(site_hash(search.filter.key_path()));
  std::vector<EpochOffset>& offsets = awaited.from.offsets;
  for (std::size_t i = 0; i < offsets.size(); ++i) offsets[i].offset = i < ranges.size() ? ranges[i].to : 0;
  return awaited;
}

// Compaction deletes records without moving a partition's start, so memory could not tell that they are gone.
std::vector<TailPart> shared_parts(const Visit& visit, const Awaited& awaited, const std::vector<Range>& ranges) {
  const Topic* const topic = find_named(visit.snapshot.topics, visit.name);
  if (!is_follower(visit.request) || topic == nullptr || topic->cleanup != "delete") return {};
  return visit.console.arrivals.parts_of(awaited.from, ranges, awaited.sites);
}

// A cursor must not pass events that the lake will give later. But a follower who meets a restore is only warned: it
// must get the live events, and the sites refill the log.
Status refuse_to_pass_missing(Visit& visit, const Cursors& cursors, const MissingPeriods& periods) {
  const auto missing = as_one(periods);
  if (!missing || !missing->is_temporary()) return Ok{};
  const bool meets_restore = missing->kind == MissingPeriod::Kind::restored &&
                             std::ranges::any_of(cursors.applied(), &Bookmark::has_passed_lost_rows);
  return meets_restore ? Ok{} : refuse_if_missing(visit, periods);
}

void put_messages(Document& out, const Visit& visit, const std::vector<Event>& events) {
  const Seal seal = visit.seal(visit.name);
  out.put_rows("messages", events, [&](Event event) {
    out.put("id", seal.id_of(event));
    if (visit.is_viewer()) seal.hide_place(event);
    describe(out, event);
    const text::EventPlace place = text::event_place(event.key);
    if (place.site) out.put("site", *place.site);
    if (place.device) out.put("device", *place.device);
    const Happened time = when_happened(event);
    out.put("event_ms", time.at_ms);
    if (time.uncertain) out.put("time_uncertain", true);
  });
}

// Whether the request is a chart's first step, and selects by keys and time alone.
bool begins_plain_chart(const Visit& visit, const Search& search) {
  const auto is_absent = [&](const char* name) { return visit.request.parameter(name).empty(); };
  if (!std::ranges::all_of(std::array{"cursor", "after", "partition", "from_offset", "text"}, is_absent)) return false;
  return !visit.is_viewer() || !search.within.empty();
}

// The devices of `keys`, which has one on each line, or else that of `key`.
Result<std::vector<std::string>> charted_keys(const http::Request& request) {
  if (request.parameter("keys").empty()) return std::vector{std::string(request.parameter("key"))};
  std::vector<std::string> keys = text::split(request.parameter("keys"), '\n');
  if (keys.empty() || keys.size() > series_keys_max || !request.parameter("key").empty() ||
      request.parameter("field").empty())
    return Error{Code::invalid, "keys: expected up to 48 devices, one on each line, with `field` and without `key`"};
  return keys;
}

// An entry of the audit trail without a site stands for all of them.
void note_chart(Visit& visit, const SeriesByKey& all) {
  std::set<std::string> names;
  visit.entry.fields.clear();
  for (const auto& [key, series] : all) {
    visit.entry.site.clear();
    visit.note_site(key);
    names.insert(visit.entry.site);
    if (series.fields().contains(series.field())) visit.entry.fields = series.field();
  }
  if (names.size() > 1) visit.entry.site.clear();
}

}  // namespace

Status write_messages(Document& out, Visit& visit, Cluster& cluster) {
  const http::Request& request = visit.request;
  const bool newest_first = is_newest_first(request);
  if (is_follower(request) && (newest_first || !request.parameter("cursor").empty()))
    return Error{Code::invalid, "wait_ms: a follower reads the oldest first, and passes `next` or `end` as `after`"};
  const RangeSide moving = newest_first ? &Range::to : &Range::from;
  std::int64_t limit = 50;
  TRY(read_parameter(request, "limit", limit, 200));
  // A page shows only the beginning of a large event, but an application needs all of it.
  Search search{visit.name, {}, newest_first, is_follower(request) ? SIZE_MAX : std::size_t{16} << 10};
  LookBack look_back;
  Cursors cursors(visit, cluster, look_back);
  auto ranges = TAKE(select_events(visit, cluster, cursors, look_back, search));
  const std::vector<Range> whole = ranges;
  Awaited awaited = awaited_after(visit, search, cursors.end(), whole);
  TRY(cursors.apply("cursor", ranges, moving));
  TRY(look_back.open(cluster, search, ranges, cursors.applied()));
  if (!newest_first || !request.parameter("after").empty())
    TRY(refuse_to_pass_missing(visit, cursors, look_back.missing()));
  put_missing_period(out, visit, look_back.missing());
  RecentEvents recent(cluster.options(), search, shared_parts(visit, awaited, ranges));
  if (visit.known_bounds && recent.covers(ranges)) cursors.rule_out_retention();
  Scan scan(cluster, std::move(search), ranges);
  auto found = TAKE(search_step(scan, limit));
  CaughtUp end{std::move(awaited), cursors.of(whole, &Range::to)};
  out.put("end", end.cursor);
  put_messages(out, visit, found);
  if (!request.parameter("names").empty()) put_device_names(out, visit, found);
  if (found.empty() && scan.finished() && look_back.missing().empty()) visit.caught_up = std::move(end);
  return put_progress(out, visit, cursors, look_back, total_size(ranges), scan.remaining(), moving);
}

// The header must not change between two steps. So each step is told the columns that are known, and returns them with
// those that it has found; if they have grown, the caller starts again.
Status write_sheet(Document& out, Visit& visit, Cluster& cluster) {
  const http::Request& request = visit.request;
  Search search{visit.name};
  LookBack look_back;
  Cursors cursors(visit, cluster, look_back);
  auto ranges = TAKE(select_events(visit, cluster, cursors, look_back, search));
  TRY(cursors.apply("until", ranges, &Range::to));
  const std::vector<Range> whole = ranges;
  TRY(cursors.apply("cursor", ranges, &Range::from));
  TRY(look_back.open(cluster, search, ranges, cursors.applied()));
  if (!accepts_partial_file(visit)) TRY(refuse_if_missing(visit, look_back.missing()));
  put_missing_period(out, visit, look_back.missing());
  out.put("end", cursors.of(whole, &Range::to));
  Scan scan(cluster, std::move(search), ranges);
  const auto found = TAKE(search_step(scan, INT32_MAX));

  EventSheet sheet({.time_text = time_writer(request),
                    .open_ended = request.parameter("other") == "true",
                    .with_device_time = request.parameter("device_time") == "true",
                    .with_uncertain = request.parameter("uncertain") == "true"});
  if (const auto known = request.parameter("columns"); !known.empty()) sheet.learn({.value = std::string(known)});
  for (const Event& event : found) sheet.learn(event);
  csv::Writer rows(separator_of(request));
  sheet.write_header(rows);
  out.put("header", csv::byte_order_mark + rows.take());
  for (const Event& event : found) TRY(sheet.write_row(event, rows));
  out.put("csv", rows.take());
  out.put("events", std::ssize(found));
  out.put("columns", document([&](Document& columns) {
            for (const std::string& name : sheet.fields()) columns.put(name, 0);
          }));
  out.put("other", sheet.has_other());
  out.put("device_time", sheet.has_device_time());
  out.put("uncertain", sheet.has_uncertain());
  return put_progress(out, visit, cursors, look_back, total_size(ranges), scan.remaining(), &Range::from);
}

Status write_series(Document& out, Visit& visit, Cluster& cluster) {
  const http::Request& request = visit.request;
  std::int64_t step_ms = 1;
  TRY(read_parameter(request, "step_ms", step_ms, INT64_MAX / 2));
  const auto keys = TAKE(charted_keys(request));
  const bool is_single = request.parameter("keys").empty();
  Search search{.topic = visit.name, .filter = {.whole_key = is_single}};
  for (const std::string& key : keys) search.within.emplace_back(sites::path_of(key));
  LookBack look_back;
  Cursors cursors(visit, cluster, look_back);
  auto ranges = TAKE(select_events(visit, cluster, cursors, look_back, search, true));
  TRY(cursors.apply("cursor", ranges, &Range::from));

  SeriesByKey all;
  for (const std::string& key : keys)
    all.try_emplace(key, std::string(request.parameter("field")), std::max<std::int64_t>(1, step_ms));
  ChartReading reading(cluster, search, look_back, all);
  if (begins_plain_chart(visit, search)) {
    TRY(reading.begin(ranges));
    TRY(cursors.begin(ranges));  // The table may have passed the ends that the cursors knew.
  } else {
    TRY(look_back.open(cluster, search, ranges, cursors.applied()));
  }
  const std::int64_t before = total_size(ranges);
  TRY(reading.read_until(ranges, io::boottime_now() + step_time));
  put_missing_period(out, visit, look_back.missing());
  note_chart(visit, all);
  if (is_single)
    describe(out, all.begin()->second);
  else
    out.put_rows("series", keys, [&](const std::string& key) {
      out.put("key", key);
      describe(out, all.at(key));
    });
  if (reading.has_corrections()) out.put("corrects", true);
  out.put("end", cursors.of(ranges, &Range::to));
  return put_progress(out, visit, cursors, look_back, before, ranges, &Range::from);
}

}  // namespace edgelog::ops::console
