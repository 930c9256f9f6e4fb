// edgelog device list, set, forget.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/device.h"
#include "cli/fleet/signer.h"
#include "common/config/quantity.h"
#include "ops/devices/device_sheet.h"
#include "ops/devices/rows.h"
#include "ops/devices/whole_device.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/readings.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

Cells device_cells(const DeviceRow& row, std::int64_t now_ms) {
  const Device& device = row.device;
  std::string battery = device.battery_percent >= 0 ? fmt::format("{} %", device.battery_percent) : "";
  if (device.low_battery()) battery += battery.empty() ? "Low" : ", low";
  std::string state = row.state == DeviceState::ok ? "OK" : label(row.state_name());
  if (!row.silent_keys.empty()) state += ": " + joined(row.silent_keys);
  for (const Reading& reading : row.readings)
    if (row.has_lost(reading))
      state += fmt::format(", no {} for {}", reading.name,
                           duration_text(std::max<std::int64_t>(0, now_ms - reading.time_ms)));
  if (!row.alarms.empty()) state = "Alarm: " + row.alarms.front().title;
  const bool named = !row.given.name.empty() || !row.given.room.empty();
  return {named ? fmt::format("{} ({})", row.key(), row.given.text(device.name)) : row.key(),
          state,
          duration_text(std::max<std::int64_t>(0, now_ms - device.last_ms)),
          row.interval_ms == Site::exempt ? "Exempt" : duration_text(row.silent_after_ms),
          battery.empty() ? "-" : battery,
          (row.readings_unreadable ? "(unreadable) " : "") + readings_text(row.readings)};
}

// Hands out the rows with their values, which are fetched for some thousands at a time.
Status visit_devices(Call& call, const Registry& registry, const Snapshot& snapshot, const DeviceListing& listing,
                     const std::function<void(const DeviceRow&)>& visit) {
  constexpr std::size_t step = 5000;
  Status fetched = Ok{};
  for (std::span rest(listing.entries); !rest.empty(); rest = rest.subspan(std::min(step, rest.size()))) {
    std::vector<DeviceRow> rows;
    for (const auto& entry : rest.first(std::min(step, rest.size())))
      rows.push_back(row_of(registry, snapshot.sites, entry));
    if (!call.has("names")) {
      show_progress(fmt::format("Fetching values: {} left", plural(std::ssize(rest), "device")));
      if (const Status read = fetch_readings(call.cluster(), rows); !read) fetched = read;
    }
    for (const DeviceRow& row : rows) visit(row);
  }
  if (fetched) return Ok{};
  return Error{fetched.error().code, "some values are missing: " + fetched.error().what};
}

Status print_devices(Call& call, const Registry& registry, const Snapshot& snapshot, const DeviceListing& listing) {
  std::vector<Cells> table{{"DEVICE", "STATE", "LAST EVENT", "SILENT AFTER", "BATTERY", "LATEST VALUES"}};
  DeviceSheet sheet(local_time_text, call.has("semicolons") ? ';' : ',');
  const Status visited = visit_devices(call, registry, snapshot, listing, [&](const DeviceRow& row) {
    if (call.has("csv"))
      sheet.add(row);
    else if (call.has("json"))
      std::ignore = print_json([&](Document& out) { describe(out, row); });
    else if (call.has("names"))
      print_line(printable(row.key()));
    else
      table.push_back(device_cells(row, snapshot.at_ms));
  });
  if (call.has("csv"))
    sheet.write([](std::string_view line) { print_line(line.substr(0, line.size() - 1)); });
  else if (!call.has("json") && !call.has("names"))
    print_table(std::move(table));
  return visited;
}

