#pragma once
// Keeps a table equal to its compacted topic. One thread.
#include <map>
#include <memory>
#include <string>

#include "streams/engine/table_history.h"
#include "streams/kafka/undone_list.h"

namespace edgelog::streams {

class TableFeed {
 public:
  // `history` is null unless the query keeps the table's versions.
  TableFeed(const TableSpec& spec, Table& table, const UndoneList& undone, TableHistory* history = nullptr)
      : spec_(spec), table_(table), undone_(undone), history_(history) {}

  // Reads the topic to its end, so that no record is joined with half a table.
  Status open(const KafkaSettings& kafka, const Query& query, const std::atomic<bool>& stop);
  // Applies the changes that have arrived.
  Status step();
  // Not empty while a row is left out: a join loses its records.
  std::string problem() const;

 private:
  Status apply(const Record& record);
  Status change_row(const Record& record);

  const TableSpec& spec_;
  Table& table_;
  const UndoneList& undone_;
  TableHistory* history_;
  std::unique_ptr<KafkaReader> reader_;
  std::uint64_t generation_ = 0, rejected_ = 0;
  std::map<std::size_t, std::string> left_out_;  // reasons, by the hash of the row's key
};

}  // namespace edgelog::streams
