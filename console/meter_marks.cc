// What a caretaker can say about a meter: its place in a total, and its replacements.
#include <fmt/core.h>

#include "common/uplink/names.h"
#include "console/meters.h"
#include "ops/kafka/replacements.h"
#include "ops/kafka/table_writer.h"
#include "ops/use/calendar.h"

namespace edgelog::ops::console {
namespace {

Status check_room_for(const Visit& visit, const MeterMark& mark) {
  MeterMarks::OfSite marks = visit.console.devices.meter_marks(mark.site);
  const std::size_t replacements = marks[mark.meter].replaced.size() + (mark.replacement && mark.is_set ? 1 : 0);
  if (marks.size() <= MeterMarks::site_meters_max && replacements <= MeterMarks::replacements_max) return Ok{};
  return Error{Code::invalid, fmt::format("A site can have marks on {} meters, and a meter {} replacements.",
                                          MeterMarks::site_meters_max, MeterMarks::replacements_max)};
}

Status read_replacement(const Object& form, MeterMark& mark) {
  const std::int64_t at_ms = form.count("replaced_ms");
  if (at_ms == unknown || (mark.is_set && at_ms > io::wall_now().value() + meter::long_pause_ms))
    return Error{Code::invalid, "replaced_ms: expected the time of the replacement, which is not in the future."};
  const meter::Replacement& told = mark.replacement.emplace(replacement_in(form));
  for (const auto& [name, reading] : {std::pair("old_last", told.old_last), std::pair("new_first", told.new_first)})
    if (form.has(name) && reading.value_or(-1) < 0)
      return Error{Code::invalid, fmt::format("{}: expected a reading of 0 or more, in the unit of the field.", name)};
  return Ok{};
}

Status read_membership(const Visit& visit, const Object& form, MeterMark& mark) {
  Membership& member = mark.membership;
  member = {form.text("first_day"), form.text("last_day"), form.text("medium"), replaced_meters_in(form)};
  for (const std::string& day : {member.first_day, member.last_day})
    if (!day.empty() && !use::parse_date(day))
      return Error{Code::invalid, "first_day and last_day: expected a day such as 2026-01-31."};
  if (!member.last_day.empty() && member.last_day < member.first_day)
    return Error{Code::invalid, "The last day is before the first."};
  if (!member.medium.empty() && (mark.meter.field != "volume_m3" || !uplink::valid_event_topic(member.medium)))
    return Error{Code::invalid, "medium: expected a word such as gas or water, and only for a volume."};
  for (const Meter& other : member.replaces) {
    TRY(check_meter(visit, mark.site, other));
    if (other == mark.meter || other.field != mark.meter.field)
      return Error{Code::invalid, "replaces: expected other meters with the same field."};
  }
  mark.is_decided = form.is_true("decided") || !member.replaces.empty();
  return Ok{};
}

// A reader's SQL learns of replacements from the watcher. So the console keeps none that the watcher has not passed on.
Error watcher_is_needed() {
  return {Code::io,
          "Nothing was changed, because the watcher has not passed this on to queries, and their figures would differ "
          "from these. Try again later, or ask your operator to check `edgelog watch`."};
}

// The mark that restores what is stored now for the time of this one's replacement.
MeterMark stored_mark(const Visit& visit, MeterMark mark) {
  const meter::Replacements stored = visit.console.devices.meter_marks(mark.site)[mark.meter].replaced;
  const auto found = std::ranges::find(stored, mark.replacement->at_ms, &meter::Replacement::at_ms);
  mark.is_set = found != stored.end();
  if (mark.is_set) mark.replacement = *found;
  return mark;
}

bool is_passed_on(const Cluster& cluster, const MeterMark& mark) {
  const auto list = ReplacementList::read(cluster);
  if (!list) return false;
  const std::span<const meter::Replacement> known = list->of(mark.meter);
  const auto found = std::ranges::find(known, mark.replacement->at_ms, &meter::Replacement::at_ms);
  return found == known.end() ? !mark.is_set : mark.is_set && *found == *mark.replacement;
}

// A mark with the value that restores what it changes.
struct Revocable {
  MeterMark mark;
  std::string value, value_before;
};

// The first mark is written already. The others remove what it corrects.
Status confirm_replacement(Cluster& cluster, const std::vector<Revocable>& marks) {
  constexpr Duration timeout = seconds(15);  // The page waits 30.
  TableWriter writer(cluster, devices_topic);
  for (const Revocable& one : std::span(marks).subspan(1)) writer.put(one.mark.record_key(), one.value);
  TRY(writer.flush());
  for (const Instant deadline = io::boottime_now() + timeout; io::boottime_now() < deadline;) {
    cluster.pause(milliseconds(500));
    if (std::ranges::all_of(marks, [&](const Revocable& one) { return is_passed_on(cluster, one.mark); })) return Ok{};
  }
  for (const Revocable& one : marks) writer.put(one.mark.record_key(), one.value_before);
  TRY(writer.flush());
  return watcher_is_needed();
}

// Moves the mark to its jump. Returns the times of the stored replacements that it corrects.
Result<std::vector<std::int64_t>> place_mark(Visit& visit, MeterMark& mark, const ReplacementEntry& entry) {
  const meter::Replacements stored = visit.console.devices.meter_marks(mark.site)[mark.meter].replaced;
  use::MeterUse meter{mark.site, mark.meter, stored};
  TRY(visit.with_cluster("", [&](Cluster& cluster) -> Status {
    mark.replacement = TAKE(place_entry(cluster, meter, entry));
    return Ok{};
  }));
  std::vector<std::int64_t> corrected;
  for (const meter::Replacement& one : stored)
    if (std::ranges::count(meter.replaced, one) == 0 && one.at_ms != mark.replacement->at_ms)
      corrected.push_back(one.at_ms);
  return corrected;
}

Result<std::vector<Revocable>> plan_replacement(Visit& visit, const Object& form, MeterMark& mark) {
  if (visit.snapshot.watch.stopped(visit.snapshot.at_ms)) return watcher_is_needed();
  std::vector<std::int64_t> corrected;
  if (mark.is_set) corrected = TAKE(place_mark(visit, mark, {replacement_in(form), form.count("instead_of_ms")}));
  std::vector<Revocable> marks;
  const auto add = [&](const MeterMark& one) {
    const std::string& by = visit.visitor.name;
    marks.push_back({one, one.record_value(by), stored_mark(visit, one).record_value(by)});
  };
  add(mark);
  for (const std::int64_t at_ms : corrected) add({mark.site, mark.meter, false, meter::Replacement{at_ms}});
  return marks;
}

}  // namespace

// The trail holds no device's name, since it may be a person's.
Result<Act> plan_meter_mark(Visit& visit, const Object& form) {
  MeterMark mark{form.text("site"), meter_in(form), form.is_true("set")};
  TRY(metered_site(visit, mark.site));
  if (!sees_marks_of(visit, mark.site))
    return Error{Code::not_found, fmt::format("\"{}\" is not among the sites that you look after.", mark.site)};
  TRY(check_meter(visit, mark.site, mark.meter));
  if (form.value("set").kind != json::Kind::boolean) return Error{Code::invalid, "set: expected true or false."};
  TRY(form.has("replaced_ms") ? read_replacement(form, mark) : read_membership(visit, form, mark));
  TRY(check_room_for(visit, mark));
  visit.entry.topic = mark.meter.topic;
  std::vector<Revocable> marks;
  if (mark.replacement) marks = TAKE(plan_replacement(visit, form, mark));
  Act act{devices_topic, mark.record_key(), mark.record_value(visit.visitor.name),
          fmt::format("{} a meter as {}", mark.is_set ? "marked" : "unmarked",
                      mark.replacement ? "replaced" : "a part of the total"),
          "Saved."};
  if (!mark.replacement) return act;
  if (mark.replacement->at_ms != form.count("replaced_ms")) act.message = "Saved, at the time when the readings jump.";
  act.confirm = [marks = std::move(marks)](Cluster& cluster) { return confirm_replacement(cluster, marks); };
  return act;
}

}  // namespace edgelog::ops::console
