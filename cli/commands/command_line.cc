// From arguments to a command, its help, and its exit code.
#include <fmt/core.h>

#include <span>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/help.h"
#include "cli/commands/recorded.h"
#include "cli/commands/site_change.h"
#include "common/config/flags.h"
#include "common/config/nearest.h"
#include "common/config/quantity.h"
#include "common/text/strings.h"
#include "ops/adapters/machine.h"

namespace edgelog::ops::cli {
namespace {

// For each flag of these commands, whether it stands without a value.
std::map<std::string, bool> flags_of(std::span<const Command> some) {
  std::map<std::string, bool> is_switch;
  for (const Command& command : some)
    for (const Flag& flag : command.all_flags())
      if (command.run) is_switch.emplace(flag.name, flag.value.empty());
  return is_switch;
}

Result<config::Flags> parse_flags(const std::map<std::string, bool>& is_switch, int argc, const char* const* argv,
                                  std::vector<std::string>& words) {
  std::vector<config::FlagSpec> specs;
  specs.reserve(is_switch.size());
  for (const auto& [name, alone] : is_switch) specs.push_back({name, "--" + name, alone, !alone});
  return config::parse_flags(specs, argc, argv, &words);
}

// The nearest flag of all may be one that the named command refuses, so this parses again with only that command's.
std::optional<Error> refusal_by_named_command(int argc, const char* const* argv) {
  for (int first = 1; first < argc; ++first) {
    std::vector<std::string> rest(argv + first, argv + argc), words;
    const Command* command = take_command(rest);
    if (command == nullptr || !command->run) continue;
    const auto parsed = parse_flags(flags_of({command, 1}), argc, argv, words);
    return parsed ? std::nullopt : std::optional(parsed.error());
  }
  return std::nullopt;
}

// It takes the flags of all commands, so that a flag may stand before the command's name.
Result<config::Flags> parse_arguments(int argc, const char* const* argv, Call& call) {
  const std::map<std::string, bool> is_switch = flags_of(commands());
  auto parsed = parse_flags(is_switch, argc, argv, call.words);
  if (!parsed)
    return Error{Code::invalid,
                 refusal_by_named_command(argc, argv).value_or(parsed.error()).what + " (--help lists all flags)"};
  for (const auto& [name, value] : parsed->each) {
    const Result<bool> on = is_switch.at(name) ? config::parse_boolean(value) : true;
    if (!on) return Error{Code::invalid, fmt::format("--{}: {}", name, on.error().what)};
    if (*on) call.flags.emplace(name, value);
  }
  if (!parsed->config_file.empty() || parsed->check || parsed->print_config || parsed->print_docs)
    return Error{Code::invalid, "only `edgelog console` and `edgelog watch` have a configuration file"};
  return parsed;
}

Status check_arguments(const Command& command, const Call& call) {
  std::vector<std::string> known;
  for (const Flag& flag : command.all_flags()) known.push_back(fmt::format("--{}", flag.name));
  for (const auto& [name, value] : call.flags)
    if (std::ranges::find(known, "--" + name) == known.end())
      return Error{Code::invalid, fmt::format("{0} has no flag --{1}{2} (edgelog {0} --help lists its flags)",
                                              command.name, name, config::did_you_mean(name, known))};
  std::size_t allowed = 0, needed = 0;
  for (std::string_view rest = command.words; !rest.empty(); ++allowed)
    if (!text::take_until(rest, ' ').starts_with('[')) ++needed;
  const bool too_many = call.words.size() > allowed && !command.words.ends_with("...]");
  if (too_many || call.words.size() < needed || std::ranges::count(call.words, std::string()) > 0)
    return Error{Code::invalid, fmt::format("{} expects {}, got \"{}\"", command.name,
                                            allowed ? command.words : "only flags", joined(call.words))};
  return Ok{};
}

// The other program checks them.
void take_arguments(const Command& command, const std::vector<std::string>& arguments, Call& call) {
  for (auto word = arguments.begin(); word < arguments.end(); ++word) {
    if (!word->starts_with('-')) call.words.push_back(*word);
    if (!word->starts_with("--")) continue;
    const std::size_t equals = word->find('=');
    const std::string name = word->substr(2, equals - 2);
    const auto flag = std::ranges::find(command.flags, name, &Flag::name);
    const bool takes_next = flag != command.flags.end() && !flag->value.empty() && word + 1 < arguments.end();
    call.flags.emplace(name, equals != std::string::npos ? word->substr(equals + 1) : takes_next ? *++word : "");
  }
}

Status run_program(const Command& command, std::vector<std::string> arguments, Call& call) {
  const bool invites = command.name == "agent invite";
  take_arguments(command, arguments, call);
  if (invites && call.has("dry-run")) return place_invited(call);
  if (const auto code = is_recorded_program(command) ? continue_in_child() : std::nullopt) {
    if (*code == 0) record_program(command, call);
    if (const Status placed = *code == 0 && invites ? place_invited(call) : Ok{}; !placed && call.has("site"))
      tell(
          printable(fmt::format("edgelog: warning: the code works, but its site is not recorded: {}. Run `edgelog "
                                "agent move {} --site NAME` later",
                                placed.error().what, call.words.at(0))));
    call.exit_code = *code;
    return Ok{};
  }
  arguments.insert(arguments.begin(), command.program.begin() + 1, command.program.end());
  Error error = hand_over(command.program[0], std::move(arguments));
  if (error.code != Code::not_found) return error;
  return Error{Code::not_found, fmt::format("{} needs the package edgelog-server ({})", command.name, error.what)};
}

// A program that is nothing but this command has more flags than the table, so its own help serves if it is installed.
// The help of any other program would name another command, and lack the flags that run_program() handles.
Status show_help(const Command& command) {
  if (command.program.size() == 1) {
    Error error = hand_over(command.program[0], {"--help"});
    if (error.code != Code::not_found) return error;
  }
  return print_help(command);
}

Status dispatch(int argc, const char* const* argv, Call& call) {
  std::vector<std::string> typed(argv + 1, argv + argc);
  if (const Command* first = take_command(typed); first && !first->run) {
    const auto asks_for_help = [](const std::string& word) { return word == "--help" || word == "-h"; };
    return std::ranges::any_of(typed, asks_for_help) ? show_help(*first) : run_program(*first, std::move(typed), call);
  }
  const auto parsed = TAKE(parse_arguments(argc, argv, call));
  if (parsed.version) return call.done("edgelog " EDGELOG_VERSION);
  const bool help_word = !call.words.empty() && call.words[0] == "help";
  while (!call.words.empty() && call.words[0] == "help") call.words.erase(call.words.begin());
  const bool help = parsed.help || help_word || call.words.empty();
  const Command* command = take_command(call.words);
  if (help && command) return show_help(*command);
  if (help) return call.words.empty() ? print_overview() : print_family(call.words[0]);
  if (!command) return unknown_command(call.words);
  if (!command->run)
    return Error{Code::invalid, fmt::format("flags go after the words: edgelog {} --help", command->name)};
  TRY(check_arguments(*command, call));
  TRY(run_recorded(*command, call));
  return flush_output();
}

}  // namespace

int run_command(int argc, const char* const* argv) {
  Call call;
  const Status outcome = dispatch(argc, argv, call);
  if (outcome) return call.exit_code;
  tell("edgelog: " + outcome.error().what);
  return outcome.error().code == Code::invalid ? 2 : 1;
}

}  // namespace edgelog::ops::cli