Status device_list(Call& call) {
  if (int{call.has("csv")} + int{call.has("json")} + int{call.has("names")} > 1)
    return Error{Code::invalid, "expected only one of --csv, --json and --names"};
  if (call.has("semicolons") && !call.has("csv")) return Error{Code::invalid, "--semicolons needs --csv"};
  const bool detectors = call.text("show") == detectors_filter;
  DeviceQuery query{{call.text("show"), call.text("text"), call.text("sort", detectors ? "name" : "-urgency")},
                    call.text("site")};
  Registry registry;
  if (const auto tried = list(registry, {}, query); !tried) return Error{Code::invalid, "--" + tried.error().what};
  const auto snapshot = TAKE(call.survey({.fleet = true, .losses = false}));
  query.alarms = &snapshot.alarms;
  TRY(read_devices(call, query.site.empty() ? "" : query.site + '/', registry));
  if (!query.site.empty() && !registry.sites().contains(query.site) && !presence_of(snapshot).contains(query.site))
    return Error{Code::not_found, fmt::format("there is no site \"{}\"; `edgelog agent list` shows all", query.site)};
  if (detectors && !call.has("json") && !call.has("names"))
    print_detectors(call, registry, snapshot, query);
  else
    TRY(print_devices(call, registry, snapshot, *list(registry, snapshot.sites, query)));
  if (!snapshot.watch.stopped(snapshot.at_ms)) return Ok{};
  return Error{Code::io, fmt::format("this list is {} old, because `edgelog watch` has stopped",
                                     duration_text(snapshot.at_ms - snapshot.watch.written_ms))};
}

