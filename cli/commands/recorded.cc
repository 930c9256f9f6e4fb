#include "cli/commands/recorded.h"

#include <fmt/core.h>

#include <cstdlib>

#include "cli/commands/revoked.h"
#include "common/io/process.h"
#include "common/text/strings.h"
#include "ops/kafka/options.h"
#include "ops/kafka/sites.h"
#include "ops/kafka/trail.h"

namespace edgelog::ops::cli {
namespace {

// What a command's words are. The names of devices and files are left out, since they may be people's.
enum class RecordedWords : std::uint8_t { left_out, site, keys, topics, group, query };

struct RecordedCommand {
  std::string_view name;
  const char* action;
  RecordedWords words;
};

constexpr RecordedCommand recorded_commands[] = {{"agent invite", "invite", RecordedWords::site},
                                                 {"agent revoke", "revoke", RecordedWords::site},
                                                 {"agent forget", "forget", RecordedWords::site},
                                                 {"agent logs", "ask-site", RecordedWords::site},
                                                 {"agent settings", "ask-site", RecordedWords::site},
                                                 {"agent try", "ask-site", RecordedWords::site},
                                                 {"fleet apply", "order", RecordedWords::left_out},
                                                 {"lake erase", "erase", RecordedWords::topics},
                                                 {"device forget", "forget", RecordedWords::keys},
                                                 {"backup", "backup", RecordedWords::left_out},
                                                 {"device set", "change-device", RecordedWords::keys},
                                                 {"alert mute", "mute", RecordedWords::site},
                                                 {"alert unmute", "unmute", RecordedWords::site},
                                                 {"alert ack", "acknowledge", RecordedWords::keys},
                                                 {"agent move", "change-site", RecordedWords::site},
                                                 {"send", "send-command", RecordedWords::keys},
                                                 {"fleet upgrade", "upgrade", RecordedWords::left_out},
                                                 {"import", "import", RecordedWords::left_out},
                                                 {"migrate", "migrate", RecordedWords::left_out},
                                                 {"replay", "replay", RecordedWords::left_out},
                                                 {"agent replace-ca", "replace-ca", RecordedWords::left_out},
                                                 {"group seek", "seek", RecordedWords::group},
                                                 {"apply", "order", RecordedWords::left_out},
                                                 {"recompute", "recompute", RecordedWords::query},
                                                 {"erase", "erase", RecordedWords::topics}};

const RecordedCommand* find_recorded(const Command& command) {
  const auto found = std::ranges::find(recorded_commands, command.name, &RecordedCommand::name);
  return found == std::end(recorded_commands) ? nullptr : found;
}

// An agent stands for the site that it serves, and a key for the site that it begins with.
void name_sites(const RecordedCommand& kind, Call& call, audit::Entry& entry) {
  const SiteRegister known = call.cluster().topic(audit::topic) ? read_sites(call.cluster()) : SiteRegister{};
  const std::vector<Building> buildings = known.buildings();
  std::vector<std::string> sites, agents;
  for (const std::string& word : call.words) {
    const Assignment* agent =
        kind.name.starts_with("agent") || !find_named(buildings, word) ? known.present(word) : nullptr;
    const auto in_key = std::find_if(buildings.rbegin(), buildings.rend(),
                                     [&](const Building& one) { return is_key_of(one.name, word); });
    if (agent || call.has("site")) {
      sites.push_back(call.text("site", agent ? agent->site : ""));
      if (sites.back() != word) agents.push_back(word);
    } else if (in_key != buildings.rend()) {
      sites.push_back(in_key->name);
    } else if (kind.words == RecordedWords::site) {
      sites.push_back(word.substr(0, word.find('/')));
    }
  }
  entry.site = trail_sites(sites);
  if (!agents.empty()) entry.detail = "agent " + joined(agents);
}

// A mistyped command may have the value to erase among its words. So a word is recorded only if it names a topic.
std::vector<audit::Entry> entries_of_call(const RecordedCommand& kind, Call& call) {
  audit::Entry entry{.action = call.has("dry-run") ? "dry-run" : kind.action};
  entry.site = joined(call.texts("label"));
  if (kind.name == "import") std::tie(entry.site, entry.topic) = std::pair(call.text("site"), call.text("topic"));
  if (kind.words == RecordedWords::site || kind.words == RecordedWords::keys) name_sites(kind, call, entry);
  if (kind.words == RecordedWords::group) entry.detail = "group " + joined(call.words);
  if (kind.words == RecordedWords::query) entry.detail = "query " + joined(call.words);
  if (kind.words != RecordedWords::topics) return {entry};
  std::vector<audit::Entry> entries;
  for (const std::string& word : call.words)
    for (const std::string& topic : text::split(word, ','))
      if (call.cluster().topic(topic)) entries.emplace_back(entry).topic = topic;
  if (entries.empty()) entries.push_back(entry);
  return entries;
}

// Returns the names before the = of each --where. A value in base64 that was given alone ends with its only =.
std::string fields_of_conditions(const Call& call) {
  std::vector<std::string> fields;
  for (const std::string& condition : call.texts("where"))
    if (const std::size_t equals = condition.find('='); condition.find_first_not_of('=', equals) != std::string::npos)
      fields.push_back(condition.substr(0, equals));
  if (call.has("values-file")) fields.push_back(call.text("field"));
  return joined(fields);
}

void warn_of_missing_entry(const Error& cause) {
  tell(printable("edgelog: warning: this command is not in the audit trail: " + cause.what));
}

bool write_command_entries(const RecordedCommand& kind, Call& call, std::vector<audit::Entry> entries,
                           const char* outcome) {
  for (audit::Entry& entry : entries)
    entry.detail = fmt::format("edgelog {} {}{}{}", kind.name, outcome, entry.detail.empty() ? "" : "; ", entry.detail);
  return record_entries(call.cluster().options(), std::move(entries));
}

}  // namespace

bool record_entries(const ClusterOptions& options, std::vector<audit::Entry> entries) {
  constexpr std::size_t batch_bytes_max = 256 << 10;
  const char* const person = std::getenv("SUDO_USER");
  Cluster cluster(options);
  if (entries.empty()) return true;
  // Brokers take a refused write for a broken trail and raise an alert, so a viewer's login must not try one.
  const Status reached = cluster.refresh(audit::topic);
  if (const auto trail = reached ? cluster.topic(audit::topic) : Result<Topic>(reached.error()); !trail) {
    if (trail.error().code != Code::not_found) warn_of_missing_entry(trail.error());
    return false;
  }
  std::vector<std::string> records;
  std::size_t bytes = 0;
  for (audit::Entry& entry : entries) {
    entry.id = fmt::format("{:016x}", io::random_seed());
    entry.time_ms = io::wall_now().value();
    entry.source = "command";
    entry.user = options.security.login ? options.security.login->user : "";
    if (person) entry.detail += fmt::format("; sudo by {}", person);
    bytes += records.emplace_back(audit::encode(entry)).size();
    if (bytes < batch_bytes_max && &entry != &entries.back()) continue;
    bytes = 0;
    const Status written = write_trail(cluster, std::exchange(records, {}));
    if (!written && written.error().code != Code::not_found) warn_of_missing_entry(written.error());
    if (!written) return false;
  }
  return true;
}

Status run_recorded(const Command& command, Call& call) {
  const RecordedCommand* const kind = find_recorded(command);
  if (!kind || call.has("list") || call.has("make-room")) return command.run(call);
  Call recording;
  recording.words = call.words;
  recording.flags = call.flags;
  if (!recording.connect()) return command.run(call);  // The command says so itself.
  std::vector<audit::Entry> entries = entries_of_call(*kind, recording);
  if (!write_command_entries(*kind, recording, entries, "started")) return command.run(call);
  Status outcome = command.run(call);
  const bool finished = outcome && call.exit_code != 1;
  for (audit::Entry& entry : entries) {
    entry.fields = finished ? fields_of_conditions(call) : "";
    if (!call.concerned_sites.empty()) entry.site = trail_sites(call.concerned_sites);
    entry.detail += (entry.detail.empty() || call.concerned.empty() ? "" : "; ") + call.concerned;
  }
  write_command_entries(*kind, recording, std::move(entries), finished ? "finished" : "failed");
  return outcome;
}

bool is_recorded_program(const Command& command) {
  return find_recorded(command) && names_a_log({.local_login = true});
}

void record_program(const Command& command, Call& call) {
  if (const Status connected = call.connect(); !connected) return warn_of_missing_entry(connected.error());
  const RecordedCommand& kind = *find_recorded(command);
  write_command_entries(kind, call, entries_of_call(kind, call), "finished");
  if (kind.name == "agent revoke") record_revocations(call.cluster());
}

}  // namespace edgelog::ops::cli
