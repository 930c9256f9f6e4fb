#include "edge-agent/core/loans.h"

#include <algorithm>

namespace edgelog::agent {
namespace {

constexpr std::size_t loans_max = 256;  // of a stream; the events of a forgotten loan stay

void close_loan(Stream& stream) {
  stream.loans.back().end = stream.row.next;
  const EventIndex oldest = oldest_index(stream);
  const bool all_sealed = stream.lanes.empty() || stream.lanes.back().unsealed.empty();
  const EventIndex unsealed = all_sealed ? stream.row.next : stream.lanes.back().unsealed.front().index;
  std::erase_if(stream.loans, [&](const Loan& loan) { return loan.end <= oldest || loan.first >= unsealed; });
  if (stream.loans.size() < loans_max) return;
  stream.loans.erase(std::ranges::min_element(stream.loans, {}, [](const Loan& l) { return l.end - l.first; }));
}

void collect_loan(const Stream& stream, const Loan& loan, std::int64_t wanted_bytes, Borrowed& found) {
  for (std::size_t lane = 0; lane < stream.lanes.size(); ++lane) {
    const std::deque<Batch>& batches = stream.lanes[lane].batches;
    auto batch = std::ranges::partition_point(batches, [&](const Batch& b) { return b.row.first < loan.first; });
    for (; batch != batches.end() && batch->row.last < loan.end && found.bytes < wanted_bytes; ++batch) {
      if (batch->row.published) continue;
      found.batches.push_back({stream.row.id, lane, batch->row.first});
      found.bytes += batch->row.bytes;
    }
  }
}

}  // namespace

void note_tenure(State& state, Stream& stream, Tenure tenure) {
  const bool is_open = !stream.loans.empty() && stream.loans.back().end == Loan::open_end;
  if (is_open == (tenure == Tenure::borrowed)) return;
  if (is_open)
    close_loan(stream);
  else
    stream.loans.push_back({stream.row.id.value(), stream.row.next});
  state.times_dirty = true;
}

Borrowed find_borrowed(const State& state, std::int64_t wanted_bytes) {
  Borrowed found;
  for (auto id = state.by_priority.rbegin(); id != state.by_priority.rend(); ++id) {
    const Stream& stream = *state.streams.at(*id);
    if (!stream.settings.borrows) continue;
    const std::int64_t excess = stream.bytes - stream.settings.bytes_max;
    const std::int64_t enough = std::min(wanted_bytes, found.bytes + excess);
    for (auto loan = stream.loans.begin(); loan != stream.loans.end() && found.bytes < enough; ++loan)
      collect_loan(stream, *loan, enough, found);
  }
  return found;
}

}  // namespace edgelog::agent
