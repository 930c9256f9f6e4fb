#pragma once
// One table of commands and their flags. Parsing, --help and shell completion are made from it.
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::ops::cli {

class Call;

struct Flag {
  std::string_view name;
  std::string_view value;  // as --help shows it; choices are joined by |; empty: a switch
  std::string_view help;
};

struct Command {
  std::string_view name;
  std::string_view words;  // "TOPIC", "TOPIC KEY", "[FILE]", "TOPIC [KEY=VALUE...]" or empty
  std::string_view help;
  Status (*run)(Call&);
  std::vector<Flag> flags;
  std::vector<std::string_view> examples;  // without "edgelog NAME"
  // Instead of `run`: another program and its first arguments. It gets all that follows the command's name.
  std::vector<std::string> program = {};

  // With those that every command takes.
  std::vector<Flag> all_flags() const;
};

const std::vector<Command>& commands();
std::vector<Command> manage_commands();  // a part of it
// The command whose name `words` begin with, or null. Takes the name off them.
const Command* take_command(std::vector<std::string>& words);

// Returns the exit code.
int run_command(int argc, const char* const* argv);
// Prints what may follow the words of a command line, one a line.
void complete(const std::vector<std::string>& typed);

Status status(Call& call);
Status agent_list(Call& call);
Status agent_describe(Call& call);
Status agent_move(Call& call);
Status agent_forget(Call& call);
Status site_list(Call& call);
Status site_describe(Call& call);
Status site_rebuild(Call& call);
// What `edgelog topic delete` does with edgelog.watch.
Status clear_watch_topic(Call& call);
Status loss_list(Call& call);
Status topic_list(Call& call);
Status topic_describe(Call& call);
Status topic_create(Call& call);
Status topic_set(Call& call);
Status topic_delete(Call& call);
Status topic_expire(Call& call);
Status topic_undelete(Call& call);
Status topic_purge(Call& call);
Status broker_list(Call& call);
Status broker_remove(Call& call);
Status broker_readmit(Call& call);
Status migrate(Call& call);
Status group_list(Call& call);
Status group_describe(Call& call);
Status group_seek(Call& call);
Status group_delete(Call& call);
Status user_list(Call& call);
Status user_describe(Call& call);
Status user_add(Call& call);
Status user_password(Call& call);
Status user_remove(Call& call);
Status audit_command(Call& call);
Status quota_list(Call& call);
Status quota_set(Call& call);
Status quota_remove(Call& call);
Status erase_events(Call& call);
Status lake_erase(Call& call);
Status lake_erasures(Call& call);
Status lake_copy(Call& call);
Status lake_fetch(Call& call);
Status lake_repair(Call& call);
Status consume(Call& call);
Status produce(Call& call);
Status backup_command(Call& call);
Status restore_command(Call& call);
Status bucket_verify(Call& call);
Status completion(Call& call);

}  // namespace edgelog::ops::cli
