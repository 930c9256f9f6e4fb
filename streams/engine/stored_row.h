#pragma once
// A decoded record while it waits for its windows, and how it is packed into bytes.
#include <functional>
#include <string>
#include <string_view>
#include <tuple>

#include "streams/engine/event.h"
#include "streams/query/cells.h"

namespace edgelog::streams {

// Its views point into the bytes that it was decoded or unpacked from.
struct StoredRow {
  std::size_t source = 0;
  Row row;  // a retraction or a tombstone has no cell but the time
  Revision revision = {};
  bool tombstone = false;     // in a view with `last`, it ends the key's row
  bool unrelated = false;     // it has none of the fields of a view with `last`, and is not stored
  bool before_start = false;  // of the query, so that only consumption() reads it

  Millis time() const {
    std::string_view cells = row.cells;
    return take_cell(cells).integer;
  }
  // Does not depend on the order in which partitions were read.
  auto order() const { return std::tuple(time(), source, row.partition, row.offset); }

  // What `last` and sessions go by: the key, or the bytes of the field that `by` names.
  std::string_view group(const Query& query) const {
    const auto& by = query.sources[source].by;
    if (!by) return row.key;
    std::string_view rest = row.cells;
    for (std::size_t skipped = 0; skipped <= *by; ++skipped) take_cell(rest);
    const std::string_view from = rest;
    take_cell(rest);
    return from.substr(0, from.size() - rest.size());
  }
  // Whether this record makes `earlier`, which has the same key, obsolete.
  bool replaces(const StoredRow& earlier) const {
    return revision && revision.row == 0 && revision.writer == earlier.revision.writer && source == earlier.source &&
           time() == earlier.time();
  }

  void pack_into(std::string& to) const {
    pack(to, static_cast<std::uint16_t>(source << 3U | (before_start ? 4U : 0U) | (tombstone ? 2U : 0U) |
                                        (revision ? 1U : 0U)));
    if (revision) pack(to, revision);
    pack_row(to, row);
  }
  static StoredRow unpack_from(std::string_view& from) {
    const auto head = unpack<std::uint16_t>(from);
    const Revision revision = (head & 1U) != 0 ? unpack<Revision>(from) : Revision{};
    return {
        static_cast<std::size_t>(head >> 3U), unpack_row(from), revision, (head & 2U) != 0, false, (head & 4U) != 0};
  }
};

// Receives the rows of a window as the SELECT is to see them.
using TakeRow = std::function<Status(std::size_t source, const Row& row)>;

}  // namespace edgelog::streams
