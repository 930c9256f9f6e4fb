#pragma once
// What `edgelog erase` and the lakes tell each other, in one compacted topic. docs/internals/formats.md has the
// records. Requests stay there and in each lake, so a table that is rebuilt or restored obeys them too.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/hash.h"
#include "common/base/time.h"

namespace edgelog::lake {

inline constexpr const char* erasures_topic = "edgelog.connect.erasures";
inline constexpr std::string_view group_prefix = "connect-", group_suffix = ".lake";

// The salted hash of one spelling of a value. The length saves hashing most cells.
struct Digest {
  std::size_t length = 0;
  std::string hash;
};

struct Condition {
  std::string field;
  std::vector<Digest> digests;
};

// A record that the topic had when the request was made. A later topic of the same name has another one there.
struct Landmark {
  std::int64_t offset = 0;
  std::uint32_t hash = 0;
};
using Landmarks = std::map<std::int32_t, Landmark>;  // By partition.

inline constexpr std::int64_t span_ms_max = std::int64_t{1} << 48;

// Which events a result of a query may rest on, counted from the result's own time.
struct ResultSpan {
  std::int64_t back_ms = 0;
  std::int64_t window_ms = 0;  // 0 if the results have no window, or state its end themselves.
  // Windows that start here or later may get later events, and their query takes the erased ones out. So of these, the
  // request covers only the results that were written before it.
  std::optional<WallMillis> open_from = {};
};

// Of a request that names an import by its header. A worker before 0.8 would find no row, and call that done.
inline constexpr int undo_version = 4;

// What `edgelog import --replace` asks for. Each condition names one key, and a row has to meet only one of them, in
// that condition's period. The import began right after the request's `made`, so it stays, and so do later ones.
struct ReplacedPast {
  std::string import;
  std::vector<std::pair<WallMillis, WallMillis>> periods;  // One for each condition; the end is excluded.
};

struct Request {
  std::string id;  // The record's key.
  std::string topic;
  std::string salt;  // The requests of a topic share one, so that a cell is hashed once for all of them.
  std::vector<Condition> conditions;    // A row must meet all of them.
  bool anywhere = false;                // A loose match meets a condition too.
  std::vector<std::int64_t> ends = {};  // By partition. Later records stay: a badge may be given to somebody else.
  WallMillis made{};
  Landmarks first_records = {}, last_records = {};
  bool repeated = false;  // It may be older than some rows of the table.
  int version = 2;        // Version 1 has one condition, and matches it in the wider way that matcher.h describes.
  // It names only what happened in [from, to). With either it has version 3, since older workers would erase more.
  std::optional<WallMillis> from = {}, to = {};
  std::optional<ResultSpan> results = {};  // Queries write this topic, so any row may be a result.
  // Both only with everywhere_version. Such a request is stored with a later one; see versions.h.
  bool has_keys_below = false;  // A `key` or `device` also names the keys that continue it with a slash.
  std::optional<ReplacedPast> replaced = {};
};

struct Reply {
  std::int64_t rows = 0;
  std::map<std::string, std::int64_t> elsewhere = {};  // By column, the rows that stay although they match loosely.
  std::vector<std::string> copies = {};                // The destinations of `edgelog lake copy`.
};

// What a lake says of itself. It has no rows and no keys, and a reader must not trust it with any.
struct Description {
  std::string url;
  std::vector<std::string> tables;
  std::map<std::string, std::string> problems = {};  // By table, why it cannot obey a request that waits.
};

// In `elsewhere`, this stands for the columns whose name has the value.
inline constexpr const char* column_names = "";

// The same for values that differ only in case, or in how their accents are encoded. Nothing if it has no letter.
std::optional<std::string> caseless(std::string_view value);
std::string salted_hash(std::string_view salt, std::string_view value);
// Spellings of numbers begin with these bytes, which occur in no UTF-8, so that they never equal a text.
inline constexpr char same_number = '\xfe', similar_number = '\xfd';
// Of the value as a text in each normal form of Unicode, without its case, and as a number if it is one.
std::vector<Digest> digests_of(std::string_view salt, std::string_view value);

// The same for a record wherever it is read. Positions keep all of it, and landmarks its lower half.
inline std::uint64_t record_hash(std::int64_t at_ms, std::string_view key, std::string_view value) {
  return fnv1a(value, fnv1a(key, static_cast<std::uint64_t>(at_ms)));
}

inline constexpr std::string_view description_prefix = "lake/";
inline std::string reply_key(std::string_view id, std::string_view lake) {
  return std::string(id) + "/" + std::string(lake);
}
// Also true for the key of a description.
inline bool is_reply_key(std::string_view key) { return key.find('/') != std::string_view::npos; }

std::string encode(const Request& request);
std::string encode(const Reply& reply);
std::string encode(const Description& description);
// `at` is the record's timestamp, which stands in for the time that version 1 does not state.
std::optional<Request> decode_request(std::string_view key, std::string_view value, WallMillis at = {});
std::optional<Description> decode_description(std::string_view value);
std::optional<Reply> decode_reply(std::string_view value);

}  // namespace edgelog::lake
