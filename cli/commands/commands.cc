#include "cli/commands/commands.h"

#include <algorithm>

#include "cli/commands/alert.h"
#include "cli/commands/device.h"
#include "cli/commands/flow.h"
#include "cli/commands/import.h"
#include "cli/commands/pipeline.h"
#include "cli/commands/query.h"
#include "cli/commands/replay.h"
#include "cli/commands/send.h"
#include "cli/commands/worker.h"
#include "ops/kafka/roles.h"

namespace edgelog::ops::cli {
namespace {

constexpr Flag yes_flag{"yes", "", "do not ask"};
constexpr Flag dry_run_flag{"dry-run", "", "only tell what would happen"};
constexpr Flag deleted_id_flag{"id", "ID", "which one, if `topic list --deleted` shows several of that name"};
constexpr Flag retention_flag{"retention", "AGE", "how long events are kept: 12h, 90d, unlimited"};
constexpr Flag password_flag{"password-file", "FILE",
                             "has the password; if it is missing, it is created with a new one"};
constexpr Flag register_flag{
    "dir", "DIR", "the folder with the register of sites; default: $EDGELOG_ENROL_DIR, /var/lib/edgelog-enrol"};

std::vector<Flag> list_flags(std::string_view filters, std::string_view figures) {
  return {{"show", filters, "which ones; default: the first"},
          {"sort", figures, "smallest first; --sort=-FIGURE: largest first"},
          {"text", "TEXT", "only those with this in their name"},
          {"names", "", "print only the names"}};
}

std::vector<Flag> site_list_flags() {
  std::vector<Flag> flags = list_flags("all|attention|alarms", "urgency|name");
  flags.push_back({"label", "NAME=VALUE", "only those with this label; may be repeated"});
  return flags;
}

std::vector<Flag> loss_flags() {
  std::vector<Flag> flags = list_flags("all|lost|dead_letters", "name|latest|events");
  flags.push_back({"site", "SITE", "tell whether this site's events are all there"});
  flags.push_back({"from", "TIME", "with --site: an age (7d) or a time; default: 30 days before --to"});
  flags.push_back({"to", "TIME", "with --site: the period's end; default: now"});
  return flags;
}

std::vector<Flag> agent_list_flags() {
  std::vector<Flag> flags = list_flags("all|attention|alarms|offline|backlog|lost|clock",
                                       "name|urgency|devices|seen|backlog|bytes|oldest|rate|eta|lost");
  flags.push_back({"label", "NAME=VALUE", "only those with this label from sites.csv; may be repeated"});
  return flags;
}

Status misplaced_console(Call&) { return Error{Code::invalid, "flags go after the word: edgelog console --help"}; }

std::vector<Flag> topic_list_flags() {
  std::vector<Flag> flags = list_flags("events|all|attention", "name|rate|bytes|events|retention|partitions");
  flags.push_back({"deleted", "", "list what the bucket keeps of deleted topics instead"});
  return flags;
}

// clang-format off
std::vector<Command> fleet_commands() {
  return {
    {"status", "", "Show what needs attention; exit code 1 if anything does", status,
     {workers_flag,
      {"fail-on", "later|today|danger", "exit with 1 only for this class and more urgent ones; default: the first"}},
     {"", "--fail-on today", "--json | jq .alerts"}},
    {"console", "", "Serve the web console and Prometheus metrics", misplaced_console, {}, {"--help"}},
    {"setup", "HOST", "Make this machine a secured server", nullptr,
     {{"names", "NAME,...", "more names for its certificates"}, {"add", "HOST,...", "form a cluster with these servers"},
      {"join", "CODE", "join the server that printed this code"},
      {"from", "FOLDER", "recover a lost server from its backup folder"},
      {"lake", "TOPIC,...", "keep these topics as tables for SQL"}, {"renew-secrets", "", "replace the passwords, tokens and CAs that setup has made"}},
     {"log.example.org"}, {"edgelog-setup"}},
    {"site list", "", "List the buildings with their agents, alarms and devices", site_list,
     site_list_flags(),
     {"", "--label region=north"}},
    {"site describe", "SITE", "Show a building's agents, labels and viewers", site_describe, {}, {"amsterdam-west"}},
    {"site rebuild", "", "Record the sites that agents report, after that record was lost", site_rebuild,
     {dry_run_flag, yes_flag}, {"--dry-run", ""}},
    {"agent list", "", "List the agents with their backlog, problems first", agent_list,
     agent_list_flags(), {"--show backlog --sort=-backlog", "--show offline --names", "--label region=north"}},
    {"agent describe", "AGENT", "Show an agent's streams and losses", agent_describe, {}, {"ams-0042"}},
    {"agent move", "AGENT", "Record that an agent serves this site from now on", agent_move,
     {{"site", "NAME", "the site's name in the keys of its events; required"},
      {"dry-run", "", "only say who would gain or lose sight of what"}},
     {"ams-0042 --site amsterdam-west", "ams-0042 --site amsterdam-west --dry-run"}},
    {"agent forget", "AGENT", "Remove a closed site from the fleet", agent_forget, {yes_flag}, {"ams-0042"}},
    {"agent invite", "NAME [NAME...]", "Print the code with which a new site enrols", nullptr,
     {{"site", "NAME", "the site's name in the keys of its events; default: as before, at first the agent's name"},
      {"valid", "DURATION", "how long the code works; default: 24h"},
      {"replace", "", "invite an enrolled site again; its key works until the new code is used"},
      {"code-only", "", "print only the code"},
      {"dry-run", "", "only say who would gain or lose sight of what"}, register_flag},
     {"ams-0042 --site amsterdam-west", "ams-0042 --replace --site rotterdam --dry-run"}, {"edgelog-enrol", "invite"}},
    {"agent revoke", "NAME", "Disconnect a site and void its certificates", nullptr,
     {{"force", "", "also a name that this server does not know"}, register_flag}, {"ams-0042"}, {"edgelog-enrol", "revoke"}},
    {"agent enrolled", "", "List invited, enrolled and revoked sites", nullptr,
     {register_flag, {"json", "", "print JSON, one object a line"}}, {""},
     {"edgelog-enrol", "list"}},
    {"losses", "", "List lost events and dead letters, or what one site missed", loss_list,
     loss_flags(), {"--show lost --text ams-", "--site ams --from 2026-11-01 --to 2026-12-01"}},
  };
}

std::vector<Command> log_commands() {
  return {
    {"topic list", "", "List topics with rate, size and retention", topic_list,
     topic_list_flags(), {"--show all --sort=-bytes", "--deleted"}},
    {"topic describe", "TOPIC", "Show a topic's partitions and settings", topic_describe, {}, {"doors"}},
    {"topic create", "TOPIC [KEY=VALUE...]", "Create a topic", topic_create,
     {{"partitions", "N", "default: the broker's"}, {"replicas", "N", "default: the broker's"}, retention_flag,
      {"compact", "", "keep only the last event of each key"}, {"if-absent", "", "succeed if the topic exists"},
      {"commands", "AGE", "gateways forward its records to the sites as commands, which may wait so long: 1s to 7d"}},
     {"lifts --partitions 3 --retention 90d", "setpoints --commands 12h", "pictures max.message.bytes=9000000"}},
    {"topic set", "TOPIC [KEY=VALUE...]", "Change a topic; KEY= restores the default", topic_set,
     {{"partitions", "N", "raise the number of partitions"}, retention_flag,
      {"commands", "AGE", "declare it for commands, or change how long they may wait; off ends that"}, dry_run_flag, yes_flag},
     {"doors --retention 30d", "setpoints --commands 1h", "doors retention.bytes=1000000000 segment.ms="}},
    {"topic delete", "TOPIC", "Delete a topic and its events", topic_delete, {dry_run_flag, yes_flag}, {"lifts"}},
    {"topic undelete", "TOPIC", "Bring back a deleted topic, or other history that the bucket has set aside", topic_undelete,
     {{"as", "TOPIC", "its new name; default: the old one"}, deleted_id_flag, dry_run_flag},
     {"lifts", "doors --as doors-before-restore"}},
    {"topic purge", "TOPIC", "Erase now what the bucket keeps of a deleted topic", topic_purge,
     {deleted_id_flag, dry_run_flag, yes_flag}, {"lifts"}},
    {"topic expire", "", "Erase the events that outlived their retention in a long stop or a backup", topic_expire,
     {{"dry-run", "", "only tell what would happen"}, yes_flag}, {"--dry-run", "--yes"}},
    {"group list", "", "List consumer groups with their lag in events and in time", group_list,
     list_flags("consumers|all|attention|empty", "name|lag|time_lag|members"), {"--show attention"}},
    {"group describe", "GROUP", "Show a group's lag and member for each partition", group_describe, {}, {"billing"}},
    {"group seek", "GROUP", "Make a stopped group skip or repeat events", group_seek,
     {{"to", "TIME", "an age (2h), a time (09:30, 2026-12-17T09:30:00Z), start or end; required"},
      {"topic", "TOPIC", "only this topic; default: all that the group has read"},
      {"dry-run", "", "only tell what would happen"}, yes_flag},
     {"billing --to 2h --dry-run", "billing --to start --topic meters"}},
    {"group delete", "GROUP", "Delete a stopped group and its offsets", group_delete, {yes_flag}, {"billing"}},
    {"consume", "TOPIC", "Print, search or follow a topic's events", consume,
     {{"key", "KEY", "only this key and those below it: site or site/device; 'ams-*' asks for a prefix"},
      {"text", "TEXT", "only events with this in their key or value"},
      {"from", "TIME", "an age (2h), a time (09:30, 2026-12-17T09:30:00Z), start or end"},
      {"partial", "", "print the rest although a part of the period has expired or cannot be read"},
      {"to", "TIME", "only events before this"}, {"partition", "N", "only this partition"},
      {"offset", "N", "begin at this offset of --partition"},
      {"last", "N", "only the latest N events that match"}, {"max", "N", "stop after N events"},
      {"follow", "", "wait for new events; begins at the end unless told otherwise"},
      {"headers", "", "also print partition, offset and headers"}, {"values", "", "print only the values"},
      {"csv", "", "print a table for a spreadsheet, with a column for each field and local times"},
      {"semicolons", "", "with --csv: semicolons and decimal commas, as many European spreadsheets expect"}},
     {"doors --key ams --text forced --from 2h", "doors --last 10 --follow", "climate --json | jq .value",
      "doors --from 7d --csv > doors.csv"}},
    {"produce", "TOPIC", "Store each line of standard input as an event", produce,
     {{"key", "KEY", "the key of every event"}, {"key-separator", "TEXT", "each line is key, this text, value"},
      {"header", "NAME=VALUE", "a header of every event; may be repeated"},
      {"partition", "N", "default: by the key, as Kafka's Java client chooses; without a key, 0"}},
     {"doors --key ams/front < events.jsonl"}},
  };
}

std::vector<Command> broker_commands() {
  return {
    {"broker list", "", "List the brokers with their replicas and disks", broker_list, {}, {""}},
    {"broker remove", "BROKER [BROKER...]", "Move a broker's replicas away and take it out of the cluster",
     broker_remove, {{"dry-run", "", "only tell what would happen"}, yes_flag}, {"4 --dry-run", "4 5"}},
    {"broker readmit", "BROKER [BROKER...]", "Cancel a removal, or let a removed broker join again", broker_readmit,
     {}, {"4"}},
    {"migrate", "BROKERS", "Copy rules, names, marks, mutes and sites to the cluster that the fleet moves to", migrate,
     {{"new-kafka-config", "FILE", "its [kafka] table has TLS and an administrator's login for BROKERS"}, dry_run_flag, yes_flag},
     {"kafka1:9093 --new-kafka-config kafka-admin.toml --dry-run", "kafka1:9093,kafka2:9093"}},
  };
}

std::vector<Command> user_commands() {
  return {
    {"user list", "", "List users with what they may read and write", user_list,
     {{"names", "", "print only the names"}}, {"", "--json | jq .rights"}},
    {"user describe", "USER", "Show a user's ACLs", user_describe, {}, {"billing"}},
    {"user add", "USER", "Create a user with the rights of a role, or give it more", user_add,
     {{"role", role_names, "required; several are separated by commas"},
      {"topics", "TOPIC,...", "names, PREFIX* or *; for streams the inputs; for a gateway, default *"},
      {"sites", "SITE,...", "for a viewer or caretaker: names of sites or agents, patterns with *, or LABEL=VALUE"},
      {"outputs", "TOPIC,...", "where streams or a service writes its results"},
      {"groups", "GROUP,...", "default: those that the role's program uses; for a reader, USER*"},
      {"transactional-ids", "ID,...", "for a writer that uses transactions"}, password_flag,
      {"no-password", "", "it logs in with a certificate, whose subject is USER"},
      {"replace", "", "take away all other rights; Deny ACLs stay"}, yes_flag},
     {"gateway --role gateway --password-file gateway.kafka-password", "billing --role reader --topics 'meters,site-*'",
      "caretaker-north --role caretaker --sites region=north --topics climate,energy",
      "CN=lifts --role writer --topics lifts --no-password"}},
    {"user password", "USER", "Change a user's password", user_password, {password_flag},
     {"billing", "gateway --password-file new.kafka-password"}},
    {"user remove", "USER", "Remove a user's password and ACLs", user_remove, {yes_flag}, {"billing"}},
    {"audit", "", "List who has read or changed what", audit_command,
     {{"user", "USER", "only what this user did"}, {"topic", "TOPIC", "only what concerns this topic"},
      {"site", "NAME", "only what concerns this site, and the reads of all sites"},
      {"action", "ACTION", "only this action, such as login, search, download, read or delete-topic"},
      {"from", "TIME", "an age (30d), a time (09:30, 2026-12-17T09:30:00Z) or start; default: start"},
      {"to", "TIME", "only entries before this"}, {"csv", "", "print a table for a spreadsheet"},
      {"semicolons", "", "with --csv: separate cells by semicolons"},
      {"enable", "", "start the trail, and update the rights of older logins; brokers of 0.4 cannot return afterwards"}},
     {"--user caretaker-north --topic doors --from 30d", "--site amsterdam-west --from 7d", "--action download --csv > downloads.csv", "--enable"}},
  };
}

std::vector<Command> quota_commands() {
  constexpr Flag user_flag{"user", "USER", "'*': each user without a quota of its own; ANONYMOUS: without a login"};
  constexpr Flag client_flag{"client", "ID", "a Kafka client id; '*': each id without a quota of its own"};
  return {
    {"quota list", "", "List the byte rates that users and clients are held to", quota_list, {}, {""}},
    {"quota set", "", "Hold a user or a client to a byte rate on each broker", quota_set,
     {user_flag, client_flag, {"write", "RATE", "bytes a second that it may produce: 500KiB, 10MiB, unlimited"},
      {"read", "RATE", "bytes a second that it may fetch"}},
     {"--user billing --read 10MiB", "--user '*' --read 50MiB --write 5MiB", "--client backfill --write 1MiB"}},
    {"quota remove", "", "Remove a quota", quota_remove,
     {user_flag, client_flag, {"write-only", "", "keep the rate for reading"},
      {"read-only", "", "keep the rate for writing"}}, {"--user billing"}},
  };
}

std::vector<Command> lake_commands() {
  constexpr Flag config_flag{"worker-config", "FILE", "the settings of the lake's worker; default: /etc/edgelog/connect.toml"};
  constexpr Flag lake_flag{"lake", "NAME", "which lake, if that file has several"};
  constexpr Flag where_flag{"where", "FIELD=VALUE", "a field, a path such as guest.mail, or site, device or key; repeat it to require several"};
  constexpr Flag anywhere_flag{"anywhere", "", "also the rows that have the value as a word in another place"};
  constexpr Flag from_flag{"from", "TIME", "only what happened from then on: a time (2026-03-01, 2026-03-01T08:00:00Z) or an age (30d)"};
  constexpr Flag to_flag{"to", "TIME", "only what happened before then; a date is the midnight that begins it, in the site's zone"};
  constexpr Flag lakes_flag{"lake", "NAME,...", "the lakes to wait for; default: all that have the tables"};
  constexpr Flag wait_flag{"wait", "DURATION", "how long to wait for the lakes; default: 10m"};
  return {
    {"erase", "TOPIC [TOPIC...]", "Erase a person's events, and list each copy that remains", erase_events,
     {where_flag, {"field", "FIELD", "the field of --values-file"}, {"values-file", "FILE", "up to 1,000 values: one in each line, or a CSV file with the column FIELD"},
      anywhere_flag, from_flag, to_flag, {"dry-run", "", "only count the events"}, lakes_flag, config_flag, wait_flag,
      {"root", "DIR", "holds etc/edgelog with backup.toml; default: /"}, yes_flag},
     {"doors --where card=4711", "doors --field card --values-file cards.txt", "climate energy --where key=ams/flat-2 --to 2026-12-01"}},
    {"lake erase", "TOPIC [TOPIC...]", "The same as `edgelog erase`; it can also list the lake's rows", lake_erase,
     {where_flag, anywhere_flag, from_flag, to_flag, {"dry-run", "", "only count the rows, and show some"},
      {"csv", "", "with --dry-run: print all of them"}, lakes_flag, config_flag, wait_flag, yes_flag},
     {"doors --where badge=4711", "doors visits --where site=ams --where person=7", "doors --where badge=4711 --dry-run --csv",
      "doors attendance --where badge=4711 --to 2026-03-01"}},
    {"lake erasures", "", "List the requests to erase, or repeat those that a restore has lost", lake_erasures,
     {{"repeat", "PATH", "a file that --json wrote, or the folder of a lake or its copy"}, wait_flag, yes_flag},
     {"--json > erasures.jsonl", "--repeat erasures.jsonl"}},
    {"lake copy", "DESTINATION", "Bring a copy of the lake up to date, in a folder or a bucket, while it runs", lake_copy,
     {config_flag, lake_flag, {"endpoint", "URL", "of the destination's S3 server; default: as for the lake, with its keys"},
      {"region", "NAME", "of the destination"}, {"credentials-file", "FILE", "with the destination's keys"},
      {"credentials-command", "COMMAND", "prints them instead"}, {"ca-file", "FILE", "the CA of that server's certificate"}},
     {"/backup/lake", "s3://acme-backup/lake --credentials-file /etc/edgelog/backup-keys"}},
    {"lake fetch", "[TOPIC...]", "Give this server's lake the earlier history that another server's has", lake_fetch,
     {config_flag, lake_flag, {"if-absent", "", "only the topics of which this lake has no table"}, dry_run_flag, yes_flag},
     {"--dry-run", "energy water"}},
    {"lake repair", "TOPIC", "Check every file of a table, and make it readable again if some are lost", lake_repair,
     {config_flag, lake_flag, {"dry-run", "", "only tell what would happen"}, yes_flag}, {"doors --dry-run", "doors"}},
  };
}

std::vector<Command> backup_commands() {
  constexpr Flag root_flag{"root", "DIR", "holds etc/edgelog and var/lib; default: /"};
  return {
    {"backup", "[FILE|FOLDER]", "Save the log, settings, CAs and sites in one file, without an outage", backup_command,
     {{"keep", "N", "how many files the FOLDER keeps; default: 7 days. The nightly folder obeys /etc/edgelog/backup.toml"},
      {"encrypt-to", "KEY", "a public key of age, or a file of such keys; may be repeated"},
      {"every", "DURATION", "how often backups are due from now on, for the alert; 0 means never"},
      {"make-room", "", "make no backup; only delete old ones if the log's disk is getting full, and record revocations"}, root_flag},
     {"/backup/edgelog.backup", "/backup --keep 14 --encrypt-to backup.pub", "/backup --every 7d"}},
    {"restore", "[FILE|BUCKET]", "Bring back this server from a backup file and its bucket, or one topic", restore_command,
     {{"topic", "TOPIC", "only copy this topic of FILE into a new topic of the running cluster"},
      {"as", "TOPIC", "the name of that new topic"},
      {"identity", "FILE", "holds the private key of an encrypted backup"},
      {"take-over", "", "this is no rehearsal: send alarms, run connectors and queries, and own the bucket; also later, alone"},
      {"from-running", "", "take the bucket over although its cluster still runs; that one stops uploading"},
      {"as-of-file", "", "restore only what FILE knew; by default the bucket adds what came later"},
      {"keep", "file|bucket", "which of the two counts where they cannot be joined"},
      {"join", "", "on a cluster's other servers, without FILE: set the log aside and copy the restored one"},
      root_flag, {"data", "DIR", "the broker's data directory; default: as in broker.toml"},
      {"node", "N", "the broker's id; default: as in broker.toml"},
      {"endpoint", "URL", "of the S3 server; this and the next three default to [remote] in broker.toml"},
      {"region", "NAME", "of the bucket"}, {"credentials-file", "FILE", "with the bucket's keys"},
      {"ca-file", "FILE", "the CA of the S3 server's certificate"},
      {"generation", "NAME", "which cluster to restore, if the bucket holds several"},
      {"url", "BUCKET", "where the history of FILE's tiered topics is; default: as in broker.toml"},
      {"without-history", "", "restore FILE although that history is gone"}, dry_run_flag, yes_flag},
     {"/backup/edgelog.backup", "/backup/edgelog.backup --topic doors --as doors-old", "s3://acme/log --take-over",
      "--take-over", "--join", "edgelog.backup --root /tmp/rehearsal"}},
    {"bucket verify", "[BUCKET]", "Read all history in the bucket, and name what is damaged or missing", bucket_verify,
     {root_flag, {"endpoint", "URL", "of the S3 server; this, the next three and BUCKET default to [remote] in broker.toml"},
      {"region", "NAME", "of the bucket"}, {"credentials-file", "FILE", "with the bucket's keys"},
      {"ca-file", "FILE", "the CA of the S3 server's certificate"},
      {"generation", "NAME", "which cluster to verify, if the bucket holds several"}},
     {"", "s3://acme/log --credentials-file keys.txt"}},
  };
}
// clang-format on

}  // namespace

std::vector<Flag> Command::all_flags() const {
  std::vector<Flag> all = flags;
  if (!program.empty()) return all;
  all.push_back({"brokers", "HOST:PORT,...", "default: $EDGELOG_BROKERS, those of --kafka-config, 127.0.0.1:9092"});
  all.push_back({"kafka-config", "FILE", "its [kafka] table has TLS and login; default: $EDGELOG_KAFKA_CONFIG"});
  all.push_back({"timeout", "DURATION", "how long to wait for a broker; default: 10s"});
  all.push_back({"json", "", "print JSON, one object a line"});
  return all;
}

const std::vector<Command>& commands() {
  static const std::vector<Command> table = [] {
    std::vector<Command> all;
    for (const auto& family :
         {fleet_commands(), replay_commands(), alert_commands(), device_commands(), send_commands(), log_commands(),
          pipeline_commands(), flow_commands(), worker_commands(), lake_commands(), query_commands(), import_commands(),
          broker_commands(), user_commands(), quota_commands(), backup_commands()})
      all.insert(all.end(), family.begin(), family.end());
    const std::vector<Command> manage = manage_commands();
    all.insert(std::ranges::find(all, "losses", &Command::name), manage.begin(), manage.end());
    all.push_back({"completion",
                   "bash|zsh|fish",
                   "Print the script for shell completion",
                   completion,
                   {},
                   {"bash > /etc/bash_completion.d/edgelog", "fish > ~/.config/fish/completions/edgelog.fish"}});
    return all;
  }();
  return table;
}

const Command* take_command(std::vector<std::string>& words) {
  std::string name;
  for (auto word = words.begin(); word != words.end(); ++word) {
    name += (name.empty() ? "" : " ") + *word;
    const auto found = std::ranges::find(commands(), name, &Command::name);
    if (found == commands().end()) continue;
    words.erase(words.begin(), word + 1);
    return &*found;
  }
  return nullptr;
}

}  // namespace edgelog::ops::cli
