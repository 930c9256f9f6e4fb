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

// --a-b may also be written --a_b, as the file has it.
std::string flag_like_key(const FlagSpec& spec) {
  std::string flag = "--" + spec.key;
  std::ranges::replace(flag, '.', '-');
  return flag;
}

// CLI11 compares each new flag with all earlier ones, which takes 10 ms for those of `edgelog`.
std::vector<FlagSpec> mentioned_flags(std::vector<FlagSpec> specs, int argc, const char* const* argv) {
  std::erase_if(specs, [&](const FlagSpec& spec) {
    const std::string other = flag_like_key(spec);
    return std::none_of(argv, argv + argc,
                        [&](std::string_view word) { return word.starts_with(spec.flag) || word.starts_with(other); });
  });
  return specs;
}

// CLI11 gives a flag the next word, whatever that is.
Status check_values(const std::vector<FlagSpec>& specs, int argc, const char* const* argv) {
  for (int i = 1; i + 1 < argc && std::string_view(argv[i]) != "--"; ++i) {
    const std::string_view flag = argv[i], next = argv[i + 1];
    const auto needs_value = [&](const FlagSpec& spec) {
      return !spec.is_switch && (flag == spec.flag || flag == flag_like_key(spec));
    };
    if (looks_like_flag(next) && (flag == "--config" || std::ranges::any_of(specs, needs_value)))
      return Error{Code::invalid,
                   fmt::format("{0}: expected a value, got the flag {1}; if that is the value, write {0}={1}", flag,
                               next.substr(0, next.find('=')))};
  }
  return Ok{};
}

}  // namespace

bool looks_like_flag(std::string_view word) {
  const std::string_view name = word.substr(0, word.find('='));
  return word == "-h" || (name.starts_with("--") && name.find_first_of(" \t\r\n") == std::string_view::npos);
}

Result<Flags> parse_flags(const std::vector<FlagSpec>& specs, int argc, const char* const* argv,
                          std::vector<std::string>* words) {
  const std::vector<FlagSpec> used = mentioned_flags(specs, argc, argv);
  TRY(check_values(used, argc, argv));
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
  std::deque<std::vector<std::string>> texts(used.size());
  const auto names = [](const FlagSpec& spec) {
    const std::string other = flag_like_key(spec);
    return other == spec.flag ? other : spec.flag + "," + other;
  };
  for (std::size_t i = 0; i < used.size(); ++i) {
    if (used[i].is_switch) {
      app.add_flag_callback(names(used[i]), [] {})
          ->disable_flag_override(false)
          ->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
    } else {
      app.add_option(names(used[i]), texts[i])
          ->expected(1)
          ->allow_extra_args(used[i].repeats && words == nullptr)
          ->multi_option_policy(used[i].repeats ? CLI::MultiOptionPolicy::TakeAll : CLI::MultiOptionPolicy::TakeLast);
    }
  }
  try {
    auto arguments = spelled_out(argc, argv);
    std::reverse(arguments.begin(), arguments.end());  // CLI11's wish
    app.parse(std::move(arguments));
  } catch (const CLI::ParseError& error) {
    return Error{Code::invalid, error.what() + advice_on_flags(app, specs)};
  }
  for (const FlagSpec& spec : used) {
    const auto* option = app.get_option(spec.flag);
    for (const std::string& text : option->results()) flags.each.emplace_back(spec.key, text);
    if (option->count() > 0) flags.values.emplace_back(spec.key, flag_value(spec, option->results()));
  }
  return flags;
}

}  // namespace edgelog::config
