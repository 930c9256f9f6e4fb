#pragma once
// Counts the events of a file that the lake would drop, by the lake's own rules for erasures.
#include "cli/import/file/event_file.h"
#include "erase/match/eraser.h"
#include "lake/rows/fixed_columns.h"
#include "lake/rows/row_maker.h"

namespace edgelog::ops::importing {

class ErasedRows {
 public:
  ErasedRows(const std::vector<lake::Request>& requests, std::string site);

  void add(const FileEvent& event);
  std::int64_t count();

 private:
  const std::string site_;
  lake::Eraser eraser_;
  lake::Schema schema_{lake::fixed_columns(), {}};
  lake::RowMaker maker_;
  lake::Rows rows_;  // that are not counted yet
  std::int64_t count_ = 0;
};

}  // namespace edgelog::ops::importing
