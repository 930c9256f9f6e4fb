#include "cli/commands/recorded.h"

#include <fmt/core.h>

#include <cstdlib>

#include "cli/kafka/options.h"
#include "cli/kafka/trail.h"
#include "common/io/process.h"
#include "common/text/strings.h"

namespace edgelog::cli {
namespace {

// What a command's words are. The names of devices and files are left out, since they may be people's.
enum class RecordedWords : std::uint8_t { left_out, site, topics };

struct RecordedCommand {
  std::string_view name;
  const char* action;
  RecordedWords words;
};

constexpr RecordedCommand recorded_commands[] = {
    {"agent invite", "invite", RecordedWords::site},          {"agent revoke", "revoke", RecordedWords::site},
    {"agent forget", "forget", RecordedWords::site},          {"agent logs", "ask-site", RecordedWords::site},
    {"agent settings", "ask-site", RecordedWords::site},      {"agent try", "ask-site", RecordedWords::site},
    {"fleet apply", "order", RecordedWords::left_out},        {"lake erase", "erase", RecordedWords::topics},
    {"device forget", "forget", RecordedWords::left_out},     {"backup", "backup", RecordedWords::left_out},
    {"device set", "change-device", RecordedWords::left_out}, {"alert mute", "mute", RecordedWords::site},
    {"alert unmute", "unmute", RecordedWords::site},          {"alert ack", "acknowledge", RecordedWords::left_out}};

const RecordedCommand* find_recorded(const Command& command) {
  const auto found = std::ranges::find(recorded_commands, command.name, &RecordedCommand::name);
  return found == std::end(recorded_commands) ? nullptr : found;
}

// A mistyped command may have the value to erase among its words. So a word is recorded only if it names a topic.
std::vector<audit::Entry> entries_of_call(const RecordedCommand& kind, Call& call) {
  audit::Entry entry{.source = "command", .action = call.has("dry-run") ? "dry-run" : kind.action};
  entry.site = joined(kind.words == RecordedWords::site ? call.words : call.texts("label"));
  if (kind.words == RecordedWords::site && call.has("alarm"))  // The word is SITE/DEVICE.
    entry.site = entry.site.substr(0, entry.site.find('/'));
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
  return joined(fields);
}

void warn_of_missing_entry(const Error& cause) {
  tell(printable("edgelog: warning: this command is not in the audit trail: " + cause.what));
}

// Returns false if there is no trail, or it cannot be written.
bool write_command_entries(const RecordedCommand& kind, Call& call, std::vector<audit::Entry> entries,
                           const char* outcome) {
  const char* const person = std::getenv("SUDO_USER");
  const auto& login = call.cluster().options().security.login;
  std::vector<std::string> records;
  for (audit::Entry& entry : entries) {
    entry.id = fmt::format("{:016x}", io::random_seed());
    entry.time_ms = io::wall_now().value();
    entry.user = login ? login->user : "";
    entry.detail =
        fmt::format("edgelog {} {}{}{}", kind.name, outcome, person ? "; sudo by " : "", person ? person : "");
    records.push_back(audit::encode(entry));
  }
  const Status written = write_trail(call.cluster(), records);
  if (!written && written.error().code != Code::not_found) warn_of_missing_entry(written.error());
  return static_cast<bool>(written);
}

}  // namespace

Status run_recorded(const Command& command, Call& call) {
  const RecordedCommand* const kind = find_recorded(command);
  if (!kind) return command.run(call);
  Call recording;
  recording.words = call.words;
  recording.flags = call.flags;
  if (!recording.connect()) return command.run(call);  // The command says so itself.
  std::vector<audit::Entry> entries = entries_of_call(*kind, recording);
  if (!write_command_entries(*kind, recording, entries, "started")) return command.run(call);
  Status outcome = command.run(call);
  const bool finished = outcome && call.exit_code != 1;
  for (audit::Entry& entry : entries) entry.fields = finished ? fields_of_conditions(call) : "";
  write_command_entries(*kind, recording, std::move(entries), finished ? "finished" : "failed");
  return outcome;
}

bool is_recorded_program(const Command& command, const std::vector<std::string>& arguments) {
  const auto asks_for_help = [](const std::string& word) { return word == "--help" || word == "-h"; };
  return find_recorded(command) && std::ranges::none_of(arguments, asks_for_help) && names_a_log({.local_login = true});
}

void record_program(const Command& command, const std::vector<std::string>& arguments) {
  Call recording;
  for (auto word = arguments.begin(); word < arguments.end() && recording.words.empty(); ++word) {
    if (!word->starts_with('-')) recording.words.push_back(*word);
    const auto takes_value = [&](const Flag& flag) {
      return !flag.value.empty() && *word == fmt::format("--{}", flag.name);
    };
    if (std::ranges::any_of(command.flags, takes_value) && word + 1 < arguments.end()) ++word;
  }
  if (const Status connected = recording.connect(); !connected) return warn_of_missing_entry(connected.error());
  const RecordedCommand& kind = *find_recorded(command);
  write_command_entries(kind, recording, entries_of_call(kind, recording), "finished");
}

}  // namespace edgelog::cli
