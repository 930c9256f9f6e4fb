#pragma once
// What `edgelog apply` gives the workers: one signed record of edgelog.pipeline (docs/internals/formats.md,
// "Pipeline"). Pure.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/enrol/pki.h"

namespace edgelog::pipeline {

inline constexpr const char *topic = "edgelog.pipeline", *record_key = "definition";
inline constexpr std::size_t record_bytes_max = 900'000;  // It fits a broker's default limit.
inline constexpr const char *connect_file = "connect.toml", *logins_file = "logins.toml";
inline constexpr std::string_view queries_prefix = "queries/";

using Files = std::map<std::string, std::string>;        // by their paths in the folder
using Retentions = std::map<std::string, std::int64_t>;  // in milliseconds, by topic; 0 is unlimited

// A query, or one connector, as a file of its own.
struct JobFile {
  std::string path, text;
  bool operator==(const JobFile&) const = default;
};

// What `edgelog plan` must know of this version and earlier ones. No worker depends on it.
struct Memory {
  // "topic NAME", "retention NAME" and "partitions NAME" for topics.toml, and "sites" for a list of sites.
  std::set<std::string> stated = {};
  std::set<std::string> left = {};        // the settings that only earlier versions have stated
  std::vector<JobFile> former_jobs = {};  // They wrote where they no longer do. The newest is first.
  bool operator==(const Memory&) const = default;
};

struct Definition {
  std::int64_t serial = 0;  // A worker takes only a greater one than it has.
  std::string author = {};
  Files files = {};
  Retentions lake = {};
  // Of topics that earlier versions had in the lake. A server's own retention might be shorter, and delete rows.
  Retentions former_lake = {};
  // That this version or an earlier one has had, so that `edgelog plan` can name those that are left over.
  std::set<std::string> topics = {};
  Memory memory = {};

  // Equal for definitions that differ only in serial, author, topics and memory. No worker depends on those.
  std::string digest() const;
  // Empty if there is no such file.
  std::string file(const std::string& path) const;
  // The files below queries_prefix, by their names.
  Files query_files() const;
};

// Whether a definition may have this path. No such path leaves the folder into which a worker unpacks it.
bool is_definition_path(std::string_view path);

// One line of JSON.
std::string encode(const Definition& definition);
// Checks the digest, but no signature.
std::optional<Definition> decode_record(std::string_view signed_text);
// Nothing unless this key has signed it.
std::optional<Definition> verified_record(const enrol::Key& authority, std::string_view signed_text);

// The public key in a CA's certificate.
Result<enrol::Key> read_authority(const std::string& path);
// Where a worker keeps its last good record.
std::string stored_record_path(const std::string& data);

}  // namespace edgelog::pipeline
