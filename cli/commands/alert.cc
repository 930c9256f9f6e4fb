#include "cli/commands/alert.h"

#include <fmt/core.h>

#include <set>

#include "cli/commands/alert_losses.h"
#include "cli/commands/call.h"
#include "cli/commands/device.h"
#include "cli/fleet/signer.h"
#include "common/config/quantity.h"
#include "common/fleet/alarm_kinds.h"
#include "common/text/strings.h"
#include "ops/devices/alarm_devices.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/readings.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/alerts.h"

namespace edgelog::ops::cli {
namespace {

std::string minute_text(std::int64_t ms) { return local_time_text(ms).substr(0, 16); }

std::string some_of(const std::vector<std::string>& names, std::int64_t count) {
  constexpr std::ptrdiff_t named_max = 10;
  const std::vector<std::string> first(names.begin(), names.begin() + std::min(std::ssize(names), named_max));
  return joined(first) +
         (count > std::ssize(first) ? fmt::format(" and {} more", count_text(count - std::ssize(first))) : "");
}

Result<Snapshot> survey_alerts(Call& call, bool history) {
  auto snapshot = call.survey({.fleet = true, .history = history, .losses = false});
  if (!snapshot || call.cluster().topic(alerts_topic)) return snapshot;
  return Error{
      Code::not_found,
      fmt::format(
          "there is no topic {}, or this login may not see it; `edgelog watch` keeps the alerts there, so start that",
          alerts_topic)};
}

// Takes the name of a site or of one of its agents.
Result<std::string> site_named(const Snapshot& snapshot, const std::string& name) {
  if (find_named(snapshot.buildings, name)) return name;
  if (const Agent* agent = find_named(snapshot.agents, name); agent && !agent->site().empty()) return agent->site();
  const auto is_its = [&](const auto& notice) { return notice->site == name; };
  if (presence_of(snapshot).contains(name) || std::ranges::any_of(snapshot.alarms, is_its) ||
      std::ranges::any_of(snapshot.notices, is_its))
    return name;
  return Error{Code::not_found, fmt::format("there is no site \"{}\"; `edgelog agent list` shows all", name)};
}

std::string alarm_detail(const Notice& alarm) {
  std::string detail = alarm.event
                           ? alarm.event->key.value_or("") + ' ' + alarm.event->value.value_or("").substr(0, 120)
                           : alarm.device_key;
  if (alarm.event_unreadable) detail += detail.empty() ? "(unreadable)" : " (unreadable)";
  const auto add = [&](const std::string& part) { detail += (detail.empty() || part.empty() ? "" : "; ") + part; };
  add(alarm.device);
  if (!alarm.alarm.taken_by.empty()) add("taken by " + alarm.alarm.taken_by);
  add(alarm.alarm.taken_note);
  add(alarm.note);
  for (const std::string& doubt : doubts_of(alarm)) add(doubt);
  return detail;
}

Cells notice_cells(const Notice& notice, std::int64_t now_ms) {
  const std::string state = notice.open                   ? (notice.alarm.taken_by.empty() ? "Open" : "Taken")
                            : notice.ended_by == "ack"    ? "Acknowledged"
                            : notice.ended_by == "repeat" ? "Repeated"
                            : notice.ended_by == "rule"   ? "Rule changed"
                                                          : "Over";
  const std::string detail =
      notice.is_alarm()
          ? alarm_detail(notice)
          : Finding{"", notice.event ? notice.event->key.value_or("") : notice.subject, notice.note}.text();
  return {notice.is_alarm() ? notice.cause : "-",
          label(notice.level_name()),
          notice.title(),
          notice.site.empty() ? "-" : notice.site,
          state,
          minute_text(notice.since_ms),
          duration_text(std::max<std::int64_t>(0, (notice.ended_ms < 0 ? now_ms : notice.ended_ms) - notice.since_ms)),
          detail.empty() ? "-" : detail,
          std::string(class_title(notice.alert_class()))};
}

Status alert_list(Call& call) {
  NoticeQuery query{call.text("show", "open"), call.text("site"), call.text("text")};
  if (const auto tried = list(Notices{}, query); !tried) return Error{Code::invalid, "--" + tried.error().what};
  std::int64_t limit = 1000;
  TRY(call.number("limit", limit, {1, AlertLog::notices_max}));
  const auto snapshot = TAKE(survey_alerts(call, true));
  if (!query.site.empty()) {
    const auto site = TAKE(site_named(snapshot, query.site));
    query.site = site;
  }
  // The list of devices may be long, so it is read only when it is needed. A login may not see it at all.
  std::optional<Registry> registry;
  Status devices_read = Ok{};
  const auto listed = [&]() -> const Registry& {
    if (!registry) devices_read = read_devices(call, query.site, registry.emplace());
    return *registry;
  };
  AlarmDevices devices;
  devices.expect(snapshot.notices);
  query.device_text = [&](const Notice& notice) { return devices.find(listed(), notice).text(); };
  const Notices rows = list(snapshot.notices, query)->rows;
  std::vector<Notice> notices = copies_of(rows, 0, limit);
  Status fetched = fetch_alarm_events(call.cluster(), notices);
  for (Notice& notice : notices)
    if (notice.is_alarm() && (registry || !notice.event)) devices.name(listed(), notice);
  if (!devices_read && devices_read.error().code == Code::timeout) fetched = devices_read;
  name_unusable_devices(call, notices);
  std::vector<Cells> table{{"ID", "LEVEL", "WHAT", "SITE", "STATE", "BEGAN", "LASTED", "DETAIL", "CLASS"}};
  for (const Notice& notice : notices) {
    if (call.has("json")) TRY(print_json([&](Document& out) { describe(out, notice); }));
    table.push_back(notice_cells(notice, snapshot.at_ms));
  }
  if (!call.has("json")) print_table(std::move(table));
  if (std::ssize(rows) > limit)
    tell(fmt::format("These are the newest {} of {}; --limit shows more.", count_text(limit),
                     count_text(std::ssize(rows))));
  if (!fetched) tell("edgelog: some devices and values are missing: " + fetched.error().what);
  if (!fetched && fetched.error().code == Code::timeout) call.exit_code = 1;
  if (snapshot.watch.paused) return Error{Code::io, fmt::format("this list is old, because {}", paused_watch_text)};
  if (!snapshot.watch.stopped(snapshot.at_ms)) return Ok{};
  return Error{Code::io, fmt::format("this list is {} old, because `edgelog watch` has stopped",
                                     duration_text(snapshot.at_ms - snapshot.watch.written_ms))};
}

Status await_effect(Call& call, const std::set<std::string>& ids) {
  const auto is_chosen = [&](const auto& alarm) {
    return ids.contains(alarm->cause) && (!call.has("take") || alarm->alarm.taken_by.empty());
  };
  Survey survey(call.cluster(), {.fleet = true, .losses = false},
                [](const std::string&, std::int64_t) { return true; });
  for (const Instant end = io::boottime_now() + seconds(30); io::boottime_now() < end;
       call.cluster().pause(milliseconds(200))) {
    const auto snapshot = TAKE(survey.take());
    if (snapshot.unreadable.empty() && std::ranges::none_of(snapshot.alarms, is_chosen)) return Ok{};
    if (snapshot.watch.paused)
      return Error{Code::io, fmt::format("the acknowledgement is stored, but {}", paused_watch_text)};
    show_progress("Waiting for edgelog watch");
  }
  return Error{Code::timeout,
               "the acknowledgement is stored, but `edgelog watch` has not acted on it; it will once it runs"};
}

// Mail names only the first alarm of a door that keeps being forced, so its id stands for the one that has replaced it.
std::string present_name(const Snapshot& snapshot, const std::string& name) {
  const auto named = std::ranges::find(snapshot.notices, name, &Notice::cause);
  if (named == snapshot.notices.end() || (*named)->ended_by != "repeat" || (*named)->is_urgent()) return name;
  const auto source = [](const Notice& one) {
    return std::tuple(one.site, one.subject, one.alarm.source_hash(), one.alarm.sender);
  };
  for (const auto& alarm : snapshot.alarms)
    if (source(*alarm) == source(**named)) return alarm->cause;
  return name;
}

Status acknowledge_alarms(Call& call, const std::set<std::string>& ids) {
  if (ids.empty()) return Ok{};
  const bool takes = call.has("take");
  TableWriter writer(call.cluster(), alerts_topic);
  const Acknowledgement acknowledgement{author_name(), call.text("note"), takes, takes};
  call.concerned = (takes ? "took alarm " : "alarm ") + some_of({ids.begin(), ids.end()}, std::ssize(ids));
  for (const std::string& id : ids) writer.put(acknowledgement_key(id, acknowledgement), encode(acknowledgement));
  TRY(writer.flush());
  return await_effect(call, ids);
}

Status alert_ack(Call& call) {
  if (call.text("note").size() > 1000) return Error{Code::invalid, "--note: expected up to 1,000 bytes"};
  const bool takes = call.has("take");
  if (takes && call.has("force"))
    return Error{Code::invalid, "expected either --take, which leaves a state open, or --force, which ends it"};
  const auto snapshot = TAKE(survey_alerts(call, true));
  const std::string name = present_name(snapshot, call.words[0]);
  std::set<std::string> ids, sites;
  std::int64_t still_on = 0;
  for (const auto& alarm : snapshot.alarms) {
    if (alarm->cause != name && alarm->site != name && alarm->subject != name &&
        alarm->alarm.key_hash != alarm_key_hash(name) && alarm->alarm.source_hash() != alarm_key_hash(name))
      continue;
    if (alarm->is_still_on() && !call.has("force") && !takes)
      ++still_on;
    else
      ids.insert(alarm->cause);
    if (ids.contains(alarm->cause) && !alarm->site.empty()) sites.insert(alarm->site);
  }
  const std::string left = fmt::format(
      "{} still on, and will end when the device or query says so; if that is gone for good, pass --force. To say that "
      "you are on it, pass --take",
      still_on == 1 ? "1 alarm is" : plural(still_on, "alarm") + " are");
  call.concerned_sites.assign(sites.begin(), sites.end());
  TRY(acknowledge_alarms(call, ids));
  const bool may_name_losses = !takes && (ids.empty() || sites.contains(name));
  const auto losses = TAKE(may_name_losses ? acknowledge_losses(call, name) : Result<std::int64_t>(0));
  if (ids.empty() && losses == 0 && still_on > 0) return Error{Code::locked, left};
  if (ids.empty() && losses == 0)
    return Error{
        Code::not_found,
        fmt::format(
            "no open alarm has the id, site, device or title \"{}\", and no loss; `edgelog alert list` shows all",
            name)};
  if (still_on > 0) tell(left);
  if (call.has("force") && !ids.empty())
    tell(
        "A device that is stuck raises its alarm again; `edgelog alert mute SITE/DEVICE --alarm KIND` keeps that "
        "quiet.");
  std::vector<std::string> parts;
  if (!ids.empty()) parts.push_back(plural(std::ssize(ids), "alarm"));
  if (losses > 0) parts.push_back(plural(losses, "cause") + " of losses");
  return call.done((takes ? "Took " : "Acknowledged ") + joined(parts),
                   {{"alarms", std::ssize(ids)}, {"still_on", still_on}, {"losses", losses}});
}

// Takes the field or the title of a kind. Other texts are the title of a query's alarm or the field of a limit.
std::string alarm_title_of(const std::string& given) {
  std::string word = text::lower_case(given);
  std::ranges::replace(word, '-', '_');
  for (const AlarmKind& kind : alarm_kinds)
    if (word == kind.field || word == text::lower_case(kind.title)) return std::string(kind.title);
  return std::string(word == "forced" ? forced_title : word == "held_open" ? held_open_title : given);
}

// Gives the mute its site, keys and title. The key of a query's alarm is in no list, so that must be open.
Status aim_at_device(Call& call, const Snapshot& snapshot, Mute& mute) {
  const std::string& name = call.words[0];
  if (call.has("alarms") || name.ends_with('/') || call.text("alarm").empty())
    return Error{Code::invalid, "expected SITE/DEVICE with --alarm KIND, or SITE with --alarms for all of a site"};
  mute.alarm = alarm_title_of(call.text("alarm"));
  mute.keys = {alarm_key_hash(name)};
  std::set<std::string> known;
  for (const auto& alarm : snapshot.alarms) {
    if (alarm->alarm.source_hash() != mute.keys[0] || alarm->site.empty()) continue;
    mute.site = alarm->site;
    known.insert(alarm->subject);
  }
  const auto devices = choose_devices(call, name);
  if (mute.site.empty()) TRY(devices);
  if (devices) {
    mute.site = devices->front().site;
    std::set<std::int64_t> others;
    for (const std::string& key : devices->front().keys)
      others.insert({alarm_key_hash(key), alarm_key_hash(detector_key(key))});
    std::ranges::remove_copy(others, std::back_inserter(mute.keys), alarm_key_hash(name));
    for (const DetectorRow& one : devices->front().detectors) known.insert(one.detector.title);
  }
  const auto is_covered = [&](const std::string& title) { return mute.has_title(title); };
  const bool is_kind = std::ranges::count(alarm_kinds, mute.alarm, &AlarmKind::title) > 0;
  if (is_kind || mute.alarm == forced_title || mute.alarm == held_open_title || std::ranges::any_of(known, is_covered))
    return Ok{};
  return Error{Code::invalid,
               fmt::format("--alarm: expected a kind such as tamper, the field of a limit, or the title of one of this "
                           "device's alarms{}, got \"{}\"",
                           known.empty() ? "" : " (" + joined({known.begin(), known.end()}) + ")", mute.alarm)};
}

Status alert_mute(Call& call) {
  constexpr std::size_t why_bytes_max = 200;
  const auto time = config::parse_duration(call.text("for"));
  if (!time || *time < seconds(1) || *time > seconds(30 * 86'400))
    return Error{Code::invalid, fmt::format("--for: expected 1s to 30d, such as 4h, got \"{}\"", call.text("for"))};
  if (call.text("why").empty() || call.text("why").size() > why_bytes_max)
    return Error{Code::invalid, "--why: expected a reason of up to 200 bytes, which others see in `edgelog status`"};
  const auto snapshot = TAKE(survey_alerts(call, false));
  Mute mute{"", call.text("why"), author_name(), io::wall_now().value() + to_millis(*time), call.has("alarms")};
  if (call.has("alarm")) {
    TRY(aim_at_device(call, snapshot, mute));
  } else if (const auto site = site_named(snapshot, call.words[0])) {
    mute.site = *site;
  } else if (call.words[0].find('/') != std::string::npos) {
    return Error{Code::not_found, site.error().what + ". A device needs --alarm KIND, such as --alarm tamper"};
  } else {
    return site.error();
  }
  TableWriter writer(call.cluster(), alerts_topic);
  writer.put(mute_key(mute), encode(mute));
  TRY(writer.flush());
  if (Notice{std::string(alarm_kind), mute.alarm}.is_in_air())
    tell(
        "If this detector's alarm was sent before, its next onset is sent too. Only a site's mute with --alarms hides "
        "that.");
  const std::string until = minute_text(mute.until_ms);
  return call.done(
      !mute.of_site()
          ? fmt::format("Muted {} at {} until {}. Its other alarms are still sent.", mute.alarm, call.words[0], until)
          : fmt::format("Muted {} until {}. {}", mute.site, until,
                        mute.alarms ? "Alarms that begin meanwhile reach nobody." : "Its alarms are still sent."),
      {{"until_ms", mute.until_ms}});
}

// It also ends what caretakers have muted.
Status alert_unmute(Call& call) {
  const auto snapshot = TAKE(survey_alerts(call, false));
  const Agent* agent =
      find_named(snapshot.buildings, call.words[0]) ? nullptr : find_named(snapshot.agents, call.words[0]);
  const std::string& name = agent ? agent->site() : call.words[0];
  const std::string title = alarm_title_of(call.text("alarm"));
  TableWriter writer(call.cluster(), alerts_topic);
  std::int64_t ended = 0;
  std::set<std::string> left;
  for (const Mute& mute : snapshot.mutes) {
    if (mute.site != name && std::ranges::count(mute.keys, alarm_key_hash(name)) == 0) continue;
    if (mute.alarm == title) {
      writer.put(mute_key(mute), std::nullopt);
      ++ended;
    } else if (!mute.of_site()) {
      left.insert(mute.alarm);
    }
  }
  const std::string rest =
      fmt::format("--alarm ends the mutes of single devices: {}", joined({left.begin(), left.end()}));
  if (ended == 0)
    return Error{Code::not_found, fmt::format("\"{}\" is not muted{}; {}", name, title.empty() ? "" : " for " + title,
                                              left.empty() ? "`edgelog status` shows the sites that are" : rest)};
  TRY(writer.flush());
  if (!left.empty()) tell(printable(rest));
  return call.done(title.empty() ? "Unmuted " + name : fmt::format("Unmuted {} at {}", title, name));
}

void add_alarm_lines(std::vector<std::string>& lines, const Notices& alarms, AlertClass alert_class) {
  std::map<std::pair<int, std::string>, std::set<std::string>> sites;  // by rank and title
  for (const auto& alarm : alarms)
    if (alarm->alert_class() == alert_class)
      sites[{alarm_rank(alarm->subject), alarm->subject}].insert(alarm->site.empty() ? "topic " + alarm->topic
                                                                                     : alarm->site);
  for (const auto& [title, names] : sites)
    lines.push_back(
        fmt::format("{:<10}{}: {}", "Alarm", title.second, some_of({names.begin(), names.end()}, std::ssize(names))));
  if (!sites.empty()) lines.push_back(fmt::format("{:<10}`edgelog alert list` names the devices.", ""));
}

void print_class(const Snapshot& snapshot, AlertClass alert_class) {
  std::vector<std::string> lines;
  add_alarm_lines(lines, snapshot.alarms, alert_class);
  for (const Alert& alert : snapshot.alerts) {
    if (class_of_fault(alert.kind) != alert_class) continue;
    lines.push_back(fmt::format("{:<10}{}: {}", alert.critical ? "Critical" : "Warning", alert.title, alert.detail));
    lines.push_back(fmt::format("{:<10}{}", "", alert.remedy));
  }
  if (!lines.empty()) print_line(fmt::format("\n{}:", class_title(alert_class)));
  for (const std::string& line : lines) print_line(printable(line));
}

bool is_refilling(const Agent& agent) {
  return std::ranges::count(agent.report->streams, std::string_view("refilling"), &Stream::state) > 0;
}

// To a broker, a snapshot looks like a restart. Only the sites notice that the log went back.
std::int64_t loss_noticed_ms(const Snapshot& snapshot) {
  std::int64_t at_ms = snapshot.watch.refilled_ms;
  for (const Agent& agent : snapshot.agents)
    if (is_refilling(agent)) at_ms = std::max(at_ms, agent.report->seen_ms);
  return at_ms;
}

}  // namespace

void print_attention(const Snapshot& snapshot) {
  const auto active = std::ranges::count_if(
      snapshot.alerts, [](const Alert& alert) { return class_of_fault(alert.kind) > AlertClass::record; });
  if (!snapshot.alarms.empty()) print_line(plural(std::ssize(snapshot.alarms), "open alarm"));
  if (active > 0) print_line(plural(active, "active alert"));
  if (active == 0 && snapshot.alarms.empty()) print_line("No active alerts");
  for (const AlertClass each : {AlertClass::danger, AlertClass::today, AlertClass::later, AlertClass::record})
    print_class(snapshot, each);
}

// A site is done once it has been in contact since the log went back, and none of its streams refills.
void print_refill(Call& call, const Snapshot& snapshot) {
  if (snapshot.agents.empty()) return;
  const auto if_recent = [&](std::int64_t at_ms) -> std::int64_t {
    constexpr std::int64_t shown_ms = 7 * 86'400'000LL;
    return snapshot.at_ms - at_ms < shown_ms ? at_ms : unknown;
  };
  const std::int64_t restored_ms = if_recent(last_restore_ms(call.cluster(), snapshot.nodes));
  const std::int64_t noticed_ms = restored_ms >= 0 ? restored_ms : if_recent(loss_noticed_ms(snapshot));
  std::vector<std::string> waiting;
  for (const Agent& agent : snapshot.agents)
    if (is_refilling(agent) || agent.report->seen_ms < (agent.connected() ? restored_ms : noticed_ms))
      waiting.push_back(agent.name);
  if (waiting.empty() && noticed_ms < 0) return;
  const std::int64_t all = std::ssize(snapshot.agents);
  print_line(
      printable(fmt::format("Refill    {} of {} done{}{}", count_text(all - std::ssize(waiting)), plural(all, "site"),
                            waiting.empty() ? "" : "; waiting for ", some_of(waiting, std::ssize(waiting)))));
}

void print_coverage(const Snapshot& snapshot) {
  constexpr std::size_t mutes_max = 20;
  for (const Mute& mute : std::span(snapshot.mutes).first(std::min(snapshot.mutes.size(), mutes_max)))
    print_line(
        printable(fmt::format("Muted     {}{} until {} by {}: {}",
                              mute.of_site() ? mute.site : fmt::format("{} of one device at {}", mute.alarm, mute.site),
                              mute.alarms ? " and its alarms" : "", minute_text(mute.until_ms), mute.by, mute.why)));
  if (snapshot.mutes.size() > mutes_max)
    print_line(fmt::format("Muted     {} more", snapshot.mutes.size() - mutes_max));
  const WatchState& watch = snapshot.watch;
  if (watch.destinations == 0)
    return print_line("Alerts    go to nobody; add a [[notify]] table to the settings of edgelog watch");
  if (watch.uncovered_count > 0)
    print_line(printable(fmt::format("Alerts    no destination covers {}: {}", plural(watch.uncovered_count, "site"),
                                     some_of(watch.uncovered, watch.uncovered_count))));
  if (watch.pipeline_uncovered)
    print_line("Alerts    every destination has labels, so none hears of the servers, or of alarms without a site");
}

// clang-format off
std::vector<Command> alert_commands() {
  return {
    {"alert list", "", "List the open alarms and faults, or their history", alert_list,
     {{"show", "open|all|alarms|faults", "which ones; default: the first. The others include those that have ended"},
      {"site", "NAME", "only those of this site"}, {"text", "TEXT", "only those with this in the title, note, device, site or labels"},
      {"limit", "N", "the newest N; default: 1000"}},
     {"", "--show alarms --site ams-0042"}},
    {"alert ack", "ALARM", "End or take the alarms with this id, site, device or title; or acknowledge losses", alert_ack,
     {{"take", "", "say that you are on it; that stops its reminders, and ends only what has no all-clear"},
      {"force", "", "also end those that a device or query still reports as on"}, {"note", "TEXT", "for those who get its messages"}},
     {"3f9c01d27be4", "ams-0042/kitchen --take --note 'on my way'", "ams-0042/back-door", "ams-0042", "lost_events"}},
    {"alert mute", "SITE[/DEVICE]", "Send no faults of a site, or one kind of alarm of a device, for some time", alert_mute,
     {{"for", "DURATION", "how long, up to 30d; required"}, {"why", "TEXT", "the reason, which others see; required"},
      {"alarms", "", "send none of the site's alarms either"},
      {"alarm", "KIND", "of a device: a kind such as tamper, the field of a limit, or an alarm's title"}},
     {"ams-0042 --for 4h --why 'new switch'", "ams-0042 --for 30m --why 'testing the detectors' --alarms",
      "ams-0042/hall --alarm tamper --for 7d --why 'its lid is broken'"}},
    {"alert unmute", "SITE[/DEVICE]", "End a mute early", alert_unmute,
     {{"alarm", "KIND", "the mute of this kind of alarm, at one device or at each of a site"}},
     {"ams-0042", "ams-0042/hall --alarm tamper"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
