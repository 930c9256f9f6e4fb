#include "streams/ask/survey.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/json/writer.h"
#include "common/text/numbers.h"
#include "common/text/readings.h"
#include "common/text/strings.h"
#include "streams/query/flat_json.h"
#include "streams/query/tokens.h"
#include "streams/sql/event_columns.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t surveyed_fields_max = 1'000, exact_digits_max = 15, names_shown_max = 60, word_shown_max = 40;

}  // namespace

Survey::Survey(std::string_view sql) {
  const std::vector<Token> tokens = tokens_of(sql);
  for (std::size_t i = 1; i < tokens.size(); ++i) {
    const Token& token = tokens[i];
    const std::size_t quote = token.is_quoted ? 1 : 0;
    if (token.is_name) words_.insert(token.text);
    if (token.is_name) spellings_.emplace(sql.substr(token.at + quote, token.end - token.at - 2 * quote));
    wants_all_ |=
        token.is("natural") || (token.is("*") && tokens[i - 1].is_any({"select", "distinct", "all", ",", "."}));
  }
}

void Survey::Seen::note(const json::Value& value) {
  if (value.kind == json::Kind::string) note_text(value.text);
  booleans |= value.kind == json::Kind::boolean;
  nested |= value.kind == json::Kind::nested;
  if (value.kind != json::Kind::number) return;
  numbers = true;
  if (std::ranges::any_of(value.raw, [](char c) { return c == '.' || c == 'e' || c == 'E'; })) {
    fractions = true;
  } else if (value.raw.size() > exact_digits_max) {
    wide = true;
    beyond_integers |= !text::to_number<std::int64_t>(value.raw);
  }
}

void Survey::Seen::note_text(std::string_view value) {
  texts = true;
  if (codes) return;
  if (std::ranges::any_of(value, text::is_digit)) {
    codes = value.size() > exact_digits_max || !text::is_json_number(value);
    return;
  }
  if (words++ == 0) first_word = value.substr(0, word_shown_max);
  only_placeholders = only_placeholders && text::stands_for_no_reading(name, value);
}

// Whole numbers count as "number" too: the next reading may be 21.5, and 7 / 2 is then 3.5. Words among numbers may be
// states or names, so they stay unless they are such as "unavailable".
Type Survey::type_of(const Seen& field) const {
  const bool has_stray_words = field.numbers && field.words > 0 && !field.codes && !field.wide && !field.booleans;
  if (has_stray_words && !field.nested && field.only_placeholders) return Type::reading;
  if (field.nested || int{field.numbers} + int{field.texts} + int{field.booleans} > 1) return Type::json;
  if (field.wide) return field.fractions || field.beyond_integers ? Type::json : Type::integer;
  if (field.numbers) return Type::number;
  if (field.texts) return Type::text;
  return field.booleans ? Type::boolean : Type::json;
}

bool Survey::has_undecided_words() const {
  return std::ranges::any_of(seen_, [this](const Seen& field) {
    Seen with_number = field;
    with_number.numbers = true;
    return !field.numbers && type_of(with_number) == Type::reading;
  });
}

// The records of a topic mostly have the same members in the same order.
Survey::Seen* Survey::find(std::string_view name, std::size_t position) {
  if (position < guesses_.size() && seen_[guesses_[position]].name == name) return &seen_[guesses_[position]];
  auto found = indexes_.find(name);
  if (found == indexes_.end()) {
    const std::string lower = text::lower_case(name);
    if (seen_.size() >= surveyed_fields_max && !words_.contains(lower)) return nullptr;
    const bool fits = !name.empty() && name.find('\0') == std::string_view::npos;
    const bool wanted = fits && (wants_all_ || words_.contains(lower));
    found = indexes_.emplace(name, seen_.size()).first;
    seen_.push_back({std::string(name), lower, json::quoted(name) + ':', wanted});
  }
  guesses_.resize(std::max(guesses_.size(), position + 1));
  return &seen_[guesses_[position] = found->second];
}

