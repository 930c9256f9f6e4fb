#include "cli/import/import.h"

#include <fmt/core.h>

#include <set>

#include "cli/import/archived.h"
#include "cli/import/erased_rows.h"
#include "cli/import/identity.h"
#include "cli/import/preview.h"
#include "cli/import/sender.h"
#include "cli/import/total.h"
#include "common/meter/intervals.h"
#include "common/text/base64.h"
#include "common/uplink/names.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/scan.h"
#include "ops/model/format.h"
#include "ops/model/happened.h"
#include "ops/model/losses.h"
#include "ops/model/site_register.h"

namespace edgelog::ops::importing {
namespace {

// Without --zone, the offsets of a meter's rows say where its days begin. If they vary, amounts must not slip into the
// day before, nor readings into the day after.
std::string zone_of_file(const EventFile& file) {
  const Findings& found = file.findings();
  if (!file.options().zone.empty() || (found.offset_minutes_min >= 0 && found.offset_minutes_max <= 0))
    return file.options().zone;
  const bool has_amounts = std::ranges::any_of(file.columns().all(), &Column::has_amounts);
  const std::int64_t minutes = has_amounts ? found.offset_minutes_max : found.offset_minutes_min;
  return fmt::format("{}{:02}:{:02}", minutes < 0 ? '-' : '+', std::abs(minutes) / 60, std::abs(minutes) % 60);
}

}  // namespace

struct Import::Run {
  Run(ImportOptions given, Say teller) : options(std::move(given)), say(std::move(teller)) {}

  Status check_topic(Cluster& cluster);
  Status read_log(Cluster& cluster);
  Status read_lake(Cluster& cluster, const Imports& all);
  Status find_imported(Cluster& cluster, const std::vector<const Run*>& before);
  Status read_earlier_imports(Cluster& cluster, const Imports& all);
  Status take_over(const ImportRecord& same, bool has_expired);
  Status check_repeats(const Imports& all, const std::vector<const Run*>& before) const;
  Status plan_total(Cluster& cluster, const Imports& all, const std::vector<const Run*>& before);
  Status check_erasures();
  Status check_name(const Imports& all) const;
  Status count_overlap();
  Status place(Cluster& cluster);
  Status send(Cluster& cluster);
  // Gives the events that no earlier run has dealt with, and their numbers.
  Status read_rest(const char* activity, const auto& take);

