#pragma once
// Makes exactly one row of each record, whatever it holds. docs/lake.md has the rules. One thread.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"
#include "connect/lake/rows/rows.h"
#include "connect/lake/rows/schema.h"

namespace edgelog::lake {

struct Event {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int64_t at_ms = -1;  // The record's timestamp; -1 is none.
  std::optional<std::string_view> key, value;
  std::string_view clock = {}, device_time = {}, taken = {};  // The headers edgelog.clock, .time and .taken.
};

class RowMaker {
 public:
  // Returns how many values went to `misfits` or `raw`.
  std::size_t add(const Event& event, Schema& schema, Rows& rows);

 private:
  void add_times(const Event& event, Rows& rows);
  void add_key(std::string_view key, Rows& rows);
  void add_fields(Schema& schema, Rows& rows);
  void add_misfit(std::string_view name, std::string_view json);

  json::Reader json_;
  std::vector<json::Field> fields_;
  std::vector<std::optional<std::uint32_t>> indexes_;  // Of fields_, in the schema.
  std::vector<std::size_t> last_use_;                  // By the schema's index, the last of fields_ with that name.
  std::string misfits_;
  std::size_t misfit_count_ = 0;
};

}  // namespace edgelog::lake
