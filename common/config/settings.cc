#include "common/config/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "common/base/log.h"
#include "common/config/flags.h"
#include "common/text/strings.h"

#ifndef EDGELOG_VERSION
#error "EDGELOG_VERSION comes from CMake's project()"
#endif

namespace edgelog::config {
namespace {

template <class... F>
struct Overloaded : F... {
  using F::operator()...;
};
template <class... F>
Overloaded(F...) -> Overloaded<F...>;

// The target's present value as TOML.
std::string as_toml(const Target& target) {
  return std::visit(Overloaded{[](const std::string* value) { return write_text(*value); },
                               [](const std::int64_t* value) { return fmt::format("{}", *value); },
                               [](const double* value) { return fmt::format("{}", *value); },
                               [](const bool* value) { return std::string(*value ? "true" : "false"); },
                               [](const Duration* value) { return write_text(write_duration(*value)); },
                               [](const ByteSize* value) { return write_text(write_bytes(*value)); },
                               [](const std::vector<std::string>* value) { return write_texts(*value); }},
                    target);
}

std::string kind_of(const Setting& row) {
  if (!row.choices.empty()) return fmt::format("one of {}", fmt::join(row.choices, ", "));
  static constexpr const char* kinds[] = {"TEXT", "INTEGER", "NUMBER", "true or false", "DURATION", "SIZE", "LIST"};
  return kinds[row.target.index()];
}

bool is_switch(const Setting& row) { return std::holds_alternative<bool*>(row.target); }
bool is_list(const Setting& row) { return std::holds_alternative<std::vector<std::string>*>(row.target); }

// "uplink.host" -> {"uplink", "host"}; a key without a table has none in front.
std::pair<std::string, std::string> split_key(const std::string& key) {
  const auto dot = key.rfind('.');
  if (dot == std::string::npos) return {"", key};
  return {key.substr(0, dot), key.substr(dot + 1)};
}

Table table_for(Table at, std::string_view path) {
  while (!path.empty()) at = at.table(text::take_until(path, '.'));
  return at;
}

bool outside(const Range& range, std::int64_t value) { return value < range.least || value > range.most; }

// "expected a duration from 1ms to 1h", as far as the row has bounds.
std::string bounds(const Setting& row, const std::function<std::string(std::int64_t)>& write) {
  if (row.range.most == Range{}.most) return fmt::format("at least {}", write(row.range.least));
  return fmt::format("from {} to {}", write(row.range.least), write(row.range.most));
}
std::string duration_bounds(const Setting& row) {
  return "a duration " + bounds(row, [](std::int64_t v) { return write_duration(Duration{v}); });
}
std::string byte_bounds(const Setting& row) {
  return "a size " + bounds(row, [](std::int64_t v) { return write_bytes(ByteSize{v}); });
}

// A choice such as auto, true or false takes TOML's own true and false too.
std::string read_choice(const Setting& row, const Table& table, const std::string& name, const std::string& fallback) {
  const bool is_tristate = std::find(row.choices.begin(), row.choices.end(), "true") != row.choices.end();
  if (const auto value = is_tristate ? table.scalar(name) : std::nullopt; value && std::holds_alternative<bool>(*value))
    return std::get<bool>(*value) ? "true" : "false";
  return table.choice(name, fallback, row.choices);
}

void read_row(const Setting& row, const Table& table, const std::string& name) {
  std::visit(
      Overloaded{[&](std::string* to) {
                   *to = row.choices.empty() ? table.text(name, *to) : read_choice(row, table, name, *to);
                 },
                 [&](std::int64_t* to) { *to = table.integer(name, *to, row.range); },
                 [&](double* to) { *to = table.number(name, *to); }, [&](bool* to) { *to = table.boolean(name, *to); },
                 [&](Duration* to) {
                   const auto value = table.duration(name, *to);
                   if (table.has(name) && outside(row.range, value.value()))
                     table.refuse(name, duration_bounds(row));
                   else
                     *to = value;
                 },
                 [&](ByteSize* to) {
                   const auto value = table.bytes(name, *to);
                   if (table.has(name) && outside(row.range, value.value()))
                     table.refuse(name, byte_bounds(row));
                   else
                     *to = value;
                 },
                 [&](std::vector<std::string>* to) { *to = table.texts(name, *to); }},
      row.target);
}

void locate_files(const Setting& row, const Table& table) {
  if (auto* const* path = std::get_if<std::string*>(&row.target)) **path = table.locate(**path);
  if (auto* const* paths = std::get_if<std::vector<std::string>*>(&row.target))
    for (std::string& path : **paths) path = table.locate(path);
}

template <class T>
Status keep(Result<T> value, T& to) {
  TRY(value);
  to = std::move(*value);
  return Ok{};
}

Status keep_within(Result<std::int64_t> value, const Setting& row, const std::string& expected, std::int64_t& to) {
  TRY(value);
  if (outside(row.range, *value)) return Error{Code::invalid, expected};
  to = *value;
  return Ok{};
}

Status parse_row(const Setting& row, const std::string& text) {
  if (auto* to = std::get_if<std::string*>(&row.target)) {
    if (!row.choices.empty() && std::find(row.choices.begin(), row.choices.end(), text) == row.choices.end())
      return Error{Code::invalid, kind_of(row)};
    **to = text;
    return Ok{};
  }
  if (auto* to = std::get_if<std::int64_t*>(&row.target))
    return keep_within(parse_integer(text), row,
                       "an integer " + bounds(row, [](std::int64_t v) { return fmt::format("{}", v); }), **to);
  if (auto* to = std::get_if<double*>(&row.target)) return keep(parse_number(text), **to);
  if (auto* to = std::get_if<bool*>(&row.target)) return keep(parse_boolean(text), **to);
  if (auto* to = std::get_if<Duration*>(&row.target)) {
    auto value = parse_duration(text);
    TRY(value);
    if (outside(row.range, value->value())) return Error{Code::invalid, duration_bounds(row)};
    **to = *value;
    return Ok{};
  }
  if (auto* to = std::get_if<ByteSize*>(&row.target)) {
    auto value = parse_bytes(text);
    TRY(value);
    if (outside(row.range, value->value())) return Error{Code::invalid, byte_bounds(row)};
    **to = *value;
    return Ok{};
  }
  **std::get_if<std::vector<std::string>*>(&row.target) = text::split(text, ',');
  return Ok{};
}

bool is_empty(const Setting& row) {
  if (const auto* text = std::get_if<std::string*>(&row.target)) return (*text)->empty();
  if (const auto* list = std::get_if<std::vector<std::string>*>(&row.target)) return (*list)->empty();
  return false;
}

std::string with_prefix(std::string_view prefix, std::string_view lines) {
  std::string out;
  while (!lines.empty()) out += fmt::format("{}{}\n", prefix, text::take_until(lines, '\n'));
  return out;
}

// A required setting may not be empty; one with a default can still be left out.
bool must_be_set(const Setting& row) { return row.required && (row.fallback == "\"\"" || row.fallback == "[]"); }

// A URL such as that of a proxy has no file of its own for the password.
void warn_of_readable_logins(const std::vector<Setting>& rows,
                             const std::vector<std::pair<std::string, std::string>>& flags, const std::string& file) {
  std::error_code error;
  const auto mode = std::filesystem::status(file, error).permissions();
  if (error || (mode & std::filesystem::perms::others_read) == std::filesystem::perms::none) return;
  for (const Setting& row : rows) {
    const auto* const value = std::get_if<std::string*>(&row.target);
    if (value == nullptr || !row.key.ends_with("proxy") || (*value)->find('@') == std::string::npos) continue;
    if (std::ranges::none_of(flags, [&](const auto& flag) { return flag.first == row.key; }))
      LOG(warning,
          "{0}: all users of this machine can read the password in {1}; give the file to this program's group, "
          "and run `chmod 640 {0}`",
          file, row.key);
  }
}

}  // namespace

std::string flag_of(std::string_view key) {
  std::string flag = "--" + std::string(key);
  for (char& c : flag)
    if (c == '.' || c == '_') c = '-';
  return flag;
}

Settings::Settings(Program program) : program_(std::move(program)) {
  add("log_level", log_level_, "lowest level that is logged to stderr", "shows what an operator may want to know")
      .choices = {"trace", "debug", "info", "warning", "error"};
}

Setting& Settings::add(Setting row) {
  ASSERT(std::none_of(rows_.begin(), rows_.end(), [&](const Setting& other) { return other.key == row.key; }));
  row.fallback = as_toml(row.target);
  if (row.key.ends_with("_file") || row.key.ends_with("_config")) row.names_files = true;
  rows_.push_back(std::move(row));
  return rows_.back();
}

void Settings::nested(std::string sample, std::function<Status(const Table& root)> read) {
  nested_.emplace_back(std::move(sample), std::move(read));
}

Status Settings::set_flag(const std::string& key, const std::string& text) {
  const auto row = std::find_if(rows_.begin(), rows_.end(), [&](const Setting& r) { return r.key == key; });
  ASSERT(row != rows_.end());
  auto parsed = parse_row(*row, text);
  if (parsed) return Ok{};
  return Error{Code::invalid, fmt::format("{}: expected {}, got \"{}\"", flag_of(key), parsed.error().what, text)};
}

void Settings::read_rows(const Table& root) {
  for (const Setting& row : rows_) {
    const auto [path, name] = split_key(row.key);
    const Table table = table_for(root, path);
    read_row(row, table, name);
    if (row.names_files && table.has(name)) locate_files(row, table);
  }
}

Status Settings::read_second_file(const std::vector<std::pair<std::string, std::string>>& flags) {
  const std::string path = find_second_file_ ? find_second_file_() : "";
  if (path.empty()) return Ok{};
  const auto document = Document::from_file(path);
  TRY(document);
  read_rows(document->root());
  for (const auto& [key, text] : flags) TRY(set_flag(key, text));
  return document->finish();
}

Status Settings::read(const Document& document, const std::vector<std::pair<std::string, std::string>>& flags) {
  const Table root = document.root();
  read_rows(root);
  std::vector<std::string> errors;
  const auto note = [&](Status status) {
    if (!status) errors.push_back(status.error().what);
  };
  for (const auto& part : nested_) note(part.second(root));
  note(document.finish());
  for (const auto& [key, text] : flags) note(set_flag(key, text));
  if (errors.empty()) note(read_second_file(flags));
  const bool may_stand_unread = !errors.empty() && find_second_file_;  // in the second file
  for (const Setting& row : rows_)
    if (row.required && is_empty(row) && !may_stand_unread)
      errors.push_back(fmt::format("{} is required: {} (set it in the file or with {}){}", row.key, row.meaning,
                                   flag_of(row.key), row.remedy.empty() ? "" : "; " + row.remedy));
  if (errors.empty())
    for (const auto& check : checks_) note(check());
  if (errors.empty()) return Ok{};
  return Error{Code::invalid, fmt::format("{}", fmt::join(errors, "\n"))};
}

std::optional<int> Settings::start(int argc, const char* const* argv) {
  std::vector<FlagSpec> specs;
  for (const Setting& row : rows_) specs.push_back({row.key, flag_of(row.key), is_switch(row), is_list(row)});
  auto flags = parse_flags(specs, argc, argv);
  const auto fail = [&](const std::string& what) {
    std::fputs(with_prefix(program_.name + ": ", what).c_str(), stderr);
    return exit_bad_config;
  };
  if (!flags) return fail(flags.error().what + " (--help lists all flags)");
  if (flags->help) return print(help());
  if (flags->version) return print(program_.name + " " EDGELOG_VERSION "\n");
  if (flags->print_config && flags->config_file.empty()) return print(sample());
  if (flags->print_docs) return print(markdown());
  auto document =
      flags->config_file.empty() ? Result<Document>(Document::empty("flags")) : Document::from_file(flags->config_file);
  if (!document) return fail(document.error().what);
  auto status = read(*document, flags->values);
  if (!status) return fail(status.error().what);
  if (flags->print_config) return print(sample(&*document));
  checked_ = flags->check;
  if (checked_) return 0;
  auto level = log::Level::info;
  log::parse_level(log_level_, level);
  log::start(program_.name, level);
  if (!flags->config_file.empty()) warn_of_readable_logins(rows_, flags->values, flags->config_file);
  return std::nullopt;
}

int Settings::print(const std::string& what) const {
  std::fputs(what.c_str(), stdout);
  return 0;
}

std::string Settings::help() const {
  auto out = fmt::format("{}: {}\n\nUsage: {} [--config FILE.toml] [FLAGS]\n\nExamples:\n", program_.name,
                         program_.purpose, program_.name);
  for (const auto& example : program_.examples) out += fmt::format("  {}\n", example);
  out +=
      "\nFlags:\n  --config FILE    read settings from this TOML file; flags override it\n"
      "  --check-config   check the file and the flags, report errors, exit with 0 or 2\n"
      "  --print-config   print a configuration file with every setting and its default; with --config, the values in "
      "force\n"
      "  --print-docs     print the same as Markdown\n"
      "  --version, --help\n\nSettings (in parentheses: the key in the file, where it differs):\n";
  for (const Setting& row : rows_) {
    const auto flag = flag_of(row.key);
    const auto key = flag.substr(2) == row.key ? std::string() : fmt::format(" ({})", row.key);
    out += fmt::format("  {} {}{}\n      {}. {} {}\n", flag, kind_of(row), key, row.meaning,
                       must_be_set(row) ? "Required." : "Default:", must_be_set(row) ? "" : row.fallback);
  }
  return out + "\nExit codes: 0 clean shutdown, 1 failed, 2 bad configuration, 70 disk error.\n";
}

std::string Settings::sample(const Document* document) const {
  std::vector<std::string> sections;
  for (const Setting& row : rows_) {
    auto section = split_key(row.key).first;
    if (std::find(sections.begin(), sections.end(), section) == sections.end()) sections.push_back(std::move(section));
  }
  // Keys without a table must stand before the first table.
  std::stable_sort(sections.begin(), sections.end(),
                   [](const auto& a, const auto& b) { return a.empty() && !b.empty(); });
  auto out = fmt::format("# {}: {}\n# {}\n", program_.name, program_.purpose,
                         document ? "Every setting with its value."
                                  : "Every setting with its default, which also holds for settings that are left out.");
  for (const auto& section : sections) {
    if (!section.empty()) out += fmt::format("\n[{}]\n", section);
    for (const Setting& row : rows_) {
      const auto [path, name] = split_key(row.key);
      if (path != section) continue;
      out += fmt::format("\n# {} ({}): {}\n{} = {}\n", row.meaning, kind_of(row), row.reason, name,
                         document ? as_toml(row.target) : row.fallback);
    }
  }
  if (document) {
    std::vector<std::string> keys;
    for (const Setting& row : rows_) keys.push_back(row.key);
    const std::string rest = document->text_without(keys);
    return rest.empty() ? out : out + "\n" + rest;
  }
  for (const auto& part : nested_) out += fmt::format("\n{}", part.first);
  return out;
}

std::string Settings::markdown() const {
  auto out = fmt::format(
      "## {}\n\n{}\n\n| key | flag | value | default | meaning | reason |\n| --- | --- | --- | --- | --- | --- |\n",
      program_.name, program_.purpose);
  for (const Setting& row : rows_)
    out += fmt::format("| `{}` | `{}` | {} | {} | {} | {} |\n", row.key, flag_of(row.key), kind_of(row),
                       must_be_set(row) ? "required" : "`" + row.fallback + "`", row.meaning, row.reason);
  for (const auto& part : nested_) out += fmt::format("\n```toml\n{}```\n", part.first);
  return out;
}

}  // namespace edgelog::config
