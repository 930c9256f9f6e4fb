#include "streams/ask/survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/json/writer.h"
#include "common/text/readings.h"
#include "common/text/strings.h"
#include "streams/ask/intervals.h"
#include "streams/query/flat_json.h"
#include "streams/query/tokens.h"
#include "streams/sql/event_columns.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t surveyed_fields_max = 1'000, names_shown_max = 60, word_shown_max = 40;
constexpr std::size_t passed_over_sites_max = 1'000;

constexpr std::string_view renamed_ending = "_text", overruled_site_field = "site_text";
constexpr std::array<std::string_view, 4> renamed_fields{overruled_site_field, "device_text", "event_time_text",
                                                         "arrival_time_text"};

std::string_view without_ending(std::string_view renamed) {
  return renamed.substr(0, renamed.size() - renamed_ending.size());
}

bool is_name_for(std::string_view name, std::string_view lower_case) {
  return name.size() == lower_case.size() && text::lower_case(name) == lower_case;
}

// Whole numbers count as "number" too: the next reading may be 21.5, and 7 / 2 is then 3.5. Words among numbers may be
// states or names, so they stay unless they are such as "unavailable".
Type type_for(unsigned forms) {
  using enum Form;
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

std::string_view field_behind(std::string_view name) {
  return std::ranges::count(renamed_fields, name) > 0 ? without_ending(name) : "";
}

bool may_name_own_site(const Event& event) { return event.revision || !text::event_place(event.key).site; }

bool keeps_own_field(const Event& event, Origin origin, std::string_view column) {
  return event.revision || origin == Origin::source || (column == "device" && event.key.empty());
}

void FieldForms::add(Form form, std::string_view text) {
  forms |= bits_of(form);
  if (form == Form::placeholder && words++ == 0) first_word = text.substr(0, word_shown_max);
}

void FieldForms::merge(const FieldForms& later) {
  forms |= later.forms;
  if (words == 0) first_word = later.first_word;
  words += later.words;
}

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
  for (std::string& field : interval_fields_of(sql)) words_.insert(std::move(field));
  for (const std::string_view renamed : renamed_fields)
    if (wants(renamed) || wants(without_ending(renamed))) yielding_.push_back(renamed);
  names_site_ = may_rename("site");
}

bool Survey::is_site(std::string_view name) const { return names_site_ && is_name_for(name, "site"); }

bool Survey::may_rename(std::string_view name) const {
  return std::ranges::any_of(yielding_,
                             [name](std::string_view renamed) { return is_name_for(name, without_ending(renamed)); });
}

std::string Survey::renamed_field() const {
  const auto found = std::ranges::find_if(renamed_, [this](std::string_view name) { return wants(name); });
  return found == renamed_.end() ? "" : std::string(*found);
}

bool Survey::has_field(std::string_view lower_case) const {
  return std::ranges::count(seen_, lower_case, &Seen::lower) > 0;
}

bool Survey::may_be_number(std::string_view name) const {
  using enum Form;
  const std::string lower = text::lower_case(name);
  return std::ranges::all_of(seen_, [&](const Seen& seen) {
    return seen.lower != lower ||
           (seen.name == name && (seen.values.forms & ~bits_of(null, whole, fraction, numeral, placeholder)) == 0);
  });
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
  const auto members = TAKE(decoder_.members(value));
  members_ = *members;
  return Ok{};
}

// A field that repeats the key keeps its place in SELECT *.
bool Survey::keeps_site(const json::Field& member, const Event& event) {
  if (may_name_own_site(event)) return true;
  const bool repeats_key = member.value.text == text::event_place(event.key).site;
  overruled_sites_ += repeats_key ? 0U : 1U;
  return repeats_key && member.value.kind == json::Kind::string && !words_.contains(std::string(overruled_site_field));
}

void Survey::rename_members(const Event& event, Origin origin) {
  for (json::Field& member : members_)
    for (const std::string_view renamed : yielding_) {
      if (!is_name_for(member.name, without_ending(renamed))) continue;
      if (renamed == overruled_site_field ? keeps_site(member, event)
                                          : keeps_own_field(event, origin, without_ending(renamed)))
        continue;
      member.name = *renamed_.insert(renamed).first;
    }
}

Status Survey::take(const Event& event, Origin origin, std::string& reduced) {
  TRY(read_members(event.value.value_or("")));
  rename_members(event, origin);
  // A result from the lake lacks a field `device` that equals its key's.
  const auto is_own_device = [](const json::Field& member) { return member.name == "device"; };
  has_device_of_key_ = has_device_of_key_ || !keeps_own_field(event, origin, "device") ||
                       (event.revision && std::ranges::none_of(members_, is_own_device));
  const auto is_own_site = [this](const json::Field& member) { return is_site(member.name); };
  if (names_site_ && !has_site_of_key_ && text::event_place(event.key).site)
    has_site_of_key_ = !event.revision || std::ranges::none_of(members_, is_own_site);
  taken_forms_ = 0;
  reduced.clear();
  reduced += '{';
  for (std::size_t i = 0; i < members_.size(); ++i) {
    Seen* const seen = find(members_[i].name, i);
    if (seen == nullptr || !seen->wanted) continue;
    const Form form = form_of(members_[i]);
    taken_forms_ |= bits_of(form);
    seen->values.add(form, members_[i].value.text);
    if (reduced.size() > 1) reduced += ',';
    reduced.append(seen->label).append(members_[i].value.raw);
  }
  reduced += '}';
  return Ok{};
}

