#include "connect/lake/rows/eraser.h"

#include <utf8proc.h>

#include <algorithm>
#include <tuple>

#include "common/text/base64.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "connect/lake/requests/exact_numbers.h"
#include "connect/lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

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

std::optional<std::int64_t> cell_at(const Rows& rows, std::size_t column, std::size_t row) {
  const Cells& cells = rows.columns[column];
  const std::size_t at = cells.first_from(row);
  return at < cells.rows.size() && cells.rows[at] == row ? std::optional(cells.values[at]) : std::nullopt;
}

// Only its key and its bytes can tell whom such a record is about.
bool lacks_fields(const Rows& rows, std::size_t row) {
  return cell_at(rows, fixed::raw, row) || cell_at(rows, fixed::tombstone, row) == 1;
}

bool holds_users_data(std::size_t column) {
  return column == fixed::site || column == fixed::device || column >= fixed::misfits;
}

}  // namespace

Eraser::Eraser(std::vector<Request> requests, Reach reach) : requests_(std::move(requests)), reach_(reach) {
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    paths_.push_back("." + text::lower_case(requests_[i].field) + ".");
    for (const auto& [length, hash] : requests_[i].digests) {
      lengths_.insert(length);
      by_salt_[requests_[i].salt][hash].push_back(i);
    }
  }
}

const Eraser::Holders& Eraser::requests_for(std::string_view value) {
  if (hashed_.size() >= hashed_max) hashed_.clear();
  const auto [entry, added] = hashed_.try_emplace(std::string(value));
  if (!added) return entry->second;
  for (const auto& [salt, by_hash] : by_salt_)
    if (const auto found = by_hash.find(salted_hash(salt, value)); found != by_hash.end())
      entry->second.insert(entry->second.end(), found->second.begin(), found->second.end());
  return entry->second;
}

void Eraser::match_whole(std::string_view value, const std::string& path, Hits& hits) {
  if (!lengths_.contains(value.size())) return;
  for (const std::size_t request : requests_for(value))
    hits.insert({request, path.find(paths_[request]) != std::string::npos});
  if (const auto folded = caseless(value))
    for (const std::size_t request : requests_for(*folded)) hits.insert({request, false});
}

void Eraser::match_text(std::string_view text, const std::string& path, Hits& hits) {
  match_whole(text, path, hits);
  if (lengths_.empty() || text.size() <= *lengths_.begin()) return;
  const std::vector<bool> edges = word_edges(text);
  for (const std::size_t length : lengths_)
    for (std::size_t at = 0; length < text.size() && at + length <= text.size(); ++at)
      if (edges[at] && edges[at + length]) match_whole(text.substr(at, length), {}, hits);
}

std::string Eraser::unquoted(std::string_view token) {
  if (token.find('\\') == std::string_view::npos) return std::string(token.substr(1, token.size() - 2));
  std::vector<json::Value> values;
  json_.clear(token.size() + 2, 1);
  return std::string(json_.read_array("[" + std::string(token) + "]", values) ? values[0].text : token);
}

// Bridges often pass a payload on as JSON within a string, whose escapes would hide the value.
// NOLINTNEXTLINE(misc-no-recursion): `depth` limits it.
void Eraser::match_string(std::string_view text, const std::string& path, int depth, Hits& hits) {
  constexpr int depth_max = 4;
  match_text(text, path, hits);
  const std::string_view json = text::trim(text);
  const bool is_json = (json.starts_with('{') && json.ends_with('}')) ||
                       (json.starts_with('[') && json.ends_with(']')) || (json.starts_with('"') && json.ends_with('"'));
  if (is_json && depth < depth_max) match_json(json, path, depth + 1, hits);
}

// Bytes that are not UTF-8 are most often Latin-1.
void Eraser::match_bytes(std::string_view bytes, const std::string& path, Hits& hits) {
  match_text(bytes, path, hits);
  if (text::is_utf8(bytes)) return;
  std::string converted;
  for (const unsigned char byte : bytes) text::append_utf8(converted, byte);
  match_text(converted, path, hits);
}

