#include "ops/devices/flags.h"

#include <algorithm>
#include <array>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::ops {
namespace {

bool is_listed(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

bool is_filler(std::string_view word) {
  return is_listed(word, {"alarm", "alarming", "alarms", "alert", "active", "detect", "detected", "detection",
                          "detector", "is", "sensor", "state", "status", "triggered", "warning"});
}

// In lower case, without numbers: "waterLeak_2" has "water" and "leak".
std::vector<std::string> words_of_name(std::string_view name) {
  const auto is_lower = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto is_upper = [](char c) { return c >= 'A' && c <= 'Z'; };
  std::string spaced;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    if (i > 0 && is_upper(c) && is_lower(name[i - 1])) spaced += ' ';
    spaced += std::string_view("_-.:/").find(c) != std::string_view::npos ? ' ' : c;
  }
  std::vector<std::string> words = text::split(text::lower_case(spaced), ' ');
  for (std::string& word : words)
    while (word != "co2" && !word.empty() && text::is_digit(word.back())) word.pop_back();
  std::erase(words, "");
  return words;
}

constexpr std::pair<std::string_view, std::string_view> own_names[] = {
    {"smoke", "smoke"},          {"gas", "gas"},       {"carbonmonoxide", "carbon_monoxide"},
    {"waterleak", "water_leak"}, {"tamper", "tamper"}, {"duress", "duress"},
    {"heatalarm", "heat_alarm"}};
constexpr std::pair<std::string_view, std::string_view> similar_names[] = {
    {"fire", "smoke"},         {"gasleak", "gas"},      {"co", "carbon_monoxide"},      {"leak", "water_leak"},
    {"leakage", "water_leak"}, {"flood", "water_leak"}, {"waterleakage", "water_leak"}, {"flooding", "water_leak"},
    {"tampered", "tamper"},    {"tampering", "tamper"}, {"leaking", "water_leak"},      {"gasleakage", "gas"},
    {"panic", "duress"},       {"sos", "duress"}};

const AlarmKind* kind_among(const auto& names, std::string_view name) {
  for (const auto& [known, field] : names)
    if (known == name) return find_alarm_kind(field);
  return nullptr;
}

const AlarmKind* kind_like(std::string_view stem) {
  const AlarmKind* const kind = kind_among(own_names, stem);
  return kind ? kind : kind_among(similar_names, stem);
}

// The last four bytes of a text, without regard to case.
constexpr std::uint32_t shifted_in(std::uint32_t window, char c) {
  return window << 8 | static_cast<unsigned char>(c) | 0x20U;
}

constexpr std::uint32_t window_of(std::string_view text) {
  std::uint32_t window = 0;
  for (const char c : text) window = shifted_in(window, c);
  return window;
}

// Each has three or four characters. "ampe" stands for tamper, since "tamp" is in each timestamp.
constexpr std::array<std::string_view, 15> alarm_pieces{"smok", "fire", "mono", "alar", R"("co")",
                                                        "wate", "co_s", "co_d", "pani", "leak",
                                                        "floo", "ampe", "dure", "gas",  "sos"};

// A hash of the last three characters. Every byte of every event is looked up by it, and few need a comparison.
constexpr int ending_bits = 12;
constexpr std::size_t ending_of(std::uint32_t window) { return ((window << 8) * 0x9e3779b1U) >> (32 - ending_bits); }

constexpr auto alarm_endings = [] {
  std::array<bool, std::size_t{1} << ending_bits> endings{};
  for (const std::string_view piece : alarm_pieces) endings[ending_of(window_of(piece))] = true;
  return endings;
}();

}  // namespace

AlarmName alarm_name_of(std::string_view field) {
  constexpr std::size_t name_bytes_max = 64;
  if (field.size() > name_bytes_max || (field.size() != 2 && !may_name_an_alarm(field))) return {};
  std::string whole, stem;
  for (const std::string& word : words_of_name(field)) {
    whole += word;
    if (!is_filler(word)) stem += word;
  }
  if (const AlarmKind* kind = kind_among(own_names, whole)) return {kind, true};
  return {stem.empty() && whole.find("alarm") != std::string::npos ? &unnamed_alarm : kind_like(stem)};
}

// "Gas" alone may be a boiler's switch, and "fire" a stove's.
const AlarmKind* alarm_in_title(std::string_view title) {
  constexpr std::size_t title_bytes_max = 128;
  if (title.size() > title_bytes_max || !may_name_an_alarm(title)) return nullptr;
  std::vector<std::string> words = words_of_name(title);
  bool qualified = false;
  for (; !words.empty() && (is_filler(words.back()) || std::ranges::any_of(words.back(), text::is_digit));
       words.pop_back())
    qualified = qualified || (is_filler(words.back()) && !is_listed(words.back(), {"active", "state", "status"}));
  if (words.empty() || (!qualified && is_listed(words.back(), {"gas", "fire", "co"}))) return nullptr;
  if (qualified && words.back() == "water") return find_alarm_kind("water_leak");
  const AlarmKind* const of_two = words.size() > 1 ? kind_like(words[words.size() - 2] + words.back()) : nullptr;
  return of_two ? of_two : kind_like(words.back());
}

bool may_name_an_alarm(std::string_view json) {
  std::uint32_t window = 0;
  const auto ends_here = [&window](std::string_view piece) {
    return (piece.size() == 3 ? window & 0xffffffU : window) == window_of(piece);
  };
  for (const char c : json) {
    window = shifted_in(window, c);
    if (alarm_endings[ending_of(window)] && std::ranges::any_of(alarm_pieces, ends_here)) return true;
  }
  return false;
}

}  // namespace edgelog::ops