Status device_set(Call& call) {
  if (call.has("file") != call.words.empty()) return Error{Code::invalid, "expected either SITE/DEVICE or --file"};
  if (call.has("dry-run") && !call.has("file")) return Error{Code::invalid, "--dry-run needs --file"};
  if (call.has("encoding") && !call.has("file")) return Error{Code::invalid, "--encoding needs --file"};
  constexpr std::array rule_flags{"field",  "alarm",    "when",          "above", "below", "for",
                                  "remove", "open-for", "entry-between", "zone",  "add"};
  const bool is_rule = std::ranges::any_of(rule_flags, [&](const char* flag) { return call.has(flag); });
  const bool is_name = call.has("name") || call.has("room");
  const std::array kinds{call.has("interval"), call.has("exempt"), call.has("learn"), is_rule, is_name,
                         call.has("file")};
  if (std::ranges::count(kinds, true) != 1)
    return Error{Code::invalid,
                 "expected one of --interval, --exempt and --learn, or --field with an alarm or a limit, or a door's "
                 "--open-for or --entry-between, or --name and --room, or --file"};
  if (call.has("file")) return set_names_from_file(call);
  if (is_name) return set_device_name(call);
  if (is_rule) return set_device_rule(call);
  const auto interval = config::parse_duration(call.text("interval", "1s"));
  if (!interval || *interval < seconds(1) || *interval > seconds(366 * 86'400))
    return Error{Code::invalid,
                 fmt::format("--interval: expected 1s to 366d, such as 10m, got \"{}\"", call.text("interval"))};
  const std::int64_t interval_ms = call.has("exempt") ? Site::exempt : to_millis(*interval);
  const auto devices = TAKE(choose_devices(call, call.words[0]));
  TableWriter writer(call.cluster(), devices_topic);
  for (const ChosenDevice& device : devices)
    writer.put(std::string(interval_prefix) + device.name,
               call.has("learn") ? std::nullopt : std::optional(interval_row(device.site, interval_ms)));
  TRY(writer.flush());
  const std::string subject =
      devices.size() == 1 ? devices.front().name : "Each of " + plural(std::ssize(devices), "device");
  const std::string outcome = call.has("learn")    ? "goes by its own rhythm"
                              : call.has("exempt") ? "is never called silent"
                                                   : "is silent after " + duration_text(3 * interval_ms);
  return call.done(subject + ' ' + outcome, {{"devices", std::ssize(devices)}});
}

Notices open_alarms_of(const std::vector<ChosenDevice>& devices, const Snapshot& snapshot) {
  std::set<std::pair<std::string_view, std::int64_t>> keys;
  for (const ChosenDevice& device : devices)
    for (const std::string& key : device.keys) keys.emplace(device.site, alarm_key_hash(key));
  Notices own;
  for (const auto& alarm : snapshot.alarms)
    if (!alarm->alarm.stranger && keys.contains({alarm->site, alarm->alarm.key_hash})) own.push_back(alarm);
  return own;
}

// ", and ends 2 open alarms: Smoke, Tampering"
std::string ending_text(const Notices& alarms, std::string_view verb) {
  std::vector<std::string> titles;
  for (const auto& alarm : alarms)
    if (std::ranges::count(titles, alarm->subject) == 0) titles.push_back(alarm->subject);
  return alarms.empty() ? ""
                        : printable(fmt::format(", and {} {}: {}", verb, plural(std::ssize(alarms), "open alarm"),
                                                joined(titles)));
}

// A device that is gone sends no all-clear.
Status end_forgotten_alarms(Call& call, const Notices& alarms) {
  if (alarms.empty()) return Ok{};
  TableWriter writer(call.cluster(), alerts_topic);
  const Acknowledgement forgotten{author_name(), "its device was forgotten"};
  for (const auto& alarm : alarms) writer.put(acknowledgement_key(alarm->cause, forgotten), encode(forgotten));
  return writer.flush();
}

void tell_rules_left(const std::vector<ChosenDevice>& devices) {
  std::set<std::string> rules;
  for (const ChosenDevice& device : devices)
    for (const DetectorRow& row : device.detectors)
      if (!row.condition.empty()) rules.insert(row.devices + ": " + row.condition);
  for (const std::string& rule : rules)
    tell(printable(fmt::format("The rule \"{}\" stays, and does not follow a device to a new name.", rule)));
}

Status device_forget(Call& call) {
  const auto devices = TAKE(choose_devices(call, call.words[0]));
  const bool one_key = devices.front().name != call.words[0] && !call.words[0].ends_with('/');
  const std::string count = one_key ? "1 key of " + devices.front().name : plural(std::ssize(devices), "device");
  const auto snapshot = TAKE(call.survey({.fleet = true, .losses = false}));
  const Notices alarms = open_alarms_of(devices, snapshot);
  tell_rules_left(devices);
  TRY(call.confirmed(fmt::format("This forgets {}{}. One that sends again is listed again. Events stay.", count,
                                 ending_text(alarms, "ends"))));
  TRY(end_forgotten_alarms(call, alarms));
  TableWriter writer(call.cluster(), devices_topic);
  for (const ChosenDevice& device : devices) {
    for (const std::string& key : device.keys) writer.put(key, std::nullopt);
    if (device.has_interval) writer.put(std::string(interval_prefix) + device.name, std::nullopt);
    if (!one_key) writer.put(std::string(name_prefix) + device.name, std::nullopt);
  }
  TRY(writer.flush());
  return call.done("Forgot " + count + ending_text(alarms, "ended"), {{"devices", std::ssize(devices)}});
}

// main() takes these two before the table is asked, unless a flag comes first.
Status misplaced_watch(Call&) { return Error{Code::invalid, "flags go after the words: edgelog watch --help"}; }

}  // namespace

Status read_devices(Call& call, const std::string& prefix, Registry& registry) {
  TRY(call.cluster().refresh());
  if (!call.cluster().topic(devices_topic))
    return Error{Code::not_found,
                 fmt::format("there is no topic {}, or this login may not see it; `edgelog watch` keeps the list of "
                             "devices there, so start that",
                             devices_topic)};
  json::Reader reader;
  const std::string detectors_start = std::string(detectors_prefix) + prefix;
  return Follower(call.cluster(), devices_topic).read_on([&](const EventView& record) {
    if (record.offset % 10'000 == 0) show_progress("Reading " + plural(std::ssize(registry), "device"));
    if (record.key().starts_with(rule_prefix) || record.key().starts_with(detectors_start))
      registry.detectors().read(reader, record);
    if (registry.names().read(reader, record)) return true;
    if (!record.key().starts_with(prefix) && !record.key().starts_with(interval_prefix)) return true;
    if (Device* device = read_device_row(registry, reader, record)) device->written_ms = record.time_ms;
    return true;
  });
}

Result<std::vector<ChosenDevice>> choose_devices(Call& call, const std::string& name) {
  TRY(call.connect());
  Registry registry;
  TRY(read_devices(call, name.substr(0, name.find('/')), registry));
  std::vector<ChosenDevice> chosen;
  for (const auto& entry : registry.sites())
    for_each_device(entry.second, [&](const WholeDevice& device) {
      ChosenDevice one{entry.first, fmt::format("{}/{}", entry.first, device.name), {}, device.interval_ms >= 0};
      for (const Device* key : device.keys) one.keys.push_back(entry.first + '/' + key->name);
      const bool whole = one.name == name || (name.ends_with('/') && one.name.starts_with(name));
      if (!whole && std::ranges::count(one.keys, name) == 0) return;
      if (!whole) one.keys = {name};
      one.has_interval = one.has_interval && whole;
      for (const std::string& key : one.keys) add_detector_rows(registry.detectors(), key, one.detectors);
      chosen.push_back(std::move(one));
    });
  if (!chosen.empty()) return chosen;
  return Error{Code::not_found, fmt::format("there is no device \"{}\"; expected SITE/DEVICE as `edgelog device "
                                            "list` shows it, or SITE/ for all of a site",
                                            name)};
}

// clang-format off
std::vector<Command> device_commands() {
  return {
    {"watch", "", "Keep the list of devices, and send alarms and faults to people", misplaced_watch, {}, {"--help"}},
    {"alert test", "", "Send a test message to each destination of alerts", misplaced_watch, {}, {"--help"}},
    {"device list", "", "List devices with their state, battery and latest values", device_list,
     {{"show", "all|attention|silent|battery|learning|site_silent|site_away|detectors", "which ones; default: the first"},
      {"sort", "name|urgency|seen|battery", "smallest first; --sort=-FIGURE: largest first"},
      {"site", "NAME", "only those of this site"}, {"text", "TEXT", "only those with this in site/device, the name or the room"},
      {"names", "", "print only the names"}, {"csv", "", "print a spreadsheet with a column for each field"},
      {"semicolons", "", "with --csv: semicolons and decimal commas"}},
     {"--site ams-0042", "--show detectors", "--show battery --sort battery", "--show silent --csv > silent.csv"}},
    {"device set", "[SITE/DEVICE]", "Set a device's alarms, limits, name and room, or how often it reports", device_set,
     {{"field", "NAME", "the field of an alarm or limit; SITE/DEVICE may then have * for any text"},
      {"alarm", "KIND", "smoke, gas, carbon_monoxide, heat_alarm, water_leak, tamper or duress; none: the field is no alarm"},
      {"when", "VALUE", "this value raises the alarm, and others end it; may be repeated; default: true, 1 or on"},
      {"above", "NUMBER", "a greater value raises an alarm"}, {"below", "NUMBER", "a smaller value raises an alarm"},
      {"for", "DURATION", "only once the value has lasted this long"},
      {"open-for", "DURATION", "a door that is open for longer raises an alarm; its field is open"},
      {"entry-between", "HH:MM-HH:MM", "any entry in these hours of the site's time zone raises an alarm; its field is entry"},
      {"zone", "ZONE", "with --entry-between: the time zone of the sites that have none"},
      {"add", "", "keep the rules that differ only in their figures; otherwise this changes the one that there is"},
      {"remove", "", "remove the alarms and limits of this name or pattern; --field and figures choose among them"},
      {"interval", "DURATION", "it reports this often, and is silent after three times as long"},
      {"exempt", "", "it is never called silent or offline"}, {"learn", "", "go by the rhythm that it shows, as by default"},
      {"name", "TEXT", "the name that people see; '' removes it"}, {"room", "TEXT", "its room; '' removes it"},
      {"file", "FILE", "names and rooms of many devices: CSV with the columns site, device, given_name and given_room"},
      {"encoding", "NAME", "of --file, such as windows-1252; default: what a byte-order mark names, or else UTF-8"},
      {"dry-run", "", "with --file: only tell what would change"}, {"yes", "", "do not ask before --file replaces names and rooms, or a limit covers other devices"}},
     {"ams-0042/cellar --alarm water_leak --field decoded.leakage_status --when leak",
      "'*/freezer*' --field temperature_c --above -15 --for 10m", "'*/freezer*' --field temperature_c --above -5 --add",
      "'*/freezer*' --field temperature_c --remove",
      "ams-0042/back-door --open-for 10m", "ams-0042/ --entry-between 22:00-06:00", "ams-0042/ --field entry --remove",
      "ams-0042/side-door --field forced --alarm none", "ams-0042/freezer --interval 10m", "ams-0042/fire-exit --exempt",
      "ams-0042/TQ-1004 --room 'Server room'", "--file devices.csv"}},
    {"device forget", "SITE/[DEVICE]", "Remove a device, or all of a site, from the list, and end its alarms", device_forget,
     {{"yes", "", "do not ask"}}, {"ams-0042/old-sensor", "ams-0042/"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
