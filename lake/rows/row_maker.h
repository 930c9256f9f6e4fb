#pragma once
// Makes exactly one row of each record, whatever it holds. docs/reference/lake-tables.md has the rules. One thread.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"
#include "common/text/event_columns.h"
#include "lake/rows/results.h"
#include "lake/rows/schema.h"

namespace edgelog::lake {

class RowMaker {
 public:
  // Returns how many values went to `misfits` or `raw`. With `result`, the fields `site` and `device` win over the key,
  // and the result of a window gets its start as its time, and the fields that results.h names.
  std::size_t add(const Event& event, Schema& schema, Rows& rows, const QueryResult* result = nullptr);

 private:
  // The headers that the columns of the times hold in full.
  struct HeldHeaders {
    bool clock = false, device_time = false;
  };
  HeldHeaders add_times(std::int64_t timestamp, const Event& event, const Schema& schema, Rows& rows);
  void add_headers(const Event& event, HeldHeaders held, const Schema& schema, Rows& rows);
  void add_nested(std::string_view json, int depth, Schema& schema, Rows& rows);
  void adapt_to_result(const Event& event, const QueryResult& result, const Schema& schema, text::EventPlace& place);
  void add_fields(Schema& schema, Rows& rows);
  void add_misfit(std::string_view name, std::string_view json);

  json::Reader json_;
  std::vector<json::Field> fields_;
  std::vector<std::optional<std::uint32_t>> indexes_;  // Of fields_, in the schema.
  std::vector<std::size_t> last_use_;                  // By the schema's index, the last of fields_ with that name.
  std::string misfits_, headers_;
  std::string key_, key_json_, query_json_;  // Of the fields that adapt_to_result() adds.
  std::string path_;                         // Of the object that add_nested() reads.
  std::size_t misfit_count_ = 0;
};

}  // namespace edgelog::lake
