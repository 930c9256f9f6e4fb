#pragma once
// The commands of edgelog-enrol. One table in command_line.cc gives their flags and their help.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "enrol/adapters/server_folder.h"

namespace edgelog::enrol {

// One run of a command. Errors in arguments have Code::invalid, which becomes exit code 2.
struct Arguments {
  std::vector<std::string> words;
  std::map<std::string, std::string> flags;  // those that were given

  bool has(const std::string& flag) const { return flags.contains(flag); }
  // The table's default if the flag is absent.
  std::string text(const std::string& flag) const;
  Result<Duration> duration(const std::string& flag) const;
  // Gives up root first.
  Result<std::unique_ptr<ServerFolder>> open_home() const;
};

// Returns the exit code.
int run_command_line(int argc, const char* const* argv);

Status init_command(const Arguments& arguments);
Status join_command(const Arguments& arguments);
Status invite_server_command(const Arguments& arguments);
Status forget_server_command(const Arguments& arguments);
Status invite_command(const Arguments& arguments);
Status revoke_command(const Arguments& arguments);
Status list_command(const Arguments& arguments);
Status sign_command(const Arguments& arguments);
Status ca_step_command(const Arguments& arguments);
Status follow_ca_command(const Arguments& arguments);
Status renew_passwords_command(const Arguments& arguments);

// Fetches the shared files. Only the machine with this folder can use the invitation again.
Result<Form> ask_to_join(const Invitation& invitation, const std::string& folder);

// Tells the other servers now, and prints which were reached. Fails unless all were; `meanwhile` says what the rest
// do until they have copied the facts.
Status tell_servers(ServerFolder& home, const std::vector<Fact>& facts, const std::string& meanwhile);

}  // namespace edgelog::enrol
