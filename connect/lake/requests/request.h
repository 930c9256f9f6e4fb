#pragma once
// What `edgelog lake erase` and the lakes tell each other, in one compacted topic. docs/formats.md has the records.
// Requests stay there, so a table that is rebuilt from the log obeys them too.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::lake {

inline constexpr const char* erasures_topic = "edgelog.connect.erasures";
inline constexpr std::string_view group_prefix = "connect-", group_suffix = ".lake";

// The value as it was typed, in a normal form of Unicode, or as plain_number() or caseless() spell it. The length saves
// hashing most cells.
struct Digest {
  std::size_t length = 0;
  std::string hash;
};

struct Request {
  std::string id;  // The record's key.
  std::string topic, field;
  std::string salt;  // The requests of a topic share one, so that a cell is hashed once for all of them.
  std::vector<Digest> digests;
  bool anywhere = false;           // The value counts as a word in any column, not only as the whole of `field`.
  std::vector<std::int64_t> ends;  // By partition. Later records stay: a badge may be given to somebody else.
};

struct Reply {
  std::int64_t rows = 0;
  std::map<std::string, std::int64_t> elsewhere = {};  // By column, the rows that stay although they hold the value.
};

// In `elsewhere`, this stands for the columns whose name has the value.
inline constexpr const char* column_names = "";

// The same for values that differ only in case, or in how their accents are encoded. Nothing if it has no letter.
std::optional<std::string> caseless(std::string_view value);
std::string salted_hash(std::string_view salt, std::string_view value);
std::vector<Digest> digests_of(std::string_view salt, std::string_view value);

inline std::string reply_key(std::string_view id, std::string_view lake) {
  return std::string(id) + "/" + std::string(lake);
}
inline bool is_reply_key(std::string_view key) { return key.find('/') != std::string_view::npos; }

std::string encode(const Request& request);
std::string encode(const Reply& reply);
std::optional<Request> decode_request(std::string_view key, std::string_view value);
std::optional<Reply> decode_reply(std::string_view value);

}  // namespace edgelog::lake