  const ImportOptions options;
  Say say;
  EventFile file{options.file, io::wall_now().value()};
  ImportRecord record;  // Its `topic_id` is empty until it has a place in the log.
  std::optional<Earlier> earlier;
  Target target;
  Offsets read_to;
  std::string read_topic_id;
  ImportCounts counts;
  std::string replacing_id;
  bool has_news = false;  // for the record of an import that is repeated
};

Status Import::Run::read_rest(const char* activity, const auto& take) {
  std::int64_t next = 0;
  return file.read([&](const FileEvent& event) -> Status {
    const std::int64_t number = next++;
    if (number % 4096 == 0)
      show_progress(fmt::format("{}: {} of {} ({} %)", activity, count_text(number), plural(counts.events, "event"),
                                100 * number / counts.events));
    return number < counts.present ? Ok{} : take(event, number);
  });
}

Status Import::Run::check_topic(Cluster& cluster) {
  constexpr std::int64_t framing_bytes_max = 400;
  auto checked = check_target(cluster, options.topic);
  if (!checked && checked.error().code != Code::locked)
    return Error{Code::io, fmt::format("cannot check {} and its readers: {}", options.topic, checked.error().what)};
  TRY(checked);
  target = std::move(*checked);
  const std::int64_t needed = 2 * (static_cast<std::int64_t>(file.findings().event_bytes_max) + framing_bytes_max);
  if (needed <= target.message_bytes_max) return Ok{};
  return Error{Code::full,
               fmt::format("the largest event needs more room; run: edgelog topic set {} max.message.bytes={}",
                           options.topic, needed)};
}

// Each call reads on where the last one ended. An open transaction hides what is behind it, which may be this import's
// own events, so the reader waits for it.
Status Import::Run::read_log(Cluster& cluster) {
  const auto ranges = TAKE(ranges_since(
      cluster, options.topic, std::max<std::int64_t>(0, file.findings().period.first_ms - device_lead_ms_max)));
  const auto topic = TAKE(cluster.topic(options.topic));
  if (std::exchange(read_topic_id, text::base64url(topic.id)) != text::base64url(topic.id) && !read_to.empty())
    return Error{Code::io, fmt::format("the topic {} was replaced meanwhile; run the command again", options.topic)};
  std::vector<Topic> ends{topic};
  add_offsets(cluster, ends);
  read_to.resize(ranges.size());
  Reader reader(cluster);
  reader.select_sites(Search{options.topic, {options.site + '/'}}.site_tags());
  const Reader::Visit visit = [this](const EventView& event) {
    earlier->add(event);
    return true;
  };
  for (Range range : ranges) {
    std::int64_t& next = read_to.at(static_cast<std::size_t>(range.partition.value()));
    if (const Partition* partition = find_partition(ends, options.topic, range.partition))
      range.to = std::max(range.to, partition->end);
    for (range.from = std::max(range.from, next); range.size() > 0;) {
      show_progress(fmt::format("Looking for these devices in partition {}: {} left", range.partition.value(),
                                plural(range.size(), "event")));
      TRY(reader.read_retrying(options.topic, range, visit));
    }
    next = range.to;
  }
  counts.present = std::min(earlier->progress().passed, counts.events);
  return Ok{};
}

// Charts and questions read the lake too, so what it has would count twice.
Status Import::Run::read_lake(Cluster& cluster, const Imports& all) {
  if (counts.wanted() == 0) return Ok{};
  bool has_own = false;
  const Status read = read_archived(cluster, record, file.findings(), all, [&](const StoredEvent& event) {
    if (event.import_id == record.id)
      has_own = true;
    else
      earlier->add_other(event);
  });
  if (has_own && counts.present == 0)
    return Error{Code::exists,
                 fmt::format("this file was imported before, and the lake still has its events; to import "
                             "it again, first run `edgelog import --undo {}`",
                             record.id)};
  if (read || options.again) return Ok{};
  return Error{Code::io,
               fmt::format("cannot check the file against the lake: {}. --again imports it without that check",
                           read.error().what)};
}

// The log says how far an import has come (I2). Its record speaks only for what retention has deleted.
Status Import::Run::take_over(const ImportRecord& same, bool has_expired) {
  if (has_expired && counts.present == 0) {
    ++record.round;
    if (options.again) return Ok{};
    return Error{
        Code::exists,
        fmt::format("this file was imported before{}, and retention has deleted its events from the log since. "
                    "Sinks and the lake may still have them; --again writes them a second time",
                    same.events < 0 ? ", at least in part" : "")};
  }
  if (same.id != record.id) {
    if (same.events < 0)
      return Error{Code::exists, fmt::format("version 0.7 began this import, and read the file differently; run "
                                             "`edgelog import --undo {}`, and then this command",
                                             same.id)};
    counts.present = counts.events;
  }
  const ImportRecord own = std::exchange(record, same);
  record.meters = own.meters;
  record.thermometers = own.thermometers;
  if (record.zone.empty()) record.zone = own.zone;
  has_news = options.makes_total || own.thermometers != same.thermometers || record.zone != same.zone;
  return Ok{};
}

Status Import::Run::read_earlier_imports(Cluster& cluster, const Imports& all) {
  const auto starts = TAKE(offsets_at(cluster, options.topic, at_start));
  const ImportRecord* const former = find_import_of_0_7(options.file, record, all);
  for (const auto& [id, other] : all.records) {
    if (id == record.id) record.round = std::max<std::int64_t>(0, other.round);
    const auto index = static_cast<std::size_t>(other.partition.value());
    if (other.undone || other.site != record.site || other.topic != record.topic) continue;
    if (other.topic_id != read_topic_id || index >= starts.size()) continue;
    const bool has_expired = starts[index] > other.offset;
    if (id == record.id || &other == former)
      TRY(take_over(other, has_expired));
    else if (has_expired && other.events > 0 && !options.again)
      earlier->add_absent(other);
    else
      earlier->add_intervals(other);
  }
  return Ok{};
}

// Two devices that earlier imports have side by side for days were compared then.
Status Import::Run::check_repeats(const Imports& all, const std::vector<const Run*>& before) const {
  if (file.roles().is_named_by_file || counts.present > 0 || options.anyway) return Ok{};
  std::vector<const ImportRecord*> others;
  for (const auto& [id, other] : all.records)
    if (!other.undone && other.site == record.site && other.topic == record.topic) others.push_back(&other);
  for (const Run* other : before) others.push_back(&other->record);
  const auto repeat = earlier->repeats().find([&others](const Repeats::Pair& pair) {
    return longest_common_ms(others, pair.own, pair.other) >= meter::long_pause_ms;
  });
  if (!repeat) return Ok{};
  const char* const naming = file.roles().wide             ? "--columns"
                             : file.roles().device.empty() ? "--name"
                                                           : "--where and --name";
  return Error{Code::exists,
               fmt::format(R"(the device "{}" repeats readings of "{}", which would then count twice. If it was )"
                           "renamed, give it its former name with {}, and add --overlap skip. If they are two "
                           "devices, add --anyway",
                           repeat->own, repeat->other, naming)};
}

Status Import::Run::check_name(const Imports& all) const {
  if (!file.roles().is_named_by_file || counts.present > 0 || options.anyway) return Ok{};
  if (const auto repeat = earlier->repeats().find([](const Repeats::Pair&) { return false; }))
    return Error{
        Code::exists,
        fmt::format(R"(the file's name makes its device "{}", but it repeats readings of "{}". If they are one )"
                    "device, give its name with --name and add --overlap skip. If they are two, add --anyway",
                    file.roles().name, repeat->other)};
  for (const auto& [id, other] : all.records)
    if (id != record.id && !other.undone && other.site == record.site && other.topic_id == read_topic_id &&
        other.readings == record.readings)
      return Error{Code::exists,
                   fmt::format(R"(the file's name makes its device "{}", but the same rows were imported for another )"
                               "device before; if the file was renamed, give that device with --name, and if two "
                               "devices have the same readings, give this one",
                               file.roles().name)};
  return Ok{};
}

Status Import::Run::find_imported(Cluster& cluster, const std::vector<const Run*>& before) {
  TRY(check_topic(cluster));
  const auto all = TAKE(read_imports(cluster));
  const Findings& found = file.findings();
  counts = {found.rows, found.unusable, found.events};
  record = with_unused_id(record_for(options.site, options.topic, found), all);
  if (replacing_id.empty())
    TRY(check_repeats_no_lost_import(record, all));
  else
    record.id = replacing_id;
  record.zone = zone_of_file(file);
  earlier.emplace(record, found);
  read_to.clear();
  if (target.exists) {
    TRY(read_log(cluster));
    TRY(read_lake(cluster, all));
    TRY(read_earlier_imports(cluster, all));
  }
  for (const auto& [id, other] : all.records)
    if (other.site == record.site && !other.undone) earlier->add_names(other);
  for (const Run* other : before) {
    earlier->add_names(other->record);
    earlier->add_absent(other->record);
    if (other->record.period().meets(found.period)) earlier->repeats().add(other->file.findings());
  }
  if (before.empty() && !all.sites.contains(options.site))
    say(describe_new_site(options.site, {all.sites.begin(), all.sites.end()}));
  if (auto names = earlier->new_devices(); !names.empty()) say(describe_new_devices(std::move(names)));
  TRY(check_name(all));
  TRY(check_repeats(all, before));
  if (replacing_id.empty()) TRY(count_overlap());
  TRY(plan_total(cluster, all, before));
  TRY(check_erasures());
  if (counts.wanted() == 0 || options.anyway || !replacing_id.empty()) return Ok{};
  return check_keeps_events(target, options.topic, io::wall_now().value() - found.period.first_ms);
}

Status Import::Run::plan_total(Cluster& cluster, const Imports& all, const std::vector<const Run*>& before) {
  if (!options.makes_total) return Ok{};
  std::vector<const ImportRecord*> records;
  records.reserve(before.size());
  for (const Run* other : before) records.push_back(&other->record);
  const auto members = TAKE(read_total_members(cluster, options.site, all, records));
  return join_total(options, members, record);
}

// Such events would show for a few seconds, until they are hidden again.
Status Import::Run::check_erasures() {
  if (target.erasures.empty() || (target.lakes.empty() && replacing_id.empty()) || counts.wanted() == 0) return Ok{};
  ErasedRows erased(target.erasures, options.site);
  TRY(read_rest("Comparing with erasures", [&](const FileEvent& event, std::int64_t) -> Status {
    if (counts.skipped == 0 || !earlier->overlaps(event)) erased.add(event);
    return Ok{};
  }));
  const std::int64_t dropped = erased.count();
  if (dropped == 0) return Ok{};
  const std::string what = fmt::format("{} will drop {} of {}, because an erasure of {} names them",
                                       target.lakes.empty() ? "readers" : "lake", count_text(dropped),
                                       plural(counts.wanted(), "event"), options.topic);
  if (!options.anyway)
    return Error{Code::exists,
                 fmt::format("the {}; see `edgelog lake erasures`. Leave those rows out; to correct readings that are "
                             "still stored, use --replace instead of an erasure. To import the file as it is, add "
                             "--anyway; Kafka clients then "
                             "get those events too",
                             what)};
  say(fmt::format("The {}.", what));
  return Ok{};
}

Status Import::Run::count_overlap() {
  if (earlier->meetings() == 0 || counts.wanted() == 0) return Ok{};
  std::int64_t events = 0;
  Period period;
  std::set<std::string, std::less<>> devices;
  std::string revision;
  const auto count = [&](const FileEvent& event, std::int64_t) -> Status {
    if (!earlier->overlaps(event)) return Ok{};
    ++events;
    period.add(event.time_ms);
    if (!devices.contains(event.device)) devices.emplace(event.device);
    if (const std::string_view id = earlier->import_revised_by(event); !id.empty())
      revision = describe_revision(event, id, options.file.zone);
    return Ok{};
  };
  TRY(read_rest("Comparing", count));
  const std::string overlap = events == 0
                                  ? "other events of these devices, between two rows of the file"
                                  : fmt::format("events of {}, such as {}, from {}, where the file has {}",
                                                plural(std::ssize(devices), "device"), *devices.begin(),
                                                period_text(period, options.file.zone), plural(events, "event"));
  if (options.overlap.empty())
    return Error{Code::exists,
                 fmt::format("{} has already received {}; add --overlap skip to leave out that period of each device, "
                             "or --overlap add to keep both",
                             options.topic, overlap)};
  const bool skips = options.overlap == "skip";
  if (skips) counts.skipped = events;
  say(fmt::format("{} has already received {}. {}", options.topic, overlap,
                  skips ? "That period is skipped." : "Both are kept."));
  if (skips && !revision.empty()) say(revision);
  return Ok{};
}

// The user may have taken hours to answer, so everything is checked again.
Status Import::Run::place(Cluster& cluster) {
  const bool is_new = !target.exists;
  TRY(check_topic(cluster));
  if (is_new && target.lakes.empty()) say(describe_target(target, options.topic, io::wall_now().value()).front());
  const std::int64_t meetings = earlier->meetings();
  TRY(read_log(cluster));
  if (earlier->meetings() != meetings && options.overlap != "add")
    return Error{Code::exists, "these devices have got events of the same period meanwhile; run the command again"};
  if (record.topic_id.empty()) {
    record.topic_id = read_topic_id;
    record.partition =
        earlier->partition().value_or(uplink::partition_of(options.site, static_cast<std::int32_t>(read_to.size())));
    record.offset = read_to.at(static_cast<std::size_t>(record.partition.value()));
  }
  record.events = unknown;
  record.imported_ms = io::wall_now().value();
  return write_record(cluster, record);  // I3
}

Status Import::Run::send(Cluster& cluster) {
  // Each batch waits for a sync. It may pass this size by one event, for which check_topic() has left half of the
  // limit.
  const auto limit = static_cast<std::size_t>(std::min<std::int64_t>(1'000'000, target.message_bytes_max));
  const std::size_t batch_bytes = limit - std::min(limit / 2, file.findings().event_bytes_max + 20'000);
  Sender sender(cluster, record, earlier->progress(), batch_bytes);
  const bool skips = std::exchange(counts.skipped, 0) > 0;
  Status sent = read_rest("Importing", [&](const FileEvent& event, std::int64_t number) -> Status {
    if (!skips || !earlier->overlaps(event)) return sender.add(event, number);
    ++counts.skipped;
    return Ok{};
  });
  if (sent) sent = sender.finish(counts.events);
  counts.written = sender.stored() - earlier->progress().stored;
  record.events = sender.stored();
  if (sent) sent = write_record(cluster, record);
  if (sent) return Ok{};
  return Error{Code::io, fmt::format("{}. The import stopped after {}; the same command continues it",
                                     sent.error().what, plural(sender.stored(), "event"))};
}

Import::Import(ImportOptions options, Say say) : run_(std::make_unique<Run>(std::move(options), std::move(say))) {}
Import::~Import() = default;

const ImportCounts& Import::counts() const { return run_->counts; }
EventFile& Import::file() { return run_->file; }
void Import::replace_as(std::string id) { run_->replacing_id = std::move(id); }
const Target& Import::target() const { return run_->target; }
const std::string& Import::id() const { return run_->record.id; }

std::vector<std::string> Import::meters() const {
  std::vector<std::string> keys;
  for (const auto& [name, device] : run_->file.findings().devices)
    if (!device.meters.empty()) keys.push_back(run_->options.site + '/' + name);
  return keys;
}

Status Import::look_at_file() {
  const ImportOptions& options = run_->options;
  if (options.site.empty() || options.topic.empty())
    return Error{Code::invalid, "import needs the building and the topic, such as --site ams --topic climate"};
  TRY(check_site_name(options.site));
  if (!uplink::valid_event_topic(options.topic) || is_dead_letter_topic(options.topic))
    return Error{Code::invalid,
                 fmt::format(R"(--topic: expected a topic for events, such as climate, got "{}")", options.topic)};
  if (!options.overlap.empty() && options.overlap != "skip" && options.overlap != "add")
    return Error{Code::invalid, fmt::format(R"(--overlap: expected skip or add, got "{}")", options.overlap)};
  TRY(run_->file.survey([](std::int64_t rows) { show_progress(fmt::format("Checking: {}", plural(rows, "row"))); }));
  const Findings& found = run_->file.findings();
  for (const std::string& line : describe_file(run_->file, options.site)) run_->say(line);
  if (found.events == 0)
    return Error{Code::io, fmt::format("no row gives an event{}{}", found.faults.empty() ? "" : "; ",
                                       found.faults.empty() ? "" : found.faults[0])};
  if (options.makes_total && meters().empty())
    return Error{Code::invalid, "--total needs a meter; name its column, as in --field 'kWh=used_wh*1000'"};
  if (options.beside && !options.takes_over.empty())
    return Error{Code::invalid, "--takes-over already counts the file's meters beside all others; leave out --beside"};
  if (options.anyway) return run_->file.check_counters();
  TRY(run_->file.check_usable_rows());
  TRY(run_->file.check_repeated_times());
  TRY(run_->file.check_counters());
  TRY(run_->file.check_negative_amounts());
  return run_->file.check_small_falls();
}

Status Import::look_at_log(Cluster& cluster, const std::deque<Import>& all) {
  std::vector<const Run*> before;
  for (auto other = all.begin(); &*other != this; ++other)
    if (other->counts().wanted() > 0) before.push_back(other->run_.get());
  TRY(run_->find_imported(cluster, before));
  if (counts().present > 0)
    run_->say(fmt::format("An earlier run has dealt with {} of {}.", plural(counts().present, "event"),
                          all.size() > 1 ? run_->options.file.path : "this file"));
  return Ok{};
}

Status Import::look_again(Cluster& cluster) {
  run_->say = [](const std::string&) {};
  return run_->find_imported(cluster, {});
}

// With nothing to write, it may still have to complete the record: after a late kill, or the loss of edgelog.watch.
Status Import::write(Cluster& cluster) {
  if (counts().wanted() == 0 && counts().present == 0) return Ok{};
  if (counts().wanted() == 0 && run_->record.events >= 0)
    return run_->has_news ? write_record(cluster, run_->record) : Ok{};
  TRY(run_->place(cluster));
  return run_->send(cluster);
}

}  // namespace edgelog::ops::importing
