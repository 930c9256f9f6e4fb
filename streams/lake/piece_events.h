#pragma once
// Makes events of the rows of a lake's table, with only the fields that a query reads. Any thread.
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "lake/reader/history.h"
#include "streams/core/ranges.h"
#include "streams/engine/event.h"

namespace edgelog::streams {

// Whether the query gives each record of the topic the time by which the lake orders its files.
bool goes_by_event_time(const Query& query, const std::string& topic);

struct PieceEvents {
  std::vector<Event> events;
  std::deque<std::string> texts;  // that they point to
};

class PieceReader {
 public:
  // It leaves out most of the rows whose time is outside `times`.
  PieceReader(const Query& query, const std::string& topic, std::shared_ptr<const ops::History> history, Range times);

  const ops::Archive& archive() const { return history_->archive(); }
  bool may_need(const lake::DataFile& file) const;
  Result<std::vector<lake::Piece>> pieces(const lake::DataFile& file) const;
  Result<lake::Rows> read(const lake::Piece& piece) const { return archive().read(piece, columns_); }
  // Of the rows [from, to). An event takes several times the memory of its row, so ask for some thousands at a time.
  std::unique_ptr<PieceEvents> events_of(const lake::Rows& rows, std::size_t from, std::size_t to) const;

 private:
  bool may_need(const lake::Rows& rows, std::size_t row) const;

  const Query& query_;
  const std::shared_ptr<const ops::History> history_;
  std::size_t source_ = 0;
  std::vector<lake::Selection> selections_;  // A row is needed if any of them has it.
  std::vector<std::size_t> columns_;
};

}  // namespace edgelog::streams
