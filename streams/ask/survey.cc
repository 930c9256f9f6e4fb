#include "streams/ask/survey.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/json/writer.h"
#include "common/text/strings.h"
#include "streams/query/flat_json.h"
#include "streams/query/tokens.h"
#include "streams/sql/event_columns.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t surveyed_fields_max = 1'000, names_shown_max = 60, word_shown_max = 40;

constexpr unsigned bits_of(auto... forms) { return ((1U << static_cast<unsigned>(forms)) | ...); }

// Whole numbers count as "number" too: the next reading may be 21.5, and 7 / 2 is then 3.5. Words among numbers may be
// states or names, so they stay unless they are such as "unavailable".
Type type_for(unsigned forms) {
  using enum sites::Form;
  const auto has = [forms](auto... any) { return (forms & bits_of(any...)) != 0; };
  const bool numbers = has(whole, fraction, wide, huge), texts = has(numeral, code, placeholder, word);
  if (numbers && has(placeholder) && !has(word, code, wide, huge, boolean, nested)) return Type::reading;
  if (has(nested) || int{numbers} + int{texts} + int{has(boolean)} > 1) return Type::json;
  if (has(wide, huge)) return has(fraction, huge) ? Type::json : Type::integer;
  if (numbers) return Type::number;
  if (texts) return Type::text;
  return has(boolean) ? Type::boolean : Type::json;
}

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

bool Survey::wants(std::string_view name) const {
  return !name.empty() && name.find('\0') == std::string_view::npos &&
         ((wants_all_ && seen_.size() < surveyed_fields_max) || words_.contains(text::lower_case(name)));
}

// The records of a topic mostly have the same members in the same order.
Survey::Seen* Survey::find(std::string_view name, std::size_t position) {
  if (position < guesses_.size() && seen_[guesses_[position]].name == name) return &seen_[guesses_[position]];
  auto found = indexes_.find(name);
  if (found == indexes_.end()) {
    const std::string lower = text::lower_case(name);
    if (seen_.size() >= surveyed_fields_max && !words_.contains(lower)) return nullptr;
    found = indexes_.emplace(name, seen_.size()).first;
    seen_.push_back({std::string(name), lower, json::quoted(name) + ':', wants(name)});
  }
  guesses_.resize(std::max(guesses_.size(), position + 1));
  return &seen_[guesses_[position] = found->second];
}

Status Survey::read_members(std::string_view value) {
  members_.clear();
  if (read_flat_object(value, members_)) return Ok{};
  const auto members = decoder_.members(value);
  if (!members) return members.error();
  members_ = **members;
  return Ok{};
}

Status Survey::take(std::string_view value, std::string& reduced) {
  TRY(read_members(value));
  reduced.clear();
  reduced += '{';
  for (std::size_t i = 0; i < members_.size(); ++i) {
    Seen* const seen = find(members_[i].name, i);
    if (seen == nullptr || !seen->wanted) continue;
    const sites::Form form = sites::form_of(members_[i]);
    seen->forms |= bits_of(form);
    if (form == sites::Form::placeholder && seen->words++ == 0)
      seen->first_word = members_[i].value.text.substr(0, word_shown_max);
    if (reduced.size() > 1) reduced += ',';
    reduced.append(seen->label).append(members_[i].value.raw);
  }
  reduced += '}';
  return Ok{};
}

bool Survey::learn(std::string_view value) {
  if (!read_members(value)) return false;
  for (std::size_t i = 0; i < members_.size(); ++i)
    if (Seen* const seen = find(members_[i].name, i); seen != nullptr && seen->wanted)
      seen->forms |= bits_of(sites::form_of(members_[i]));
  return true;
}

bool Survey::would_learn(std::string_view value) {
  const auto is_new = [this](const json::Field& member) {
    const auto found = indexes_.find(member.name);
    if (found == indexes_.end()) return wants(member.name);
    const Seen& seen = seen_[found->second];
    return seen.wanted && (seen.forms & bits_of(sites::form_of(member))) == 0;
  };
  return read_members(value) && std::ranges::any_of(members_, is_new);
}

std::vector<sites::Tag> Survey::tags() const {
  if (wants_all_ || words_.size() >= sites::tags_max) return {sites::any_field_tag, sites::many_fields_tag};
  std::vector<sites::Tag> all{sites::many_fields_tag};
  for (const std::string& word : words_) all.push_back(sites::field_tag(word));
  return all;
}

bool Survey::depends_on_order() const {
  return wants_all_ || std::ranges::any_of(seen_, [this](const Seen& seen) {
           return seen.wanted && std::ranges::count(seen_, seen.lower, &Seen::lower) > 1;
         });
}

void Survey::put_behind(Survey& earlier) {
  earlier.merge(*this);
  seen_ = earlier.seen_;
  indexes_ = earlier.indexes_;
  guesses_.clear();
}

void Survey::merge(const Survey& later) {
  for (const Seen& more : later.seen_) {
    Seen* const seen = find(more.name, 0);
    if (seen == nullptr) continue;
    seen->forms |= more.forms;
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
    if (seen.words > 0 && type_for(seen.forms) == Type::reading)
      lines.push_back(fmt::format(
          "words in {0} count as NULL; the period has {1} of them, which WHERE {0} = '{2}' or its like finds",
          seen.name, seen.words, seen.first_word));
  }
  return lines;
}

std::vector<Field> Survey::fields() const {
  std::vector<Field> wanted;
  for (const Seen& seen : seen_)
    if (seen.wanted && column_for(seen) == &seen) wanted.push_back({seen.name, type_for(seen.forms), true});
  return wanted;
}

std::string Survey::names() const {
  std::string list = "key, time_ms";
  for (std::size_t i = 0; i < std::min(seen_.size(), names_shown_max); ++i) list += ", " + seen_[i].name;
  return seen_.size() > names_shown_max ? list + " and more" : list;
}

}  // namespace edgelog::streams
