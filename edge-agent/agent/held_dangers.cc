#include "edge-agent/agent/held_dangers.h"

#include <string>

#include "common/text/numbers.h"
#include "edge-agent/mapping/input_notes.h"

namespace edgelog::agent {
namespace {
constexpr std::string_view dangers_notes = "[[dangers]]";
}  // namespace

void HeldDangers::add(Instant now, StreamId stream, EventIndex index) {
  last_[stream] = index;
  raised_at_ = now;
}

void HeldDangers::keep_only(const std::function<bool(StreamId, EventIndex)>& is_in_backlog) {
  std::erase_if(last_, [&](const auto& entry) { return !is_in_backlog(entry.first, entry.second); });
}

NotesRow HeldDangers::notes() const {
  NotesRow row{std::string(dangers_notes), "", true};
  for (const auto& [stream, index] : last_)
    row.entries += InputNotes::entry(std::to_string(stream.value()), std::to_string(index.value()));
  return row;
}

void HeldDangers::restore(Instant now, const InputRows& rows) {
  InputNotes stored;
  for (const NotesRow& row : rows.notes)
    if (row.input == dangers_notes) stored.apply(row.entries);
  for (const auto& [stream, index] : stored.values())
    last_[StreamId{text::number_in<std::int32_t>(stream, -1)}] = EventIndex{text::number_in<std::int64_t>(index, -1)};
  raised_at_ = now;
}

}  // namespace edgelog::agent
