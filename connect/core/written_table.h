#pragma once
// What a sink notes in edgelog_offsets about a table before it writes there, so that an erasure finds the rows after
// the settings or the owner have changed a name. docs/internals/formats.md, "Connectors", has the format. Pure.
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "connect/core/sheet.h"

namespace edgelog::connect {

struct WrittenTable {
  using Names = std::set<std::string>;

  std::string name;
  Names topics = {};
  Names vanished_topics = {};  // whose rows were in an earlier table of this name
  Names columns = {};          // only of a table that a sink has created
  Names vanished_columns = {};
  Names successors = {};  // the columns that appeared as one vanished, so that they may be it under a new name
  std::string key = {}, at = {}, misfits = {};  // as in TableRules

  // The table has been renamed or dropped.
  void note_absence();
  void note_columns(const std::vector<Column>& present);
  bool operator==(const WrittenTable&) const = default;
};

// The `topic` of the note's row. No topic has such a name, and no partition that number.
std::string note_topic_of(const std::string& table, const TableRules& rules);
inline constexpr std::int32_t note_partition = -1;

std::string encode(const WrittenTable& table);
// Returns nothing for any other row of edgelog_offsets.
std::optional<WrittenTable> written_table_in(std::string_view topic, std::string_view last_record);

}  // namespace edgelog::connect
