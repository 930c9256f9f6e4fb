#pragma once
// Makes exactly one row of each record, whatever it holds. docs/lake-tables.md has the rules. One thread.
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"
#include "connect/lake/rows/rows.h"
#include "connect/lake/rows/schema.h"

namespace edgelog::lake {

struct EventHeader {
  std::string_view name;
  std::optional<std::string_view> value;
};

struct Event {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int64_t at_ms = -1;  // The record's timestamp; -1 is none.
  std::optional<std::string_view> key, value;
  std::span<const EventHeader> headers = {};
};

class RowMaker {
 public:
  // Returns how many values went to `misfits` or `raw`.
  std::size_t add(const Event& event, Schema& schema, Rows& rows);

 private:
  // The headers that the columns of the times hold in full.
  struct HeldHeaders {
    bool clock = false, device_time = false;
  };
  HeldHeaders add_times(const Event& event, const Schema& schema, Rows& rows);
  void add_headers(const Event& event, HeldHeaders held, const Schema& schema, Rows& rows);
  void add_nested(std::string_view json, int depth, Schema& schema, Rows& rows);
  void add_key(std::string_view key, Rows& rows);
  void add_fields(Schema& schema, Rows& rows);
  void add_misfit(std::string_view name, std::string_view json);

  json::Reader json_;
  std::vector<json::Field> fields_;
  std::vector<std::optional<std::uint32_t>> indexes_;  // Of fields_, in the schema.
  std::vector<std::size_t> last_use_;                  // By the schema's index, the last of fields_ with that name.
  std::string misfits_, headers_;
  std::string path_;  // Of the object that add_nested() reads.
  std::size_t misfit_count_ = 0;
};

}  // namespace edgelog::lake
