#pragma once
// Reads a table's rows as the events that they were, so that the lake's matcher can judge them. One thread.
#include <set>

#include "connect/port/table_store.h"
#include "erase/request/request.h"
#include "lake/rows/row_maker.h"

namespace edgelog::connect {

class RowEvents {
 public:
  struct Form {
    bool is_wrapped = false;    // The records had Kafka Connect's envelope, and requests name fields as payload.NAME.
    bool is_corrected = false;  // The sink still applies a query's corrections to the table.
  };
  RowEvents(const Description& table, const TableRules& rules, const std::vector<lake::Request>& requests, Form form);

  // Those that the verdict on a row can depend on.
  const std::vector<Column>& columns() const { return columns_; }
  // A field of the request that has no column, or nothing.
  std::string lacked_by(const lake::Request& request) const;
  // The first of these columns in which the request could have found its value, or nothing.
  std::string first_needed(const lake::Request& request, const std::set<std::string>& names) const;
  // `cells` are those of columns().
  void add(StoredRows::Cells cells, lake::Schema& schema, lake::Rows& rows);

 private:
  enum class Role : std::uint8_t { field, key, timestamp, misfits, event_time, device_time, clock, query, import };
  struct Parts {
    std::map<Role, std::string_view> cells;
    std::string value;
    bool has_window = false;
  };
  std::optional<Role> role_of(const Column& column, const Description& table, const TableRules& rules) const;
  bool is_named_by(const lake::Condition& condition, const Column& column) const;
  bool is_wanted(const Column& column, Role role, const std::vector<lake::Request>& requests) const;
  std::string json_of(const Column& column, std::string_view cell);
  Parts parts_of(StoredRows::Cells cells);

  const Form form_;
  const std::string key_column_, timestamp_column_, misfits_column_;
  bool has_results_ = false;
  std::vector<Column> columns_;
  std::vector<Role> roles_;
  json::Reader json_;
  lake::RowMaker maker_;
};

}  // namespace edgelog::connect
