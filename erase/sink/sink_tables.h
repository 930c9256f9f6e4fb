#pragma once
// Finds the tables that may have a sink's rows of one topic: its present one, and those that it wrote before.
#include <set>

#include "connect/port/table_store.h"

namespace edgelog::connect {

// One that a sink has created, so that an erasure searches it.
struct SearchedTable {
  std::string name;
  Description description;
  TableRules rules;                             // with which it was last written
  std::set<std::string> other_topics = {};      // whose rows it may have too
  std::set<std::string> vanished_columns = {};  // that may have had values
  std::set<std::string> successors = {};        // as in WrittenTable
};

struct SinkTables {
  std::vector<SearchedTable> searched = {};  // The present one is first, if it is among them.
  std::vector<SearchedTable> strays = {};    // Some sink has created them, but nothing tells whose rows they have.
  bool is_present_owners = false;            // The present one exists, and no sink has created it.
  std::vector<OtherCopy> copies = {};
};

struct TableQuestion {
  std::string sink, topic, present_table;
  std::vector<std::string> present_topics;  // that the settings send there; without `topic` if the sink has left it
};

Result<SinkTables> find_tables(TableStore& store, const TableQuestion& question);
// The topics of which the sink has offsets or has noted a table in this database.
Result<std::set<std::string>> written_topics(TableStore& store);

}  // namespace edgelog::connect