void Survey::learn(const Event& event, Origin origin) {
  if (!read_members(event.value.value_or(""))) return;
  const std::uint64_t overruled_sites = overruled_sites_;
  rename_members(event, origin);
  overruled_sites_ = overruled_sites;  // It counts only the events of the period.
  for (const json::Field& member : members_) {
    if (!is_site(member.name) || may_name_own_site(event)) learn_column(member.name, {bits_of(form_of(member))});
    const bool is_passed_over =
        member.name == overruled_site_field && !words_.contains(std::string(overruled_site_field));
    if (is_passed_over && passed_over_sites_.size() < passed_over_sites_max)
      passed_over_sites_.emplace(member.value.text);
  }
}

const json::Field* Survey::member_of(std::string_view value, std::string_view name) {
  if (!read_members(value)) return nullptr;
  const auto found = std::find_if(members_.rbegin(), members_.rend(), [&](const json::Field& member) {
    return member.name.size() == name.size() && text::lower_case(member.name) == name;
  });
  return found == members_.rend() ? nullptr : &*found;
}

// All its values are NULL for the SELECT, so its type must not depend on the one that was found.
bool Survey::learn_field(std::string_view value, std::string_view name) {
  const json::Field* const member = member_of(value, name);
  if (member != nullptr) learn_column(member->name, {});
  if (member != nullptr) return true;
  if (field_behind(name).empty() || member_of(value, field_behind(name)) == nullptr) return false;
  learn_column(name, {});
  return true;
}

void Survey::learn_column(std::string_view name, const FieldForms& values) {
  if (Seen* const seen = find(name, 0)) seen->values.merge(values);
}

void Survey::merge(const Survey& later) {
  for (const Seen& more : later.seen_) learn_column(more.name, more.values);
  has_device_of_key_ |= later.has_device_of_key_;
  has_site_of_key_ |= later.has_site_of_key_;
  renamed_.insert(later.renamed_.begin(), later.renamed_.end());
  overruled_sites_ += later.overruled_sites_;
}

Type Survey::type_of(const Seen& seen) const {
  unsigned forms = seen.values.forms;
  if ((has_site_of_key_ && is_site(seen.name)) || (has_device_of_key_ && seen.lower == "device"))
    forms |= bits_of(Form::word);
  const bool has_only_words = (forms & ~bits_of(Form::null)) == bits_of(Form::placeholder);
  // Only a name with a unit makes an empty text a placeholder.
  if (expects_readings_ && has_only_words && text::stands_for_no_reading(seen.name, "")) forms |= bits_of(Form::whole);
  return kept_words_.contains(seen.name) ? Type::json : type_for(forms);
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
  if (overruled_sites_ > 0 && !wants(overruled_site_field))
    lines.push_back(
        fmt::format("{} events have a field site that differs from their key; site is the key's, and {} is the field",
                    overruled_sites_, overruled_site_field));
  for (const Seen& seen : seen_)
    if (words_.contains(seen.lower) && !is_site(seen.name) && event_column_named(seen.lower))
      lines.push_back(fmt::format("{0} is a field of the events, and takes the place of the usual column {1}; {2}",
                                  seen.name, seen.lower,
                                  seen.lower.ends_with("time") ? "time_ms is not affected" : "key has SITE/DEVICE"));
  return lines;
}

std::vector<std::string> Survey::stray_words() const {
  std::vector<std::string> lines;
  for (const Seen& seen : seen_) {
    if (!seen.wanted || column_for(seen) != &seen) continue;
    if (seen.values.words > 0 && type_of(seen) == Type::reading)
      lines.push_back(fmt::format(
          "words in {0} count as NULL; the period has {1} of them, which WHERE {0} = '{2}' or its like finds",
          seen.name, seen.values.words, seen.values.first_word));
  }
  return lines;
}

std::vector<Field> Survey::fields() const {
  std::vector<Field> wanted;
  for (const Seen& seen : seen_)
    if (seen.wanted && column_for(seen) == &seen) wanted.push_back({seen.name, type_of(seen), true});
  return wanted;
}

std::string Survey::names(std::string_view own_columns) const {
  std::string list(own_columns);
  for (std::size_t i = 0; i < std::min(seen_.size(), names_shown_max); ++i) list += ", " + seen_[i].name;
  return seen_.size() > names_shown_max ? list + " and more" : list;
}

}  // namespace edgelog::streams
