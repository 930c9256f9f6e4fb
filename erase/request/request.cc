#include "erase/request/request.h"

#include <utf8proc.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <set>

#include "common/json/writer.h"
#include "common/sasl/scram.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "erase/request/versions.h"
#include "lake/values/exact_numbers.h"
#include "lake/values/json_tree.h"

namespace edgelog::lake {
namespace {

// Bytes that are not UTF-8 come back as they are.
std::string normal_form(std::string_view value, int options) {
  utf8proc_uint8_t* mapped = nullptr;
  const auto size = utf8proc_map(reinterpret_cast<const utf8proc_uint8_t*>(value.data()), std::ssize(value), &mapped,
                                 static_cast<utf8proc_option_t>(options | UTF8PROC_STABLE));
  const std::unique_ptr<void, void (*)(void*)> owner(mapped, std::free);
  return size < 0 ? std::string(value)
                  : std::string(reinterpret_cast<const char*>(mapped), static_cast<std::size_t>(size));
}

std::string digests_json(const std::vector<Digest>& digests) {
  std::string json;
  for (const auto& [length, hash] : digests)
    json += (json.empty() ? "" : ",") +
            json::Builder().integer("length", static_cast<std::int64_t>(length)).text("hash", hash).json();
  return "[" + json + "]";
}

std::string landmarks_json(const Landmarks& landmarks) {
  json::Builder json;
  for (const auto& [partition, landmark] : landmarks)
    json.array(std::to_string(partition), {std::to_string(landmark.offset), std::to_string(landmark.hash)});
  return json.json();
}

std::vector<std::string> all_quoted(std::vector<std::string> texts) {
  for (std::string& each : texts) each = json::quoted(each);
  return texts;
}

// It has no digests if one is malformed.
Condition condition_in(JsonTree& tree, const JsonTree::Object& object) {
  Condition condition{std::string(tree.text(object, "field")), {}};
  for (const json::Value& item : tree.array(tree.text(object, "digests"))) {
    const auto digest = tree.object(item.raw);
    const std::int64_t length = tree.integer(digest, "length");
    if (length < 1) return {};
    condition.digests.push_back({static_cast<std::size_t>(length), std::string(tree.text(digest, "hash"))});
  }
  return condition;
}

Landmarks landmarks_in(JsonTree& tree, std::string_view json) {
  Landmarks landmarks;
  for (const auto& [partition, value] : tree.object(json))
    if (const auto parts = tree.array(value.raw); parts.size() == 2)
      landmarks[static_cast<std::int32_t>(tree.integer(partition))] = {
          tree.integer(parts[0].text), static_cast<std::uint32_t>(tree.integer(parts[1].text))};
  return landmarks;
}

// The limit keeps sums of times from overflowing.
ResultSpan span_in(JsonTree& tree, std::string_view json) {
  const auto parts = tree.array(json);
  const auto part = [&](std::size_t index) {
    return std::clamp<std::int64_t>(tree.integer(index < parts.size() ? parts[index].text : ""), 0, span_ms_max);
  };
  return {part(0), part(1)};
}

int stored_version_of(const Request& request) {
  if (request.replaced) return replacement_version;
  return request.has_keys_below ? keys_below_version : request.version;
}

std::vector<std::string> period_numbers(const ReplacedPast& replaced) {
  std::vector<std::string> numbers;
  for (const auto& [from, to] : replaced.periods)
    numbers.insert(numbers.end(), {std::to_string(from.value()), std::to_string(to.value())});
  return numbers;
}

ReplacedPast replaced_in(JsonTree& tree, const JsonTree::Object& root) {
  ReplacedPast replaced{std::string(tree.text(root, "import")), {}};
  const auto numbers = tree.array(tree.text(root, "periods_ms"));
  for (std::size_t i = 0; i + 1 < numbers.size(); i += 2)
    replaced.periods.emplace_back(WallMillis{tree.integer(numbers[i].text)},
                                  WallMillis{tree.integer(numbers[i + 1].text)});
  return replaced;
}

void read_periods(JsonTree& tree, const JsonTree::Object& root, Request& request) {
  if (root.has("from_ms")) request.from = WallMillis{tree.integer(root, "from_ms")};
  if (root.has("to_ms")) request.to = WallMillis{tree.integer(root, "to_ms")};
  if (root.has("results_ms")) request.results = span_in(tree, tree.text(root, "results_ms"));
  if (request.results && root.has("open_from_ms"))
    request.results->open_from = WallMillis{tree.integer(root, "open_from_ms")};
  if (tree.integer(root, "version") == replacement_version) request.replaced = replaced_in(tree, root);
}

bool has_whole_conditions(const Request& request) {
  const auto is_empty = [](const Condition& condition) { return condition.digests.empty(); };
  return !request.conditions.empty() && std::ranges::none_of(request.conditions, is_empty) &&
         (!request.replaced || request.replaced->periods.size() == request.conditions.size());
}

}  // namespace

// The first byte occurs in no UTF-8, so the result is never a value as it was typed.
std::optional<std::string> caseless(std::string_view value) {
  if (std::ranges::any_of(value, [](unsigned char c) { return c >= 0x80; }))
    return '\xff' + normal_form(value, UTF8PROC_COMPOSE | UTF8PROC_CASEFOLD);
  const bool has_letter = std::ranges::any_of(value, [](char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; });
  return has_letter ? std::optional('\xff' + text::lower_case(value)) : std::nullopt;
}

std::string salted_hash(std::string_view salt, std::string_view value) {
  return text::hex(sasl::hmac(sasl::Scram::sha256, salt, value));
}

std::vector<Digest> digests_of(std::string_view salt, std::string_view value) {
  std::set spellings{std::string(value), normal_form(value, UTF8PROC_COMPOSE), normal_form(value, UTF8PROC_DECOMPOSE)};
  std::vector<Digest> digests;
  for (const std::string& spelling : spellings) {
    digests.push_back({spelling.size(), salted_hash(salt, spelling)});
    if (const auto folded = caseless(spelling)) digests.push_back({spelling.size(), salted_hash(salt, *folded)});
  }
  if (!text::is_json_number(value, true)) return digests;
  // A card such as 0012345678 or 8412E003 is a text that only resembles a number.
  const bool is_decimal = text::is_json_number(value) && value.find_first_of("eE") == std::string_view::npos;
  while (value.size() > 1 && value[0] == '0' && text::is_digit(value[1])) value.remove_prefix(1);
  const std::string number = plain_number(value);
  digests.push_back({number.size(), salted_hash(salt, (is_decimal ? same_number : similar_number) + number)});
  return digests;
}

std::string encode(const Request& request) {
  std::vector<std::string> conditions, ends;
  for (const auto& [field, digests] : request.conditions)
    conditions.push_back(json::Builder().text("field", field).raw("digests", digests_json(digests)).json());
  for (const std::int64_t end : request.ends) ends.push_back(std::to_string(end));
  json::Builder json;
  json.integer("version", stored_version_of(request)).text("topic", request.topic).text("salt", request.salt);
  json.boolean("anywhere", request.anywhere).array("ends", ends);
  json.integer("made_ms", request.made.value()).boolean("repeated", request.repeated);
  if (request.version == 1)
    return json.text("field", request.conditions.at(0).field)
        .raw("digests", digests_json(request.conditions.at(0).digests))
        .json();
  if (request.from) json.integer("from_ms", request.from->value());
  if (request.to) json.integer("to_ms", request.to->value());
  if (request.results)
    json.array("results_ms", {std::to_string(request.results->back_ms), std::to_string(request.results->window_ms)});
  if (request.results && request.results->open_from) json.integer("open_from_ms", request.results->open_from->value());
  if (request.replaced)
    json.text("import", request.replaced->import).array("periods_ms", period_numbers(*request.replaced));
  json.array("conditions", conditions).raw("first_records", landmarks_json(request.first_records));
  return json.raw("last_records", landmarks_json(request.last_records)).json();
}

std::optional<Request> decode_request(std::string_view key, std::string_view value, WallMillis at) {
  JsonTree tree;
  const auto root = tree.object(value);
  const std::int64_t version = tree.integer(root, "version");
  if (version < 1 || version > replacement_version || key.empty() || key.size() > 64 || !text::from_hex(key))
    return std::nullopt;
  Request request{std::string(key), std::string(tree.text(root, "topic")), std::string(tree.text(root, "salt")), {}};
  request.version = std::min(static_cast<int>(version), everywhere_version);
  request.has_keys_below = version == keys_below_version;
  request.anywhere = tree.text(root, "anywhere") == "true";
  request.made = root.has("made_ms") ? WallMillis{std::min(tree.integer(root, "made_ms"), span_ms_max)} : at;
  request.repeated = root.has("repeated") && tree.text(root, "repeated") == "true";
  for (const json::Value& end : tree.array(tree.text(root, "ends"))) request.ends.push_back(tree.integer(end.text));
  if (version == 1) {
    request.conditions.push_back(condition_in(tree, root));
  } else {
    for (const json::Value& item : tree.array(tree.text(root, "conditions")))
      request.conditions.push_back(condition_in(tree, tree.object(item.raw)));
    request.first_records = landmarks_in(tree, tree.text(root, "first_records"));
    request.last_records = landmarks_in(tree, tree.text(root, "last_records"));
  }
  read_periods(tree, root, request);
  if (!tree.sound() || !has_whole_conditions(request)) return std::nullopt;
  return request;
}

std::string encode(const Reply& reply) {
  json::Builder elsewhere, json;
  for (const auto& [column, rows] : reply.elsewhere) elsewhere.integer(column, rows);
  json.integer("rows", reply.rows).raw("elsewhere", elsewhere.json());
  if (!reply.copies.empty()) json.array("copies", all_quoted(reply.copies));
  return json.json();
}

std::optional<Reply> decode_reply(std::string_view value) {
  JsonTree tree;
  const auto root = tree.object(value);
  Reply reply{tree.integer(root, "rows")};
  for (const auto& [column, rows] : tree.object(tree.text(root, "elsewhere")))
    reply.elsewhere[std::string(column)] = tree.integer(rows.text);
  if (root.has("copies"))
    for (const json::Value& url : tree.array(tree.text(root, "copies"))) reply.copies.emplace_back(url.text);
  return tree.sound() ? std::optional(reply) : std::nullopt;
}

std::string encode(const Description& description) {
  json::Builder problems;
  for (const auto& [table, problem] : description.problems) problems.text(table, problem);
  return json::Builder()
      .text("url", description.url)
      .array("tables", all_quoted(description.tables))
      .raw("problems", problems.json())
      .boolean("imports", true)
      .json();
}

std::optional<Description> decode_description(std::string_view value) {
  JsonTree tree;
  const auto root = tree.object(value);
  Description description{std::string(tree.text(root, "url")), {}};
  for (const json::Value& table : tree.array(tree.text(root, "tables"))) description.tables.emplace_back(table.text);
  for (const auto& [table, problem] : tree.object(tree.text(root, "problems")))
    description.problems[std::string(table)] = problem.text;
  return tree.sound() ? std::optional(description) : std::nullopt;
}

}  // namespace edgelog::lake
