#include "streams/lake/lake_pass.h"

#include <malloc.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <future>

#include "lake/reader/archive_state.h"
#include "lake/reader/history.h"
#include "streams/lake/piece_events.h"
#include "streams/query/calendars.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t slices_ahead = 2, slice_rows = 4'096;
constexpr auto step_wait = std::chrono::milliseconds(2);
// A pass takes the files that begin within this time. Each has the rows of one month at most.
constexpr Millis files_per_pass_span = 92 * day_ms;

// If no thread can be started, the one that asks for the result does the work.
constexpr auto in_background = std::launch::async | std::launch::deferred;

template <class T>
bool is_pending(const std::future<T>& future, std::chrono::milliseconds wait) {
  return future.wait_for(wait) == std::future_status::timeout;
}

Range times_of(const lake::DataFile& file) { return {file.times.first / 1'000, file.times.second / 1'000 + 1}; }

}  // namespace

// Three stages work ahead of the caller, each in the background: they open a file, unpack a piece of it, and make
// events of a slice of that piece.
class LakePass::Reading {
 public:
  void add(const std::shared_ptr<const PieceReader>& reader) {
    for (const lake::DataFile& file : reader->archive().files())
      if (reader->may_need(file)) files_.push_back({reader, &file});
  }

  Result<bool> step(const Take& take) {
    TRY(open_ahead());
    TRY(unpack_ahead());
    slice_ahead();
    if (slices_.empty()) return opening_.valid() || unpacking_.valid() || !pieces_.empty() || !files_.empty();
    if (is_pending(slices_.front(), step_wait)) return true;
    const std::unique_ptr<PieceEvents> slice = slices_.front().get();
    slices_.pop_front();
    slice_ahead();
    for (const Event& event : slice->events) TRY(take(event));
    return true;
  }

 private:
  struct File {
    std::shared_ptr<const PieceReader> reader;
    const lake::DataFile* described = nullptr;
  };
  struct Unpacked {
    std::shared_ptr<const PieceReader> reader;
    lake::Rows rows;
  };

  std::chrono::milliseconds wait_if_idle() const {
    return slices_.empty() && !rows_ ? step_wait : std::chrono::milliseconds(0);
  }

  // `pieces_` are always those of the first of `files_`.
  Status open_ahead() {
    if (opening_.valid() && !is_pending(opening_, unpacking_.valid() ? std::chrono::milliseconds(0) : wait_if_idle())) {
      const auto opened = TAKE(opening_.get());
      pieces_.assign(opened.begin(), opened.end());
      if (pieces_.empty()) files_.pop_front();
    }
    if (pieces_.empty() && !opening_.valid() && !files_.empty())
      opening_ = std::async(in_background, [file = files_.front()] { return file.reader->pieces(*file.described); });
    return Ok{};
  }

  Status unpack_ahead() {
    if (!rows_ && unpacking_.valid() && !is_pending(unpacking_, wait_if_idle())) {
      auto unpacked = TAKE(unpacking_.get());
      rows_ = std::make_shared<const Unpacked>(std::move(unpacked));
      next_row_ = 0;
    }
    if (unpacking_.valid() || pieces_.empty()) return Ok{};
    const auto unpack = [reader = files_.front().reader, piece = pieces_.front()]() -> Result<Unpacked> {
      ::malloc_trim(0);  // Each of these threads may have another heap, in which earlier pieces have left holes.
      auto rows = TAKE(reader->read(piece));
      return Unpacked{reader, std::move(rows)};
    };
    unpacking_ = std::async(in_background, unpack);
    pieces_.pop_front();
    if (pieces_.empty()) files_.pop_front();
    return Ok{};
  }

  void slice_ahead() {
    while (rows_ && slices_.size() < slices_ahead) {
      const std::size_t from = next_row_;
      next_row_ = std::min(from + slice_rows, rows_->rows.count);
      slices_.push_back(std::async(
          in_background, [all = rows_, from, to = next_row_] { return all->reader->events_of(all->rows, from, to); }));
      if (next_row_ == rows_->rows.count) rows_.reset();
    }
  }

