#include "lake/reader/table_view.h"

#include <fmt/format.h>

#include <array>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/iceberg/table.h"

namespace edgelog::ops {
namespace {

constexpr std::array specs_in_view{lake::Spec::month, lake::Spec::early};

}  // namespace

TableView view_for_topic(const Uuid& topic_id, lake::Metadata metadata, const lake::Contents& contents) {
  lake::Progress& progress = metadata.progress;
  std::vector<lake::DataFile> files;
  for (const lake::DataFile* file : contents.files())
    if (progress.eras.has_file(topic_id, lake::stored_ms_of(*file))) files.push_back(*file);
  for (lake::Snapshot& snapshot : metadata.snapshots) snapshot.totals = {};
  progress.erased.clear();
  if (!progress.eras.follows(topic_id)) progress.positions.clear();
  return {std::move(metadata), std::move(files)};
}

std::string encode_view(const TableView& view) {
  std::string bytes = fmt::format("{}\n{}\n", view.metadata.version, lake::encode_metadata(view.metadata));
  for (const lake::Spec spec : specs_in_view) {
    lake::Manifest manifest{.name = {}, .spec = spec, .files = view.files};
    std::erase_if(manifest.files, [&](const auto& file) { return lake::spec_of(view.metadata, file) != spec; });
    const std::string encoded = lake::encode_manifest(view.metadata, manifest);
    bytes += fmt::format("{}\n{}", encoded.size(), encoded);
  }
  return bytes;
}

Result<TableView> decode_view(std::string_view bytes) {
  const auto version = text::number_in<std::int64_t>(text::take_until(bytes, '\n'));
  auto metadata = TAKE(lake::decode_metadata(text::take_until(bytes, '\n'), version));
  TableView view{std::move(metadata), {}};
  for (const lake::Spec spec : specs_in_view) {
    const auto size = text::number_in<std::size_t>(text::take_until(bytes, '\n'));
    const auto files = lake::decode_manifest(bytes.substr(0, size), spec);
    if (!files || size > bytes.size()) return Error{Code::corrupt, "its list of files is damaged"};
    view.files.insert(view.files.end(), files->begin(), files->end());
    bytes.remove_prefix(size);
  }
  return view;
}

}  // namespace edgelog::ops
