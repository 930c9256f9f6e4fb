#pragma once
// Makes a topic equal to a table: reads what the topic has, then the table, and writes the differences. One thread.
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "connect/core/checkpoint.h"
#include "connect/core/mirror.h"
#include "connect/port/row_cache.h"
#include "connect/port/table_reader.h"
#include "connect/source/outbox.h"
#include "connect/source/topic_scan.h"

namespace edgelog::connect {

inline constexpr const char* null_key_reason = "a column of the row's key is NULL";

Error too_many_rows(std::size_t rows_max);

class Comparison {
 public:
  Comparison(std::size_t rows_max, TopicScan& scan, Outbox& outbox)
      : rows_max_(rows_max), scan_(scan), outbox_(outbox) {}

  // Reads the topic from its start.
  Status begin();
  Status learn(const Record& record);
  Status catch_up(bool wait_forever = true);
  // Writes the differences. `cache`, if given, gets the row of each key that only one row has.
  Status write(TableReader& table, const std::string& position = {}, RowCache* cache = nullptr);
  Status end();

  // Notes a row that is set aside, so that the next write() does not repeat its dead letter. False if that is known.
  bool note_aside(std::optional<std::string_view> key, std::optional<std::string_view> json);
  // The same for a row that the log refused, which is not sent again either.
  void note_refused(const Outbox::Letter& letter);
  // Of the last write().
  const UnsureKeys& unsure() const { return unsure_; }
  // For the status page: how many rows the last write() left out.
  const std::string& note() const { return note_; }

 private:
  Status write_range(TableReader& table, const std::string& position, RowCache* cache);
  Status compare(const TableRow& row, const std::string& position, RowCache* cache);

  std::size_t rows_max_;
  TopicScan& scan_;
  Outbox& outbox_;
  Mirror mirror_{5'000'000};  // above the limits of mode "compare", which keeps it between comparisons
  std::set<std::uint64_t> aside_, aside_before_;  // hashes of rows, since the last write() began and before
  std::set<std::uint64_t> too_large_;
  UnsureKeys unsure_;
  std::string note_;
};

}  // namespace edgelog::connect