  std::deque<File> files_;
  std::future<Result<std::vector<lake::Piece>>> opening_;
  std::deque<lake::Piece> pieces_;
  std::future<Result<Unpacked>> unpacking_;
  std::shared_ptr<const Unpacked> rows_;
  std::size_t next_row_ = 0;  // of those
  std::deque<std::future<std::unique_ptr<PieceEvents>>> slices_;
};

LakePass::LakePass(const Query& query, Tables tables) : query_(query), tables_(std::move(tables)) {}

LakePass::~LakePass() = default;

Millis LakePass::lacks_until(const std::string& topic, Millis began) const {
  const ops::History& history = *tables_.at(topic);
  const lake::Progress& progress = history.archive().state().table->metadata.progress;
  Millis until = 0;
  for (const ops::MissingPeriod& period : history.missing())
    if (period.kind == ops::MissingPeriod::Kind::expired) until = period.to_ms;
  if (progress.missing_at.value() <= began) until = std::min(until, progress.expired_until.value());
  return until > 0 ? until : no_time;
}

Ranges LakePass::windows_with_holes() const {
  Ranges windows;
  for (const Source& source : query_.sources) {
    if (!has(source.topic)) continue;
    for (const ops::MissingPeriod& period : tables_.at(source.topic)->missing())
      if (period.kind == ops::MissingPeriod::Kind::hole)
        windows.add({windows_reached(query_, source, std::max<Millis>(period.from_ms, 0)).from,
                     needs_nothing_before(query_, source.topic, std::min(period.to_ms, end_of_time / 4))});
  }
  return windows;
}

Millis LakePass::oldest() const {
  Millis time = end_of_time;
  for (const auto& [topic, history] : tables_)
    for (const lake::DataFile& file : history->archive().files())
      if (file.month) time = std::min(time, times_of(file).from);
  return time;
}

// Each pass reads its margins again, so it is at least twice as long as they are.
Millis LakePass::end_of_pass(Millis window) const {
  Millis span = files_per_pass_span;
  for (const auto& [topic, history] : tables_) span = std::max(span, 2 * (reach_of(query_, topic) + query_.silence));
  Millis end = no_time, next_file = end_of_time;
  for (const auto& [topic, history] : tables_)
    for (const lake::DataFile& file : history->archive().files()) {
      const Range times = times_of(file);
      if (times.from >= window + span)
        next_file = std::min(next_file, times.from);
      else if (times.to > window)
        end = std::max(end, times.to);
    }
  const Windows& windows = query_.windows;
  return std::max(end == no_time ? windows.first_containing(next_file) : windows.first_from(end), windows.next(window));
}

std::int64_t LakePass::cut(const rdkafka::Place& place) const {
  return has(place.topic) ? tables_.at(place.topic)->archive().cut(PartitionIndex{place.partition}) : 0;
}

bool LakePass::repeats(const rdkafka::LogReader& reader, const rdkafka::Record& record) const {
  const rdkafka::Place& place = reader.place(record.place);
  const auto table = tables_.find(place.topic);
  if (table == tables_.end()) return false;
  const ops::Cut& divided = table->second->archive().state().cut(place.partition);
  return divided.repeats({record.offset, record.at_ms, record.key.value_or(""), record.value.value_or("")},
                         [&](const char* name) { return reader.header(record, name); });
}

void LakePass::start(Range windows) {
  reading_ = std::make_unique<Reading>();
  const Millis last = query_.windows.pane_of(windows.to - 1);
  Millis end = query_.windows.end_of(last) + query_.after;
  if (query_.session) end = std::max(end, query_.session.cut.next(end));
  if (query_.silence > 0) ++end;  // A reading at its end closes the last window.
  for (const auto& [topic, history] : tables_)
    reading_->add(std::make_shared<const PieceReader>(query_, topic, history,
                                                      Range{needed_from(query_, topic, windows.from), end}));
}

Result<bool> LakePass::step(const Take& take) {
  auto more = reading_->step(take);
  if (!more || !*more) reading_.reset();
  return more;
}

}  // namespace edgelog::streams
