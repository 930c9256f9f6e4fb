#include "enrol/core/access_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <set>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::enrol {
namespace {

constexpr std::string_view entry_blanks = " \t\r";
constexpr std::size_t entry_bytes_max = 65'535;   // of a string in MQTT
constexpr std::ptrdiff_t topic_levels_max = 200;  // Mosquitto's limit

using EntryCheck = std::function<Result<std::string>(std::string_view entry)>;

Error expected(std::string_view what) { return {Code::invalid, fmt::format("expected {}", what)}; }

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(entry_blanks), text.size()));
  return text.substr(0, text.find_last_not_of(entry_blanks) + 1);
}

std::string_view take_word(std::string_view& rest) {
  const std::string_view word = rest.substr(0, rest.find_first_of(entry_blanks));
  rest = without_blanks(rest.substr(word.size()));
  return word;
}

bool is_printable(std::string_view text) {
  return text::is_utf8(text) && std::ranges::none_of(text, [](unsigned char c) { return c < ' ' && c != '\t'; });
}

// An empty file is what a reader sees while an editor saves, and it would lock everybody out.
Result<std::string> checked_entries(std::string_view file, std::string_view path, const EntryCheck& check) {
  if (file.starts_with("\xef\xbb\xbf")) file.remove_prefix(3);
  std::string entries;
  for (std::size_t number = 1; !file.empty(); ++number) {
    const std::string_view line = without_blanks(text::take_until(file, '\n'));
    if (line.empty() || line.starts_with('#')) continue;
    const auto entry = line.size() <= entry_bytes_max && is_printable(line)
                           ? check(line)
                           : expected("a line of text in UTF-8, without control characters and below 64 KiB");
    if (!entry) return Error{Code::invalid, fmt::format("{}:{}: {}", path, number, entry.error().what)};
    entries += *entry + "\n";
  }
  if (entries.empty()) return Error{Code::invalid, fmt::format("{}: expected at least one entry", path)};
  return entries;
}

bool is_access(std::string_view word) {
  return word == "read" || word == "write" || word == "readwrite" || word == "deny";
}

// MQTT 5, 4.7.1.
bool is_topic_filter(std::string_view filter) {
  if (filter.empty() || std::ranges::count(filter, '/') >= topic_levels_max) return false;
  if (const std::size_t hash = filter.find('#'); hash != std::string_view::npos && hash + 1 < filter.size())
    return false;
  while (!filter.empty())
    if (const auto level = text::take_until(filter, '/');
        level.size() > 1 && level.find_first_of("+#") != std::string_view::npos)
      return false;
  return true;
}

// Web pages and word processors leave these behind, and Mosquitto takes them for part of a name.
bool has_invisible_character(std::string_view rule) {
  constexpr std::array<std::string_view, 12> invisible{"\u00a0", "\u00ad", "\u2002", "\u2003", "\u2009", "\u200b",
                                                       "\u200e", "\u200f", "\u202f", "\u2060", "\u3000", "\ufeff"};
  return std::ranges::any_of(invisible, [&](std::string_view one) { return rule.find(one) != std::string_view::npos; });
}

bool begins_with_quote(std::string_view name) {
  constexpr std::array<std::string_view, 5> quotes{"\"", "'", "\u2018", "\u201c", "\u201e"};
  return std::ranges::any_of(quotes, [&](std::string_view quote) { return name.starts_with(quote); });
}

// Mosquitto accepts these slips as part of the topic. The rule then never applies, and a `deny` denies nothing.
Status check_meaning(std::string_view kind, std::string_view topic) {
  if (begins_with_quote(topic)) return expected("a topic without quotes");
  std::string_view rest = topic;
  if (is_access(take_word(rest)) && !rest.empty()) return expected("only one of read, write, readwrite and deny");
  for (const std::string& level : text::split(topic, '/'))
    if (kind == "topic" && (level == "%u" || level == "%c"))
      return expected(fmt::format("pattern instead of topic, since only that replaces {}", level));
  return Ok{};
}

Result<std::string> checked_rule(std::string_view rest) {
  if (has_invisible_character(rest)) return expected("plain spaces, got an invisible character; type the line again");
  const std::string_view kind = take_word(rest);
  if (kind != "user" && kind != "topic" && kind != "pattern")
    return expected(fmt::format("user, topic or pattern, got \"{}\"", kind));
  if (rest.find(" #") != std::string_view::npos || rest.find("\t#") != std::string_view::npos) {
    std::string_view topic = rest;
    take_word(topic);
    if (kind == "user" || topic != "#") return expected("a comment on a line of its own");
  }
  if (kind == "user") {
    if (rest.empty()) return expected("a name after user");
    if (begins_with_quote(rest)) return expected("a name without quotes");
    return fmt::format("user {}", rest);
  }
  std::string_view access = take_word(rest);
  if (rest.empty() && !is_access(access)) rest = std::exchange(access, "readwrite");
  if (!is_access(access)) return expected(fmt::format("read, write, readwrite or deny, got \"{}\"", access));
  if (!is_topic_filter(rest))
    return expected(fmt::format("a topic in which + and # are whole levels and # is the last, got \"{}\"", rest));
  TRY(check_meaning(kind, rest));
  return fmt::format("{} {} {}", kind, access, rest);
}

// $6$SALT$HASH is SHA-512, and $7$ITERATIONS$SALT$HASH is PBKDF2. Mosquitto 2.1 adds Argon2.
bool is_password_hash(std::string_view hash) {
  constexpr std::string_view base64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=$";
  constexpr std::size_t short_salt_digits = 16, sha512_digits = 88;
  if (hash.starts_with("$argon2id$")) return true;
  const std::vector<std::string> parts = text::split(hash, '$');
  const bool pbkdf2 = hash.starts_with("$7$") && parts.size() == 4 && text::to_number<int>(parts[1]).value_or(0) > 0;
  if (!pbkdf2 && !(hash.starts_with("$6$") && parts.size() == 3)) return false;
  const std::size_t salt = parts[parts.size() - 2].size();
  return hash.find_first_not_of(base64) == std::string_view::npos && parts.back().size() == sha512_digits &&
         (salt == short_salt_digits || salt == sha512_digits);
}

// The errors never quote the line, which may hold a password.
Result<std::string> checked_login(std::string_view rest, std::set<std::string_view>& users) {
  const std::string_view user = without_blanks(text::take_until(rest, ':')), hash = without_blanks(rest);
  if (user.empty() || !is_password_hash(hash)) return expected("USER:HASH, as `mosquitto_passwd FILE USER` writes it");
  if (!users.insert(user).second) return expected(fmt::format("one line for each user, but {} has two", user));
  return fmt::format("{}:{}", user, hash);
}

}  // namespace

Result<std::string> checked_rules(std::string_view acl, std::string_view path) {
  return checked_entries(acl, path, checked_rule);
}

Result<std::string> checked_passwords(std::string_view passwd, std::string_view path) {
  std::set<std::string_view> users;
  return checked_entries(passwd, path, [&](std::string_view line) { return checked_login(line, users); });
}

std::string usable_passwords(std::string_view passwd) {
  std::set<std::string_view> users;
  std::string entries;
  while (!passwd.empty()) {
    const std::string_view line = without_blanks(text::take_until(passwd, '\n'));
    if (line.starts_with('#') || !is_printable(line)) continue;
    if (const auto entry = checked_login(line, users)) entries += *entry + "\n";
  }
  return entries;
}

}  // namespace edgelog::enrol
