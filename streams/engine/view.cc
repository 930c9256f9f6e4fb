#include "streams/engine/view.h"

#include <algorithm>

namespace edgelog::streams {
namespace {

constexpr std::size_t part_bytes = 192;  // what a part takes after its rows have gone to a scratch file

}  // namespace

Status View::add(Millis pane, const StoredRow& row) {
  if (memory_span_ > 0 && pane < recent_until_) remember(recent_, row);
  if (pane < first_pane_) {
    if (memory_span_ > 0) remember(dropped_, row);
    return check_memory();
  }
  Part& part = parts_[{pane, row.row.partition}];
  const std::size_t before = part.bucket.tail.size();
  row.pack_into(part.bucket.tail);
  part.bytes += part.bucket.tail.size() - before;
  resident_ += part.bucket.tail.size() - before;
  part.revised |= static_cast<bool>(row.revision);
  ++part.rows;
  ++rows_;
  return source_.around ? check_memory() : Ok{};
}

// Neither NULLs nor a run of zeros may push a counter's last true readings out.
void View::remember(LastRows& rows, const StoredRow& row) const {
  if (source_.counters.empty()) return rows.add(row.group(query_), row);
  for (const std::size_t field : source_.counters) {
    const auto value = counter_reading(row, field);
    for (const bool zeros : {false, true}) {
      const bool belongs = value && (*value == 0) == zeros;
      if (!belongs && !row.revision) continue;
      StoredRow kept = row;
      kept.revision.retracted = !belongs;  // A correction also ends what it replaces in the other group.
      rows.add(std::to_string(field).append(zeros ? "z" : "n").append(row.row.key), kept);
    }
  }
}

std::size_t View::overhead_bytes() const { return parts_.size() * part_bytes; }

Status View::check_memory() const {
  if (std::max(dropped_.bytes(), recent_.bytes()) > query_.memory)
    return source_.around
               ? query_.out_of_memory("the last rows of around." + source_.name, "shorten `last`, or set split = true")
               : query_.out_of_memory("the earlier readings of the counters", "set split = true");
  if (overhead_bytes() > query_.memory)
    return query_.out_of_memory("the panes of around." + source_.name, "use a longer window or shorter margins");
  return Ok{};
}

template <class Take>
Status View::read_panes(Span panes, Take take) {
  for (auto part = first_part(panes.from); part != parts_.end() && part->first.first < panes.to; ++part)
    TRY(part->second.bucket.read([&](std::string_view& rest) { return take(StoredRow::unpack_from(rest)); }));
  return Ok{};
}

Status View::read(Millis window, Millis known_until, const FindReplacements& find, const TakeRow& take) {
  const Span span{window - source_.before, query_.local_windows().end_of(window) + source_.after, known_until};
  const Span panes{query_.windows.pane_of(span.from), span.to};
  bool needs_sorting = memory_span_ > 0;
  std::size_t bytes = 0;
  for (auto part = first_part(panes.from); part != parts_.end() && part->first.first < panes.to; ++part) {
    needs_sorting |= part->second.revised;
    bytes += RowSorter::bytes_for(part->second.rows, part->second.bytes);
  }
  if (needs_sorting) return read_sorted(span, bytes, find, take);
  return read_panes(panes, [&](const StoredRow& row) -> Status {
    return source_.around && (row.time() < span.from || row.time() >= span.to) ? Ok{} : take(index_, row.row);
  });
}

// Rows that do not fit into a quarter of `memory` are read in several passes, each for a share of the keys.
Status View::read_sorted(Span span, std::size_t bytes, const FindReplacements& find, const TakeRow& take) {
  const Millis first_pane = query_.windows.pane_of(span.from);
  if (memory_span_ > 0) TRY(advance_recent(first_pane));
  const std::size_t passes = 1 + (bytes + dropped_.bytes() + recent_.bytes()) / (query_.memory / 4);
  RowSorter sorter(query_);
  for (std::size_t pass = 0; pass < passes; ++pass) {
    const auto add_if_due = [&](const StoredRow& row) -> Status {
      if (source_.reads_before_start() && (row.time() < span.from - memory_span_ || row.time() >= span.to)) return Ok{};
      const bool due = passes == 1 || std::hash<std::string_view>()(row.group(query_)) % passes == pass;
      return due ? sorter.add(row) : Ok{};
    };
    TRY(dropped_.read(add_if_due));
    TRY(recent_.read(add_if_due));
    TRY(read_panes({first_pane, span.to}, add_if_due));
    TRY(sorter.drain([&](std::span<const StoredRow> rows) {
      return source_.counters.empty() ? pass_on(rows, span, take)
                                      : pass_on_with_counters(source_, rows, span.from, find, take, steps_in_doubt_);
    }));
  }
  return Ok{};
}

// Takes the sorted rows of one key.
Status View::pass_on(std::span<const StoredRow> rows, Span span, const TakeRow& take) const {
  std::string cells;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    Row row = rows[i].row;
    if (memory_span_ > 0) {
      const Millis known = std::min(span.to, std::max({span.known_until, span.from, rows[i].time() + 1}));
      const Millis until = i + 1 < rows.size() ? rows[i + 1].time() : known;
      if (until < span.from || rows[i].tombstone) continue;
      add_cell(cells = row.cells, until);
      row.cells = cells;
    }
    TRY(take(index_, row));
  }
  return Ok{};
}

Status View::advance_recent(Millis pane) {
  if (pane < recent_until_) {
    recent_ = LastRows(depth_);
    recent_until_ = no_time;
  }
  const Millis from = std::exchange(recent_until_, pane);
  return read_panes({from, pane}, [&](const StoredRow& row) {
    remember(recent_, row);
    return check_memory();
  });
}

Status View::drop_before(Millis window) {
  const Millis pane = query_.windows.pane_of(window - source_.before);
  if (pane <= first_pane_) return Ok{};
  first_pane_ = pane;
  if (memory_span_ > 0) {
    TRY(read_panes({no_time, pane}, [&](const StoredRow& row) {
      remember(dropped_, row);
      return check_memory();
    }));
    dropped_.drop_before(pane - memory_span_);
    recent_.drop_before(pane - memory_span_);
  }
  for (auto part = parts_.begin(); part != parts_.end() && part->first.first < pane; part = parts_.erase(part)) {
    resident_ -= part->second.bucket.tail.size();
    rows_ -= part->second.rows;
  }
  return Ok{};
}

Status View::spill(Scratch& scratch) {
  for (auto& [place, part] : parts_) TRY(scratch.spill(part.bucket));
  resident_ = 0;
  return Ok{};
}

}  // namespace edgelog::streams
