#pragma once
// Iceberg's manifests, which name data files, and its manifest lists, which name a snapshot's manifests. The decoders
// read only what the encoders write. Names are relative to the table in memory, and absolute in the files.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lake/iceberg/metadata.h"

namespace edgelog::lake {

struct DataFile {
  std::string name;
  std::int64_t rows = 0, bytes = 0;
  std::int64_t sequence = 0;  // Of the snapshot that added it.

  // The rest is only for a table by month: what lets a query skip the file.
  std::optional<std::int32_t> month = {};
  std::pair<std::int64_t, std::int64_t> times = {};  // The least and the greatest, if it has a month.
  std::optional<std::pair<std::string, std::string>> sites = {};
  std::int64_t rows_without_site = 0;

  bool operator==(const DataFile&) const = default;
};

struct Manifest {
  std::string name;
  std::int64_t bytes = 0;
  std::int64_t sequence = 0;  // Of the snapshot that added it.
  Spec spec = Spec::none;
  std::vector<DataFile> files = {};
};
using Manifests = std::vector<std::shared_ptr<const Manifest>>;

inline Spec spec_of(const Metadata& metadata, const DataFile& file) {
  if (!metadata.by_month) return Spec::none;
  return file.month.value_or(0) < 0 ? Spec::early : Spec::month;
}

std::string encode_manifest(const Metadata& metadata, const Manifest& manifest);
std::optional<std::vector<DataFile>> decode_manifest(std::string_view bytes, Spec spec);

std::string encode_manifest_list(const Metadata& metadata, const Manifests& manifests);
// The manifests come without their files.
std::optional<std::vector<Manifest>> decode_manifest_list(std::string_view bytes, bool by_month);

}  // namespace edgelog::lake
