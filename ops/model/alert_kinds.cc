#include "ops/model/alert_kinds.h"

#include <algorithm>

#include "common/fleet/dangers.h"

namespace edgelog::ops {
namespace kind_table {
namespace {

constexpr std::string_view names[] = {"record", "later", "today", "danger"};
constexpr std::string_view titles[] = {"On record", "Fix later", "Act today", "Danger"};
constexpr AlertClass record = AlertClass::record, later = AlertClass::later, today = AlertClass::today,
                     danger = AlertClass::danger;
constexpr Level warning = Level::warning, critical = Level::critical;

// After a change, run tools/alert_docs.py.
// clang-format off
constexpr AlarmRow alarms[] = {
    {"Smoke", danger, "", "Follow the building's fire plan now."},
    {"Gas", danger, "", "Get people out, and call the gas emergency service from outside."},
    {"Carbon monoxide", danger, "", "Get people into fresh air, and call the emergency services."},
    {"Heat", danger, "", "Follow the building's fire plan now."},
    {"Duress", danger, "", "Follow the building's plan for a call for help now."},
    {"Water leak", danger, "", "Have the water shut off, and find the leak."},
    {"Door forced", today, "forced", "Have the door checked, and read its logbook."},
    {"Door held open", today, "held_open", "Have the door closed."},
    {"Tampering", today, "tamper", "Check the device's cover and mounting."},
    {"Entry between ...", today, "", "Find out who came in, and have the building checked if nobody knows."},
    {"Open for more than ...", today, "", "Have the door closed."},
    {"Any other limit, rule or query", today, "", "Have somebody check the device or room."},
};

static_assert(std::ranges::all_of(alarm_kinds, [](const AlarmKind& kind) {
  return is_danger(kind) == (std::ranges::find(alarms, kind.title, &AlarmRow::title)->alert_class == danger);
}), "agents must know the same dangers");

constexpr FaultRow faults[] = {
    {"log_down", today, critical, "The log does not answer", "", "",
     "Start the brokers, or correct the address or login that is used for them. Sites keep their events."},
    {"no_gateway", today, critical, "No gateway carries events to the log", "", "",
     "Start edgelog-gateway and edgelog-mqtt; if both run, the gateway's /readyz names the cause. "
     "Sites keep their events meanwhile."},
    {"gateway", today, critical, "No heartbeats through {}", "gateway", "agents?show=offline",
     "Check the gateway and its MQTT server. Sites keep their events meanwhile."},
    {"paused", today, critical, "Alarms are paused after a restore", "", "",
     "Unless this is a rehearsal, run `sudo edgelog restore --take-over` on the restored server."},
    {"two_clusters", today, critical, "Two clusters claim one bucket", "", "topics",
     "Stop the copy, and run `edgelog restore --take-over` on the cluster that stays. Neither deletes until then."},
    {"held_name", today, critical, "Events wait for a deleted topic", "", "topics",
     "They may be alarms. Sites keep them until you undelete the topic, or create it afresh."},
    {"hole", today, critical, "A recovery has left a hole in what a group wrote", "", "groups",
     "If it writes there, stop its consumers, and move it back to before the hole with `edgelog group seek`. This alert ends after a week."},
    {"partition_offline", today, critical, "{} with partitions offline", "topic", "topics?show=attention",
     "Start the brokers that hold them. Sites keep their events meanwhile."},
    {"node_offline", today, critical, "{} offline", "broker", "",
     "Start the broker, or check that its advertised address can be reached from here."},
    {"disk_full", today, critical, "Disk full on {}", "broker", "topics?sort=-bytes",
     "It refuses writes. Add space, shorten a retention with `edgelog topic set`, or delete a topic."},
    {"audit", today, critical, "The audit trail cannot be written", "", "",
     "The console shows no events meanwhile. Free disk space, start the brokers, or run `edgelog audit --enable`."},
    {"log_full", today, critical, "Log full on {}", "agent", "agents?show=attention",
     "New events are being rejected. Free disk space at the site or raise the stream's limit."},
    {"blocked", today, critical, "{} blocked", "agent", "agents?show=attention",
     "Run the command that it names. Without one, check the topic, the gateway's `topics` and the gateway's log."},
    {"unwell", today, critical, "Trouble at {}", "agent", "agents?show=attention",
     "The site names the cause. Its journal has more, or `edgelog agent logs NAME` if it is managed."},
    {"twin", today, critical, "Two machines use the name of {}", "agent", "agents?show=attention",
     "An enrolled image was cloned. Stop the copy, empty its data folder and enrol it under a name of its own."},
    {"misplaced", today, critical, "Wrong site on {}", "agent", "agents?show=attention",
     "If it has moved or replaces another, confirm that with the command above. Otherwise correct its setting `site`."},
    {"register_lost", today, critical, "Viewers see nothing", "", "sites",
     "Alarms are still sent, by the sites that the agents report. Run `edgelog site rebuild --dry-run`."},
    {"muted", today, critical, "A caretaker has muted alarms at {}", "site", "",
     "They are sent when the mute ends, if they are still on. `edgelog alert unmute` ends it early."},
    {"destination_paused", today, critical, "No alarm reaches {}", "destination", "",
     "It limits how many messages it takes. Its messages wait, so pass on what is urgent."},
    {"hub", today, critical, "A hub is offline at {}", "site", "devices?show=silent",
     "Its detectors are not heard. Start it; if it is gone for good, run `edgelog device forget SITE/HUB`."},
    {"stuck", today, critical, "A detector may hide a second fire at {}", "site", "",
     "It has sent no all-clear for an hour, so it cannot raise a new alarm. Check the room, and then reset it."},
    {"lost_events", today, critical, "Events lost in the last 24 h", "", "losses?show=lost",
     "`edgelog losses --site SITE` says when and why. Remove the cause, and run `edgelog alert ack SITE`."},
    {"missed_events", today, critical, "Events were missed by {}", "sink", "losses?show=lost",
     "The log deleted them before the sink had read them. If a lake has them, `edgelog query --csv` exports them. End "
     "this alert with `edgelog alert ack SINK`."},
    {"group_overtaken", today, critical, "Retention deleted unread events of {}", "group", "groups?show=attention",
     "Start the consumers or raise the retention. `edgelog group delete` removes an unused group."},
    {"lake_wait", today, critical, "Expired events wait for a lake or a sink", "", "groups?show=attention",
     "They stay for a week at most, while a third of the disk is free. Start it, or remove the cause of its pause. "
     "If it is gone for good, run `edgelog group delete` for its group."},
    {"unreadable", today, warning, "Figures are incomplete", "", "", "Check the brokers."},
    {"offline", today, warning, "{} offline", "agent", "agents?show=offline",
     "Check the site's link and power, and whether it was revoked. `edgelog agent forget` removes a closed site."},
    {"silent", today, warning, "No heartbeat from {}", "agent", "agents?show=offline",
     "Check the site's link and any firewall on it, the gateways and their MQTT server, and this machine's clock."},
    {"site_silent", today, warning, "No events from the devices of {}", "site", "devices?show=site_silent",
     "The agent is well, but all its devices fell silent together. Check their hub or their MQTT server."},
    {"rule", today, warning, "A rule has lost its device at {}", "site", "devices?show=detectors",
     "`edgelog device list --show detectors --site SITE` names it. Repair it, or set the rule for its new name and run "
     "`edgelog device forget` for the old one."},
    {"rule_field", today, warning, "A rule has lost its field at {}", "site", "devices?show=detectors",
     "The device goes on sending without it, so the rule raises nothing. `edgelog device list --show detectors --site "
     "SITE` names it. Correct the mapping, or the rule's field."},
    {"rule_zone", today, warning, "A night rule has no time zone at {}", "site", "sites",
     "Its hours are those of UTC. Give the site the label zone, or set the rule again with `--zone`."},
    {"devices", later, warning, "Too many devices at {}", "site", "devices",
     "Further ones are not watched. Correct the mapping's device names, then run `edgelog device forget SITE/`."},
    {"detector", today, warning, "A field looks like an alarm, but raises none", "", "devices?show=detectors",
     "Say what it means: `edgelog device set DEVICE --field FIELD --alarm KIND --when VALUE`, or `--alarm none`."},
    {"watch", today, warning, "Alerts or devices are not watched", "", "",
     "See the log of `edgelog watch`. `edgelog alert test` tries the destinations of alerts."},
    {"catching_up", today, warning, "Backlog at {}", "agent", "agents?show=backlog",
     "If it does not drain and no other alert says why, the site's link is too slow for its events."},
    {"order", later, warning, "New settings failed at {}", "agent", "agents?show=attention",
     "The site runs its earlier settings. Correct the bundle and run `edgelog fleet apply` again."},
    {"upgrade", later, warning, "An upgrade failed at {}", "agent", "agents?show=attention",
     "The site runs its earlier version. Remove the cause, and run `edgelog fleet upgrade` again. Or give the "
     "version up with `edgelog fleet upgrade --withdraw`."},
    {"throttled", later, warning, "{} held to the site rate", "agent", "agents?show=attention",
     "Its backlog waits at the site. Find the device that sends so much, or raise `site_rates` at the gateways."},
    {"limit", today, warning, "Clients refused by a limit of {}", "broker", "",
     "Correct the client that it names, or raise that setting of the broker."},
    {"clock", later, warning, "Wrong clock on {}", "agent", "agents?show=clock",
     "Set up NTP at the site. Without it, events between two power cuts offline get uncertain times."},
    {"server_clock", today, warning, "Wrong clock on {}", "server", "agents?show=clock",
     "Set that server's clock, and do not expire topics meanwhile. If it is right, check the sites' NTP server."},
    {"receiver", today, warning, "Commands wait at {}", "agent", "agents",
     "Start the hub or device that takes them, or correct the site's [[command]] table. They wait until they expire."},
    {"mapping_advice", later, warning, "Sensors need your attention at {}", "agent", "agents",
     "Follow its advice. An undecided heat sensor raises no fire alarm."},
    {"in_memory", later, warning, "Events wait in memory at {}", "agent", "agents",
     "A power cut loses them. Mount a writable partition at the agent's data folder."},
    {"under_replicated", today, warning, "{} under-replicated", "topic", "topics?show=attention",
     "Restart no further broker until the replicas are in sync."},
    {"disk", today, warning, "Disk almost full on {}", "broker", "topics?sort=-bytes",
     "Add space, or shorten the retention with `edgelog topic set`."},
    {"backup", today, warning, "The last backup failed", "", "", "Remove the cause that it names, and run the backup again."},
    {"backup_overdue", today, warning, "A backup is overdue", "", "",
     "See `journalctl -u edgelog-backup`, or your own job. If you back up less often, say so with `edgelog backup --every`."},
    {"restored", today, warning, "The server may have lost recent changes", "", "",
     "Repeat what you did after its copy was made: removals of users, new passwords, revocations, moves of agents, and "
     "`edgelog fleet upgrade --withdraw`. This alert ends after a day."},
    {"former_log", later, warning, "A restore has left {} on this machine", "former log", "",
     "Retention and deletions do not reach the events in it. Delete the folder once all is well."},
    {"unmarked_viewers", later, warning, "Viewers from version 0.5 are not marked as upgraded", "", "",
     "Run `edgelog audit --enable` once all servers are upgraded."},
    {"bucket", today, warning, "The bucket needs attention", "", "topics",
     "Remove the cause that it names. Records stay on the brokers' disks until they are uploaded."},
    {"overdue", later, warning, "Events past their retention in {}", "topic", "topics",
     "A long stop, a restore or a jump of the clock did not count. `edgelog topic expire` erases them."},
    {"leaving", later, warning, "{} being removed", "broker", "",
     "`edgelog broker remove` shows the progress; `edgelog broker readmit` cancels it."},
    {"group_lag", today, warning, "{} more than 5 min behind", "consumer group", "groups?show=attention",
     "Start or add consumers; a group without any loses its offsets, by default after 7 days. "
     "`edgelog group delete` removes an unused group."},
    {"group_expiring", today, warning, "The offsets of {} are about to expire", "idle group", "groups",
     "Its consumers would then repeat or skip events. Start one, or raise the brokers' `group.offsets_retention`. "
     "`edgelog group delete` removes an unused group."},
    {"unheard", today, warning, "{} unable to hear for 15 min or more", "agent", "sites",
     "What devices send may be lost. Remove the cause that it names; `edgelog losses --site SITE` has each period."},
    {"dead_letters", later, warning, "Dead letters are arriving", "", "losses?show=dead_letters",
     "Follow each reason: correct the device, mapping, query or destination, and run `edgelog replay`."},
    {"connector", today, warning, "{} not running", "connector", "connectors?show=attention", "Remove the cause that it names."},
    {"query", today, warning, "{} not running", "query", "queries?show=attention", "Remove the cause that it names."},
    {"connector_warning", later, warning, "{} running with a warning", "connector", "connectors", "Follow its advice."},
    {"query_warning", record, warning, "{} running with a warning", "query", "queries", "Follow its advice; its results may mislead."},
    {"worker", today, warning, "No status from {}", "worker", "connectors",
     "Start edgelog-connect or edgelog-streams there. If you have removed it, run `edgelog worker forget NAME`, or "
     "take its address out of `workers`."},
    {"twin_workers", today, warning, "Workers share {}", "name", "connectors",
     "Give each machine a host name of its own, or each worker its own `--announce`, and restart the workers."},
    {"pipeline", today, warning, "{} not following the pipeline", "worker", "connectors",
     "Their jobs go on as they were. Remove the cause, and run `sudo edgelog apply FOLDER`."},
};
// clang-format on

}  // namespace
}  // namespace kind_table

std::string_view class_name(AlertClass alert_class) { return kind_table::names[static_cast<std::size_t>(alert_class)]; }

std::string_view class_title(AlertClass alert_class) {
  return kind_table::titles[static_cast<std::size_t>(alert_class)];
}

std::optional<AlertClass> class_named(std::string_view name) {
  const auto* const found = std::ranges::find(kind_table::names, name);
  if (found == std::end(kind_table::names)) return std::nullopt;
  return static_cast<AlertClass>(found - kind_table::names);
}

std::span<const FaultRow> fault_rows() { return kind_table::faults; }

const FaultRow* find_fault_row(std::string_view kind) {
  for (const FaultRow& row : fault_rows())
    if (row.kind == kind) return &row;
  return nullptr;
}

AlertClass class_of_fault(std::string_view kind) {
  const FaultRow* const row = find_fault_row(kind);
  return row ? row->alert_class : AlertClass::today;
}

const AlarmRow& alarm_row(std::string_view title) {
  constexpr std::string_view any_end = "...";  // for the times in the title of a rule for doors
  for (const AlarmRow& row : kind_table::alarms) {
    if (row.title == title) return row;
    if (row.title.ends_with(any_end) && title.starts_with(row.title.substr(0, row.title.find(any_end)))) return row;
  }
  return std::span(kind_table::alarms).back();
}

int alarm_rank(std::string_view title) { return static_cast<int>(&alarm_row(title) - kind_table::alarms); }

}  // namespace edgelog::ops
