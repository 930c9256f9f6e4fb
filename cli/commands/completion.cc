// Shell completion. Each script passes the words before the cursor to `edgelog __complete` and offers what it prints.
#include <fmt/core.h>

#include <set>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"

namespace edgelog::ops::cli {
namespace {

// Not `compgen -W`, which would expand a group's name as shell code. COMP_WORDS would split HOST:PORT.
constexpr std::string_view bash_script = R"sh(_edgelog() {
  local line=${COMP_LINE:0:COMP_POINT} words word
  read -ra words <<<"${line% *}"
  COMPREPLY=()
  while IFS= read -r word; do
    if [[ $word == "$2"* ]]; then printf -v word %q "$word"; COMPREPLY+=("$word"); fi
  done < <("$1" __complete "${words[@]:1}" 2>/dev/null)
}
complete -F _edgelog edgelog)sh";

constexpr std::string_view zsh_script = R"sh(#compdef edgelog
_edgelog() { compadd -- ${(f)"$($words[1] __complete ${words[2,CURRENT-1]} 2>/dev/null)"} }
if [[ $funcstack[1] == _edgelog ]]; then _edgelog; else compdef _edgelog edgelog; fi)sh";

constexpr std::string_view fish_script =
    "complete -c edgelog -f -a '(edgelog __complete (commandline -opc)[2..] 2>/dev/null)'";

bool takes_value(std::string_view name) {
  for (const Command& command : commands())
    for (const Flag& flag : command.all_flags())
      if (command.run && flag.name == name) return !flag.value.empty();
  return false;
}

void complete_command(const std::vector<std::string>& words) {
  const std::string typed = words.empty() ? "" : joined(words) + " ";
  std::set<std::string_view> next;
  for (const Command& command : commands())
    if (command.name.starts_with(typed))
      next.insert(command.name.substr(0, command.name.find(' ', typed.size())).substr(typed.size()));
  for (const std::string_view word : next) print_line(word);
}

void complete_value(std::string kind, Call& call) {
  std::erase_if(call.flags, [](const auto& flag) { return flag.first == "json" || flag.first == "text"; });
  call.flags.insert({{"names", ""}, {"show", "all"}});
  if (!call.has("timeout")) call.flags.emplace("timeout", "1s");
  if (kind.starts_with("TOPIC")) std::ignore = topic_list(call);
  if (kind == "GROUP") std::ignore = group_list(call);
  if (kind == "USER") std::ignore = user_list(call);
  if (kind == "AGENT") std::ignore = agent_list(call);
  if (kind.find('|') == std::string::npos) return;
  std::replace(kind.begin(), kind.end(), '|', '\n');
  print_line(kind);
}

}  // namespace

Status completion(Call& call) {
  const std::map<std::string, std::string_view> scripts{
      {"bash", bash_script}, {"zsh", zsh_script}, {"fish", fish_script}};
  if (!scripts.contains(call.words[0]))
    return Error{Code::invalid, fmt::format("expected bash, zsh or fish, got \"{}\"", call.words[0])};
  print_line(scripts.at(call.words[0]));
  return Ok{};
}

void complete(const std::vector<std::string>& typed) {
  Call call;
  std::string open_flag;  // whose value comes next
  for (const std::string& word : typed) {
    if (!open_flag.empty())
      call.flags.emplace(std::exchange(open_flag, {}), word);
    else if (!word.starts_with("--"))
      call.words.push_back(word);
    else if (const std::size_t equals = word.find('='); equals != std::string::npos)
      call.flags.emplace(word.substr(2, equals - 2), word.substr(equals + 1));
    else if (takes_value(word.substr(2)))
      open_flag = word.substr(2);
  }
  const Command* command = take_command(call.words);
  if (!command) return complete_command(call.words);
  if (open_flag.empty() && call.words.empty()) complete_value(std::string(command->words), call);
  for (const Flag& flag : command->all_flags()) {
    if (open_flag.empty()) print_line(fmt::format("--{}", flag.name));
    if (open_flag == flag.name) complete_value(std::string(flag.value), call);
  }
}

}  // namespace edgelog::ops::cli
