#pragma once
// What a catalog tells a topic's readers about its table. Iceberg's own metadata would also describe the rows of
// earlier topics of the same name, and erasures. Pure.
#include "lake/iceberg/folder.h"

namespace edgelog::ops {

struct TableView {
  lake::Metadata metadata;
  std::vector<lake::DataFile> files;
};

TableView view_for_topic(const Uuid& topic_id, lake::Metadata metadata, const lake::Contents& contents);

// The version's number and its JSON, as a line each. Then two manifests, for the files since 1970 and for earlier ones,
// each after a line with its size.
std::string encode_view(const TableView& view);
Result<TableView> decode_view(std::string_view bytes);

}  // namespace edgelog::ops
