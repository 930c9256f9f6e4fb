#include "connect/lake/requests/request.h"

#include <utf8proc.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <set>

#include "common/sasl/scram.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "connect/lake/requests/exact_numbers.h"
#include "connect/lake/requests/json_tree.h"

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
  if (text::is_json_number(value)) spellings.insert(plain_number(value));
  std::vector<Digest> digests;
  for (const std::string& spelling : spellings) {
    digests.push_back({spelling.size(), salted_hash(salt, spelling)});
    if (const auto folded = caseless(spelling)) digests.push_back({spelling.size(), salted_hash(salt, *folded)});
  }
  return digests;
}

std::string encode(const Request& request) {
  std::vector<std::string> digests, ends;
  for (const auto& [length, hash] : request.digests)
    digests.push_back(JsonObject().integer("length", static_cast<std::int64_t>(length)).text("hash", hash).json());
  for (const std::int64_t end : request.ends) ends.push_back(std::to_string(end));
  return JsonObject()
      .integer("version", 1)
      .text("topic", request.topic)
      .text("field", request.field)
      .text("salt", request.salt)
      .array("digests", digests)
      .boolean("anywhere", request.anywhere)
      .array("ends", ends)
      .json();
}

std::optional<Request> decode_request(std::string_view key, std::string_view value) {
  JsonTree tree;
  const auto root = tree.object(value);
  Request request;
  request.id = key;
  request.topic = tree.text(root, "topic");
  request.field = tree.text(root, "field");
  request.salt = tree.text(root, "salt");
  request.anywhere = tree.text(root, "anywhere") == "true";
  for (const json::Value& item : tree.array(tree.text(root, "digests"))) {
    const auto digest = tree.object(item.raw);
    const std::int64_t length = tree.integer(digest, "length");
    if (length < 1) return std::nullopt;
    request.digests.push_back({static_cast<std::size_t>(length), std::string(tree.text(digest, "hash"))});
  }
  for (const json::Value& end : tree.array(tree.text(root, "ends"))) request.ends.push_back(tree.integer(end.text));
  const bool named = !key.empty() && key.size() <= 64 && text::from_hex(key);
  if (tree.integer(root, "version") != 1 || !tree.sound() || !named) return std::nullopt;
  return request;
}

std::string encode(const Reply& reply) {
  JsonObject elsewhere;
  for (const auto& [column, rows] : reply.elsewhere) elsewhere.integer(column, rows);
  return JsonObject().integer("rows", reply.rows).raw("elsewhere", elsewhere.json()).json();
}

std::optional<Reply> decode_reply(std::string_view value) {
  JsonTree tree;
  const auto root = tree.object(value);
  Reply reply{tree.integer(root, "rows")};
  for (const auto& [column, rows] : tree.object(tree.text(root, "elsewhere")))
    reply.elsewhere[std::string(column)] = tree.integer(rows.text);
  return tree.sound() ? std::optional(reply) : std::nullopt;
}

}  // namespace edgelog::lake
