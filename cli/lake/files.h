#pragma once
// Reads a lake's files from this machine, with the settings of its workers.
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/csv/writer.h"
#include "erase/match/eraser.h"
#include "lake/settings/settings.h"

namespace edgelog::ops::cli {

inline constexpr const char* default_connect_settings = "/etc/edgelog/connect.toml";

// The [lake.NAME] tables of a worker's file. The rest of the file is the worker's to check.
Result<std::vector<lake::Settings>> read_lake_settings(const std::string& path);
// With retries.
Result<std::shared_ptr<bucket::Bucket>> open_store(const bucket::Settings& settings);

struct Matches {
  std::int64_t named = 0, loose = 0;
  std::map<std::string, std::int64_t> loose_by_column = {};
  std::set<std::string> fields = {};  // The names of the table's columns and their fields, in lower case.
  std::set<std::string> hashes = {};  // as Eraser::met_hashes()
};

// Reads the newest version of the request's table, and calls `visit` for each row that matches at least loosely.
using VisitMatch = std::function<Status(const lake::Columns&, const lake::Rows&, std::size_t row, lake::Eraser::Match)>;
Result<Matches> search_table(bucket::Bucket& store, const lake::Erasure& erasure, const VisitMatch& visit);

// The time, the key and the fields of a row, cut to one line.
std::string row_text(const lake::Columns& columns, const lake::Rows& rows, std::size_t row);
void write_column_names(const lake::Columns& columns, csv::Writer& out);
void write_cells(const lake::Columns& columns, const lake::Rows& rows, std::size_t row, csv::Writer& out);

}  // namespace edgelog::ops::cli
