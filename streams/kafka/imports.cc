#include "streams/kafka/imports.h"

#include <algorithm>

#include "common/io/loop.h"
#include "common/json/object.h"
#include "common/text/numbers.h"
#include "common/uplink/names.h"

namespace edgelog::streams {
namespace {

constexpr const char* undone_imports_topic = "edgelog.undone";
constexpr Duration undone_interval = seconds(2);

}  // namespace

// An alarm is about the present, and previous() could not take an import back.
Imports::Imports(const Assignment& task, bool uses_previous, const std::vector<Checkpoint>& checkpoints,
                 const std::atomic<bool>& stop)
    : task_(task),
      stop_(stop),
      are_wanted_(task.query.alarm.empty() && !uses_previous),
      list_(task, undone_imports_topic) {
  for (const Checkpoint& checkpoint : checkpoints) {
    counted_from_.push_back(checkpoint.imports_from);
    obeyed_ = std::max(obeyed_, checkpoint.undone);
  }
}

// A query without windows passes imports on, so the import's own topic may lie anywhere before this query.
void Imports::take(const Record& record) {
  const auto producer = text::to_number<std::int64_t>(record.key.value_or(""));
  const auto undo = json::Object::parse(record.value.value_or(""));
  if (!producer || !undo) return;
  undone_.insert(static_cast<std::uint32_t>(*producer));
  const std::string topic = undo->text("topic");
  const Range times{undo->integer("from_ms"), undo->integer("to_ms")};
  const bool is_read = std::ranges::count(task_.query.sources, topic, &Source::topic) > 0 ||
                       task_.environment.links()->passes_records_to(task_.query.name, topic);
  if (is_read && text::is_calendar_time(times.from) && text::is_calendar_time(times.to))
    undos_.push_back({record.offset, times});
}

Status Imports::refresh() {
  if (io::boottime_now() < next_refresh_) return Ok{};
  const auto note = [this](const Record& record) -> Status {
    take(record);
    return Ok{};
  };
  TRY(list_.read_on(note, stop_));
  next_refresh_ = io::boottime_now() + undone_interval;
  if (list_.position() < obeyed_) obeyed_ = 0;  // The list was restored or copied, and has other offsets now.
  return Ok{};
}

Result<bool> Imports::counts_imported(std::size_t input, const Event& event) {
  if (!are_wanted_ || event.offset < counted_from_[input]) return false;
  TRY(refresh());
  if (event.import != last_id_) {
    last_id_ = event.import;
    last_bits_ = static_cast<std::uint32_t>(uplink::sha256_prefix(last_id_));
  }
  if (undone_.contains(last_bits_)) return false;
  if (obeyed_ < 0) obeyed_ = list_.position();
  return true;
}

Result<std::vector<Range>> Imports::take_undone() {
  std::vector<Range> times;
  if (obeyed_ < 0 || !task_.query.windows) return times;
  TRY(refresh());
  for (const Undo& undo : std::exchange(undos_, {}))
    if (undo.offset >= obeyed_) times.push_back(undo.times);
  obeyed_ = list_.position();
  return times;
}

}  // namespace edgelog::streams