// It reads each byte once however deep the objects and lists are.
// NOLINTNEXTLINE(misc-no-recursion): see match_string().
void Eraser::match_json(std::string_view json, std::string path, int depth, Hits& hits) {
  std::vector<std::size_t> outer_paths;  // Their lengths, for each open object.
  while (!json.empty()) {
    const std::string_view token = first_token(json);
    json.remove_prefix(token.size());
    if (token[0] == '{') outer_paths.push_back(path.size());
    if (token[0] == '}' && !outer_paths.empty()) {
      path.resize(outer_paths.back());
      outer_paths.pop_back();
    }
    if (text::is_json_number(token)) match_whole(plain_number(token), path, hits);
    if (token == "true" || token == "false") match_whole(token, path, hits);
    if (token[0] != '"') continue;
    const std::size_t next = json.find_first_not_of(" \t\r\n");
    const bool is_name = next != std::string_view::npos && json[next] == ':' && !outer_paths.empty();
    const std::string word = unquoted(token);
    match_string(word, is_name ? std::string() : path, depth, hits);
    if (is_name) path.replace(outer_paths.back(), std::string::npos, text::lower_case(word) + ".");
    if (!is_name && path == ".misfits.kafka_key_base64.") match_key(text::from_base64(word).value_or(""), hits);
  }
}

// A key that is not UTF-8 has the same parts as any other.
void Eraser::match_key(std::string_view key, Hits& hits) {
  if (key.find('/') != std::string_view::npos) match_bytes(text::take_until(key, '/'), ".site.", hits);
  match_bytes(key, ".device.", hits);
}

// A device may use the value as a field's name, as in {"4711":"present"}.
Eraser::Hits Eraser::match_name(const Column& column) {
  Hits hits;
  match_text(column.field, {}, hits);
  return hits;
}

Eraser::Hits Eraser::match_cell(const Column& column, const Cells& cells, std::int64_t value) {
  // A request may give the column's name or the field's; the latter is last, since nested names follow it.
  std::string path = "." + text::lower_case(column.name) + ".";
  if (!column.field.empty() && column.field != column.name) path += "\n." + text::lower_case(column.field) + ".";
  Hits hits;
  switch (column.type) {
    case Type::boolean: match_whole(value != 0 ? "true" : "false", path, hits); break;
    case Type::number: match_whole(plain_number(std::bit_cast<double>(value)), path, hits); break;
    case Type::json: match_json(cells.text(value), path, 0, hits); break;
    case Type::text: match_string(cells.text(value), path, 0, hits); break;
    case Type::binary:
      match_bytes(cells.text(value), path, hits);
      match_json(cells.text(value), path, 0, hits);  // It may be a JSON array, or a string with escapes.
      break;
    default: match_whole(std::to_string(value), path, hits);
  }
  return hits;
}

bool Eraser::reaches(const Request& request, const Rows& rows, std::size_t row) const {
  if (reach_ == Reach::all_rows) return true;
  const auto partition = static_cast<std::size_t>(cell_at(rows, fixed::partition, row).value_or(-1));
  return partition < request.ends.size() && cell_at(rows, fixed::offset, row) < request.ends[partition];
}

std::size_t Eraser::erase(const Columns& columns, Rows& rows) {
  rows.columns.resize(columns.size());
  std::vector<std::pair<std::uint32_t, std::size_t>> named;                 // A row and a request.
  std::set<std::tuple<std::uint32_t, std::size_t, std::string_view>> seen;  // The same, and a column's name.
  for (std::size_t column = 0; column < columns.size(); ++column) {
    if (!holds_users_data(column)) continue;
    const Cells& cells = rows.columns[column];
    const Hits in_name = match_name(columns[column]);
    std::unordered_map<std::int64_t, Hits> known;
    for (std::size_t i = 0; i < cells.rows.size(); ++i) {
      const auto [entry, added] = known.try_emplace(cells.values[i]);
      if (added)
        (entry->second = match_cell(columns[column], cells, cells.values[i])).insert(in_name.begin(), in_name.end());
      const std::uint32_t row = cells.rows[i];
      for (const auto& [request, in_field] : entry->second) {
        if (!reaches(requests_[request], rows, row)) continue;
        if (in_field || requests_[request].anywhere || lacks_fields(rows, row))
          named.emplace_back(row, request);
        else  // A reply must not repeat a name that has the value.
          seen.emplace(row, request, in_name.contains({request, false}) ? column_names : columns[column].name.c_str());
      }
    }
  }
  std::ranges::sort(named);
  named.erase(std::unique(named.begin(), named.end()), named.end());
  std::vector<bool> goes(rows.count);
  for (const auto& [row, request] : named) {
    goes[row] = true;
    ++found_[requests_[request].id].rows;
  }
  for (const auto& [row, request, column] : seen)
    if (!goes[row]) ++found_[requests_[request].id].elsewhere[std::string(column)];
  std::vector<std::uint32_t> kept;
  for (std::uint32_t row = 0; row < rows.count; ++row)
    if (!goes[row]) kept.push_back(row);
  const std::size_t removed = rows.count - kept.size();
  if (removed > 0) rows.rearrange(kept);
  return removed;
}

}  // namespace edgelog::lake
