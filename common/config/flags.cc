#include "common/config/flags.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <deque>
#include <filesystem>

#include "common/config/nearest.h"

namespace edgelog::config {
namespace {

// CLI11 takes what follows for the value of "--data=": an empty one is an argument of its own.
std::vector<std::string> spelled_out(int argc, const char* const* argv) {
  std::vector<std::string> all;
  for (int i = 1; i < argc; ++i) {
    std::string one = argv[i];
    const bool empty = one.starts_with("--") && one.size() > 3 && one.find('=') == one.size() - 1;
    if (empty) one.pop_back();
    all.push_back(std::move(one));
    if (empty) all.emplace_back();
  }
  return all;
}

// Of a flag with one value, the last counts. Earlier versions took `--data a --data b` for the directory "a,b", whose
// log must still open.
std::string flag_value(const FlagSpec& spec, const std::vector<std::string>& given) {
  const std::string all = fmt::format("{}", fmt::join(given, ","));
  std::error_code ignored;
  return spec.repeats || (spec.key == "data" && std::filesystem::is_directory(all, ignored)) ? all : given.back();
}

// Advice on the first flag that the parser did not know.
std::string advice_on_flags(const CLI::App& app, const std::vector<FlagSpec>& specs) {
  std::vector<std::string> known{"--config", "--check-config", "--print-config", "--help", "--version"};
  for (const FlagSpec& spec : specs) known.push_back(spec.flag);
  for (const std::string& word : app.remaining())
    if (word.starts_with("-")) return did_you_mean(word.substr(0, word.find('=')), known);
  return {};
}

}  // namespace

Result<Flags> parse_flags(const std::vector<FlagSpec>& specs, int argc, const char* const* argv,
                          std::vector<std::string>* words) {
  CLI::App app;
  if (words) app.add_option("words", *words);
  app.set_help_flag();  // ours is made from the table of settings
  Flags flags;
  app.add_option("--config", flags.config_file);
  app.add_flag("--check-config", flags.check);
  app.add_flag("--help,-h", flags.help);
  app.add_flag("--version", flags.version);
  app.add_flag("--print-config", flags.print_config);
  app.add_flag("--print-docs", flags.print_docs);
  std::deque<std::vector<std::string>> texts(specs.size());
  const auto names = [](const FlagSpec& spec) {  // --a-b; --a_b, as the file has it, will do too
    auto other = "--" + spec.key;
    std::replace(other.begin(), other.end(), '.', '-');
    return other == spec.flag ? other : spec.flag + "," + other;
  };
  for (std::size_t i = 0; i < specs.size(); ++i) {
    if (specs[i].is_switch) {
      app.add_flag_callback(names(specs[i]), [] {})
          ->disable_flag_override(false)
          ->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
    } else {
      app.add_option(names(specs[i]), texts[i])
          ->expected(1)
          ->allow_extra_args(specs[i].repeats && words == nullptr)
          ->multi_option_policy(specs[i].repeats ? CLI::MultiOptionPolicy::TakeAll : CLI::MultiOptionPolicy::TakeLast);
    }
  }
  try {
    auto arguments = spelled_out(argc, argv);
    std::reverse(arguments.begin(), arguments.end());  // CLI11's wish
    app.parse(std::move(arguments));
  } catch (const CLI::ParseError& error) {
    return Error{Code::invalid, error.what() + advice_on_flags(app, specs)};
  }
  for (const FlagSpec& spec : specs) {
    const auto* option = app.get_option(spec.flag);
    for (const std::string& text : option->results()) flags.each.emplace_back(spec.key, text);
    if (option->count() > 0) flags.values.emplace_back(spec.key, flag_value(spec, option->results()));
  }
  return flags;
}

}  // namespace edgelog::config