Status Survey::take(std::string_view value, std::string& reduced) {
  members_.clear();
  if (!read_flat_object(value, members_)) {
    const auto members = decoder_.members(value);
    if (!members) return members.error();
    members_ = **members;
  }
  reduced.clear();
  reduced += '{';
  for (std::size_t i = 0; i < members_.size(); ++i) {
    Seen* const seen = find(members_[i].name, i);
    if (seen == nullptr || !seen->wanted) continue;
    seen->note(members_[i].value);
    if (reduced.size() > 1) reduced += ',';
    reduced.append(seen->label).append(members_[i].value.raw);
  }
  reduced += '}';
  return Ok{};
}

void Survey::merge(const Survey& later) {
  for (const Seen& more : later.seen_) {
    Seen* const seen = find(more.name, 0);
    if (seen == nullptr) continue;
    for (const auto flag : {&Seen::numbers, &Seen::texts, &Seen::booleans, &Seen::nested, &Seen::fractions, &Seen::wide,
                            &Seen::beyond_integers, &Seen::codes})
      seen->*flag |= more.*flag;
    seen->only_placeholders &= more.only_placeholders;
    if (seen->words == 0) seen->first_word = more.first_word;
    seen->words += more.words;
  }
}

// SQLite ignores the case of names. Two spellings may mean different things, as t and T do, so they are not merged.
const Survey::Seen* Survey::column_for(const Seen& field) const {
  if (field.lower == "key" || field.lower == "time_ms" || field.lower == "window_start_ms") return nullptr;
  const auto spelled = std::ranges::find_if(
      seen_, [&](const Seen& other) { return other.lower == field.lower && spellings_.contains(other.name); });
  return spelled != seen_.end() ? &*spelled : &*std::ranges::find(seen_, field.lower, &Seen::lower);
}

std::vector<std::string> Survey::hidden_fields() const {
  std::vector<std::string> hidden;
  for (const Seen& seen : seen_) {
    if (!seen.wanted || seen.name == "window_start_ms") continue;  // a result's own member is its time
    if (const Seen* const column = column_for(seen); column == nullptr)
      hidden.push_back(fmt::format("the field {} is not read, because {} is the record's own", seen.name, seen.lower));
    else if (column != &seen)
      hidden.push_back(fmt::format("the field {} is not read, because SQL takes it for {}", seen.name, column->name));
  }
  return hidden;
}

std::vector<std::string> Survey::hiding_fields() const {
  std::vector<std::string> lines;
  for (const Seen& seen : seen_)
    if (words_.contains(seen.lower) && event_column_named(seen.lower))
      lines.push_back(fmt::format("{0} is a field of the events, and takes the place of the usual column {1}; {2}",
                                  seen.name, seen.lower,
                                  seen.lower.ends_with("time") ? "time_ms is not affected" : "key has SITE/DEVICE"));
  return lines;
}

std::vector<std::string> Survey::stray_words() const {
  std::vector<std::string> lines;
  for (const Seen& seen : seen_) {
    if (!seen.wanted || column_for(seen) != &seen) continue;
    if (type_of(seen) == Type::reading)
      lines.push_back(fmt::format(
          "words in {0} count as NULL; the period has {1} of them, which WHERE {0} = '{2}' or its like finds",
          seen.name, seen.words, seen.first_word));
  }
  return lines;
}

std::vector<Field> Survey::fields() const {
  std::vector<Field> wanted;
  for (const Seen& seen : seen_)
    if (seen.wanted && column_for(seen) == &seen) wanted.push_back({seen.name, type_of(seen), true});
  return wanted;
}

std::string Survey::names() const {
  std::string list = "key, time_ms";
  for (std::size_t i = 0; i < std::min(seen_.size(), names_shown_max); ++i) list += ", " + seen_[i].name;
  return seen_.size() > names_shown_max ? list + " and more" : list;
}

}  // namespace edgelog::streams
