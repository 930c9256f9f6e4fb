#include "erase/match/matcher.h"

#include <utf8proc.h>

#include <algorithm>
#include <utility>

#include "common/text/base64.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "erase/request/followed_field.h"
#include "lake/rows/fixed_columns.h"
#include "lake/values/exact_numbers.h"

namespace edgelog::lake {
namespace {

// The paths of fields begin with `top`. Those of the key's parts do not, so no field can pass for one of them.
constexpr const char *top = "$", *site_path = "site", *device_path = "device", *key_path = "key";
constexpr std::size_t hashed_max = 100'000;

// A letter, mark or digit. Wide scripts put no space around a word, so none of their characters continues one.
bool continues_word(utf8proc_int32_t character) {
  const auto category = utf8proc_category(character);
  return category >= UTF8PROC_CATEGORY_LU && category <= UTF8PROC_CATEGORY_ND && utf8proc_charwidth(character) < 2;
}

// For each place from before the first byte to after the last, whether a word may begin or end there.
std::vector<bool> word_edges(std::string_view bytes) {
  std::vector<bool> edges(bytes.size() + 1);
  bool in_word = false;
  for (std::size_t at = 0; at < bytes.size();) {
    utf8proc_int32_t character = 0;
    const auto length = utf8proc_iterate(reinterpret_cast<const utf8proc_uint8_t*>(bytes.data() + at),
                                         static_cast<utf8proc_ssize_t>(bytes.size() - at), &character);
    const bool continues = length > 0 && continues_word(character);
    edges[at] = !std::exchange(in_word, continues) || !continues;
    at += length > 0 ? static_cast<std::size_t>(length) : 1;
  }
  edges.back() = true;
  return edges;
}

// The string, number or literal at the start of valid JSON, or one character of its punctuation.
std::string_view first_token(std::string_view json) {
  if (json[0] != '"') return json.substr(0, std::max<std::size_t>(1, json.find_first_of(" \t\r\n,:[]{}\"")));
  std::size_t end = 1;
  while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2 : 1;
  return json.substr(0, end + 1);
}

void add_paths_named(const std::string& name, const Columns& columns, std::set<std::string>& paths) {
  if (!name.starts_with(top)) paths.insert(name);
  if (name == device_path) paths.insert(key_path);
  if (name != site_path && name != device_path) paths.insert(top + ("." + name));
  for (const Column& column : columns)
    if (!column.field.empty() && text::lower_case(column.name) == name)
      paths.insert(top + ("." + text::lower_case(column.field)));
}

}  // namespace

void Matcher::add(const Request& request, const Condition& condition) {
  for (std::uint32_t index = 0; const auto& [length, hash] : condition.digests) {
    lengths_.insert(length);
    by_salt_[request.salt][hash].emplace_back(terms_.size(), index++);
  }
  const std::string name = text::lower_case(condition.field);
  const auto field = static_cast<std::size_t>(std::ranges::find(fields_, name, &Field::name) - fields_.begin());
  if (field == fields_.size()) fields_.push_back({name});
  fields_[field].is_only_of_version_1 &= request.version == 1;
  terms_.push_back({field, request.version == 1, request.has_keys_below && is_path_field(asked_field(condition))});
  if (!hashed_.empty()) hashed_.clear();
}

void Matcher::use(const Columns& columns) {
  for (Field& field : fields_) {
    field.paths.clear();
    for (const std::string& name : names_in_field(field.name)) add_paths_named(name, columns, field.paths);
  }
}

bool Matcher::wants_keys() const {
  return std::ranges::any_of(
      fields_, [](const Field& one) { return !one.is_only_of_version_1 && one.paths.contains(key_path); });
}

const Matcher::Terms& Matcher::terms_for(std::string_view spelling) {
  if (hashed_.size() >= hashed_max) hashed_.clear();
  const auto [entry, added] = hashed_.try_emplace(std::string(spelling));
  if (!added) return entry->second;
  for (const auto& [salt, by_hash] : by_salt_)
    if (const auto found = by_hash.find(salted_hash(salt, spelling)); found != by_hash.end())
      entry->second.insert(entry->second.end(), found->second.begin(), found->second.end());
  return entry->second;
}

bool Matcher::is_named(std::size_t term, const Spot& spot) const {
  const Field& field = fields_[terms_[term].field];
  return terms_[term].is_version_1 ? spot.wide_path.contains("." + field.name + ".") : field.paths.contains(spot.path);
}

void Matcher::match_number(const std::string& plain, const Spot& spot, Hits& hits) {
  if (!lengths_.contains(plain.size())) return;
  for (const auto& [term, digest] : terms_for(plain))
    if (terms_[term].is_version_1) hits.insert({term, is_named(term, spot), 0, digest});
  for (const auto& [term, digest] : terms_for(same_number + plain))
    hits.insert({term, is_named(term, spot), spot.element, digest});
  for (const auto& [term, digest] : terms_for(similar_number + plain)) hits.insert({term, false, 0, digest});
}

void Matcher::match_whole(std::string_view value, const Spot& spot, Hits& hits) {
  if (!lengths_.contains(value.size())) return;
  for (const auto& [term, digest] : terms_for(value)) hits.insert({term, is_named(term, spot), spot.element, digest});
  if (const auto folded = caseless(value))
    for (const auto& [term, digest] : terms_for(*folded)) hits.insert({term, false, 0, digest});
}

// A device may be named by its whole key too, but the first part of that is a site.
void Matcher::match_upper_keys(std::string_view text, const Spot& spot, Hits& hits) {
  for (std::size_t end = text.find('/'); end != std::string_view::npos; end = text.find('/', end + 1)) {
    if (!lengths_.contains(end)) continue;
    const bool is_site = spot.path == key_path && end == text.find('/');
    for (const auto& [term, digest] : terms_for(text.substr(0, end)))
      if (terms_[term].has_keys_below && is_named(term, spot) &&
          !(is_site && fields_[terms_[term].field].name.starts_with(device_path)))
        hits.insert({term, true, spot.element, digest});
  }
}

void Matcher::match_text(std::string_view text, const Spot& spot, Hits& hits) {
  match_whole(text, spot, hits);
  if (lengths_.empty() || text.size() <= *lengths_.begin()) return;
  match_upper_keys(text, spot, hits);
  if (text.starts_with('0') && std::ranges::all_of(text, text::is_digit))  // A reader may pad a card's number.
    for (const auto& [term, digest] :
         terms_for(same_number + std::string(text.substr(std::min(text.find_first_not_of('0'), text.size() - 1)))))
      hits.insert({term, false, 0, digest});
  const std::vector<bool> edges = word_edges(text);
  for (const std::size_t length : lengths_)
    for (std::size_t at = 0; length < text.size() && at + length <= text.size(); ++at)
      if (edges[at] && edges[at + length]) match_whole(text.substr(at, length), {}, hits);
}

std::string Matcher::unquoted(std::string_view token) {
  if (token.find('\\') == std::string_view::npos) return std::string(token.substr(1, token.size() - 2));
  std::vector<json::Value> values;
  json_.clear(token.size() + 2, 1);
  return std::string(json_.read_array("[" + std::string(token) + "]", values) ? values[0].text : token);
}

// Bridges often pass a payload on as JSON within a string, whose escapes would hide the value.
// NOLINTNEXTLINE(misc-no-recursion): `depth` limits it.
void Matcher::match_string(std::string_view text, const Spot& spot, int depth, Hits& hits) {
  constexpr int depth_max = 4;
  match_text(text, spot, hits);
  const std::string_view json = text::trim(text);
  const bool is_json = (json.starts_with('{') && json.ends_with('}')) ||
                       (json.starts_with('[') && json.ends_with(']')) || (json.starts_with('"') && json.ends_with('"'));
  if (is_json && depth < depth_max) match_json(json, {"", spot.wide_path}, depth + 1, hits);
}

// Bytes that are not UTF-8 are most often Latin-1.
void Matcher::match_bytes(std::string_view bytes, const Spot& spot, Hits& hits) {
  match_text(bytes, spot, hits);
  if (text::is_utf8(bytes)) return;
  std::string converted;
  for (const unsigned char byte : bytes) text::append_utf8(converted, byte);
  match_text(converted, spot, hits);
}

// It reads each byte once however deep the objects and lists are.
// NOLINTNEXTLINE(misc-no-recursion): see match_string().
void Matcher::match_json(std::string_view json, Spot spot, int depth, Hits& hits) {
  struct Outer {
    std::size_t path, wide_path;  // Their lengths.
    std::uint32_t element;
  };
  std::vector<Outer> objects;
  std::uint32_t elements = 0;
  for (char previous = 0; !json.empty();) {
    const std::string_view token = first_token(json);
    json.remove_prefix(token.size());
    if (token[0] == '{') objects.push_back({spot.path.size(), spot.wide_path.size(), spot.element});
    if (token[0] == '{' && (previous == '[' || previous == ',')) spot.element = ++elements;
    if (token[0] > ' ') previous = token[0];
    if (token[0] == '}' && !objects.empty()) {
      spot.path.resize(objects.back().path);
      spot.wide_path.resize(objects.back().wide_path);
      spot.element = objects.back().element;
      objects.pop_back();
    }
    if (text::is_json_number(token)) match_number(plain_number(token), spot, hits);
    if (token == "true" || token == "false") match_whole(token, spot, hits);
    if (token[0] != '"') continue;
    const std::size_t next = json.find_first_not_of(" \t\r\n");
    const std::string word = unquoted(token);
    if (next != std::string_view::npos && json[next] == ':' && !objects.empty()) {
      match_string(word, {}, depth, hits);
      const std::string name = text::lower_case(word);
      if (!spot.path.empty()) spot.path.replace(objects.back().path, std::string::npos, "." + name);
      spot.wide_path.replace(objects.back().wide_path, std::string::npos, name + ".");
    } else if (spot.path == "$.kafka_headers.edgelog.import") {
      match_whole(word, spot, hits);
    } else if (!spot.path.starts_with("$.kafka_headers.edgelog.")) {  // A device's counter is nobody's number.
      match_string(word, spot, depth, hits);
      if (spot.wide_path == ".misfits.kafka_key_base64.") match_key(text::from_base64(word).value_or(""), hits);
    }
  }
}

// A key that is not UTF-8 has the same parts as any other.
void Matcher::match_key(std::string_view key, Hits& hits) {
  hits.merge(in_key(key));
  if (key.find('/') != std::string_view::npos) match_bytes(text::take_until(key, '/'), {site_path, ".site."}, hits);
  match_bytes(key, {device_path, ".device."}, hits);
}

Matcher::Hits Matcher::in_key(std::string_view key) {
  Hits hits;
  match_bytes(key, {key_path, ""}, hits);
  std::erase_if(hits, [](const Hit& hit) { return !hit.exact; });
  return hits;
}

// A device may use the value as a field's name, as in {"4711":"present"}.
Matcher::Hits Matcher::in_name(const Column& column) {
  Hits hits;
  match_text(column.field, {}, hits);
  return hits;
}

Matcher::Hits Matcher::in_cell(std::size_t index, const Column& column, const Cells& cells, std::int64_t value) {
  const std::string name = text::lower_case(column.name), field = text::lower_case(column.field);
  const bool is_headers = index >= fixed::count && field.empty();
  Spot spot{top + ("." + (is_headers ? "kafka_headers" : field)), "." + name + "."};
  // A request may give the column's name or the field's; the latter is last, since nested names follow it.
  if (!field.empty() && column.field != column.name) spot.wide_path += "\n." + field + ".";
  if (index < fixed::count) spot.path = index == fixed::misfits ? top : index == fixed::raw ? "" : name;
  Hits hits;
  switch (column.type) {
    case Type::boolean: match_whole(value != 0 ? "true" : "false", spot, hits); break;
    case Type::number: match_number(plain_number(std::bit_cast<double>(value)), spot, hits); break;
    case Type::integer: match_number(std::to_string(value), spot, hits); break;
    case Type::json: match_json(cells.text(value), spot, 0, hits); break;
    case Type::text: match_string(cells.text(value), spot, 0, hits); break;
    case Type::binary:
      match_bytes(cells.text(value), spot, hits);
      match_json(cells.text(value), spot, 0, hits);  // It may be a JSON array, or a string with escapes.
      break;
    case Type::time: break;
  }
  if (is_headers) std::erase_if(hits, [&](const Hit& hit) { return terms_[hit.term].is_version_1; });
  return hits;
}

}  // namespace edgelog::lake
