#pragma once
// The objects of one table in its bucket, by names that are relative to the table.
#include <map>
#include <set>
#include <string>

#include "common/bucket/bucket.h"
#include "lake/iceberg/manifest.h"

namespace edgelog::lake {

// The files that a version's snapshots need.
struct Contents {
  std::string list;  // The current snapshot's manifest list, and the manifests that it names.
  Manifests manifests;
  std::map<std::string, std::int64_t> retired;  // What only earlier snapshots need, and the last of those.

  std::vector<const DataFile*> files() const;
  // The names of all that the current snapshot needs.
  std::set<std::string> needed() const;
};

struct Folder {
  bucket::Bucket* bucket;
  std::string prefix;
  bucket::Limits limits = {};
  bool has_rivals = true;  // A copy has one writer, so its store need not take conditional writes.

  std::string key(std::string_view name) const { return prefix + "/" + std::string(name); }
  std::string url(std::string_view name) const { return bucket->url() + "/" + key(name); }
  Result<std::string> get(std::string_view name, std::optional<bucket::Range> range = {}) const;
  Status put(std::string_view name, std::string_view bytes) const;
  Status remove(std::string_view name) const;
  bucket::Condition if_rivals(bucket::Condition condition) const {
    return has_rivals ? std::move(condition) : bucket::Condition{};
  }
  // The size of each object, by its name.
  using Sizes = std::map<std::string, std::int64_t>;
  Result<Sizes> list() const;

  Result<Contents> read_contents(const Metadata& metadata) const;
  // The files that the current snapshot needs, and that are absent or have another size.
  Result<std::vector<std::string>> find_missing(const Contents& contents, const Sizes& listed) const;
  // Deletes what the version does not need, of the files that writers up to `writer_max` made for this table.
  Status sweep(const Metadata& metadata, const Contents& contents, std::int64_t writer_max) const;
  Status sweep(const Metadata& metadata, const Contents& contents, std::int64_t writer_max, const Sizes& listed) const;
  // What to do about a file of this table that is missing or damaged.
  std::string remedy() const;
};

// Each file's own name begins so. Files of another table in the same place, or of other programs, are never deleted.
std::string file_stem(const Metadata& metadata, std::int64_t count);
// The first part of that stem, which stands for the table.
std::string table_mark(const Metadata& metadata);

}  // namespace edgelog::lake
