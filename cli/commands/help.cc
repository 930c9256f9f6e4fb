#include "cli/commands/help.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/config/nearest.h"
#include "common/text/strings.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

struct HelpSection {
  std::string_view title;
  std::string_view names;  // of commands, or their first words, separated by commas
};

// A command stands in the first section that names it, or else in the last one.
constexpr std::array<HelpSection, 10> help_sections{{
    {"Every day", "status,flow,alert list,alert ack,site list,agent list,device list,consume,query"},
    {"Set up and back up", "setup,agent invite,user add,backup,restore"},
    {"A pipeline in one folder", "test,plan,apply,pull"},
    {"Sites and their agents", "site,agent,fleet"},
    {"Find losses, and correct the past", "losses,replay,recompute,erase"},
    {"Devices and alerts", "device,send,alert"},
    {"Topics and consumers", "topic,produce,import,group"},
    {"The lake", "lake"},
    {"Users and their rights", "user,audit,quota"},
    {"Servers and services", ""},
}};

bool is_named_by(const Command& command, const std::string& name) {
  return command.name == name || command.name.starts_with(name + " ");
}

const HelpSection& section_of(const Command& command) {
  for (const HelpSection& section : help_sections)
    for (const std::string& name : text::split(section.names, ','))
      if (is_named_by(command, name)) return section;
  return help_sections.back();
}

}  // namespace

Status print_overview() {
  print_line(
      "edgelog: shows and manages sites, topics, groups and users. Also works with Apache Kafka.\n\n"
      "Usage: edgelog COMMAND [--brokers HOST:PORT,...] [--json] [FLAGS]");
  for (const HelpSection& section : help_sections) {
    print_line(fmt::format("\n{}:", section.title));
    for (const Command& command : commands())
      if (&section_of(command) == &section) print_line(fmt::format("  {:<15} {}", command.name, command.help));
  }
  print_line(
      "\nExamples:\n  edgelog agent list --show attention\n  edgelog consume doors --key ams/ --from 2h\n"
      "  edgelog topic create --help\n\nExit codes: 0 done, 1 failed, 2 wrong arguments.");
  return Ok{};
}

Status print_family(const std::string& word) {
  std::vector<const Command*> family;
  for (const Command& command : commands())
    if (is_named_by(command, word)) family.push_back(&command);
  if (family.empty()) return unknown_command({word});
  print_line(fmt::format("Usage: edgelog {} COMMAND [FLAGS]\n", word));
  for (const Command* command : family) print_line(fmt::format("  {:<15} {}", command->name, command->help));
  print_line(fmt::format("\nFor a command's flags and examples: edgelog {} --help", family[0]->name));
  return Ok{};
}

Status print_help(const Command& command) {
  print_line(fmt::format("{}.\n\nUsage: edgelog {} {}{}[FLAGS]\n\nExamples:", command.help, command.name, command.words,
                         command.words.empty() ? "" : " "));
  for (const std::string_view example : command.examples)
    print_line(fmt::format("  edgelog {} {}", command.name, example));
  print_line("\nFlags:");
  for (const Flag& flag : command.all_flags()) {
    constexpr std::size_t column = 27;
    std::string usage = fmt::format("  --{} {}", flag.name, flag.value);
    if (usage.size() >= column) print_line(std::exchange(usage, {}));
    print_line(fmt::format("{:<{}}{}", usage, column, flag.help));
  }
  return Ok{};
}

Error unknown_command(const std::vector<std::string>& words) {
  const std::string typed = words.size() > 1 ? words[0] + " " + words[1] : words[0];
  std::vector<std::string> first_words, second_words, family;
  for (const Command& command : commands()) first_words.emplace_back(command.name.substr(0, command.name.find(' ')));
  const std::string first_word = config::nearest(words[0], first_words).value_or("");
  for (const Command& command : commands()) {
    if (!is_named_by(command, first_word)) continue;
    family.emplace_back(command.name);
    if (command.name != first_word) second_words.emplace_back(command.name.substr(first_word.size() + 1));
  }
  if (const auto second_word = words.size() > 1 ? config::nearest(words[1], second_words) : std::nullopt)
    family = {first_word + " " + *second_word};
  return {Code::invalid, fmt::format("\"{}\" is no command; {}", typed,
                                     family.empty() ? "--help lists all" : "try " + joined(family))};
}

}  // namespace edgelog::ops::cli
