#include "streams/engine/doubt_reports.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/text/iso8601.h"
#include "streams/query/reach.h"

namespace edgelog::streams {

DoubtReports::DoubtReports(Evaluator& evaluator, const std::vector<Checkpoint>& checkpoints, Millis since)
    : evaluator_(evaluator), query_(evaluator.query()), since_(since) {
  // An edit of the query may have put another input first.
  for (const Checkpoint& each : checkpoints)
    if (!each.doubts.empty() || !each.heard.empty()) doubts_ = Doubts(each.doubts, each.heard);
}

Range DoubtReports::results_resting_on(const std::string& topic, Range times, Millis now) const {
  if (evaluator_.uses_previous()) times.to = std::max(times.to, now);
  if (!query_.windows) return times;
  Range all{end_of_time, no_time};
  for (const Source& source : query_.sources) {
    if (source.topic != topic) continue;
    all.from = std::min(all.from, windows_reached(query_, source, times.from).from);
    all.to = std::max(all.to, windows_reached(query_, source, times.to - 1).to);
  }
  return all;
}

void DoubtReports::inherit(const WriterDoubts& writer, Millis now) {
  for (const Doubt& doubt : doubts_.hear(writer.task, writer.doubts)) {
    if (doubt.noted < since_ || doubt.times.from >= doubt.times.to || !text::is_calendar_time(doubt.times.to)) continue;
    const Range times = results_resting_on(writer.topic, doubt.times, now);
    if (times.to <= query_.start) continue;
    evaluator_.outbox().doubts.push_back(
        {times, evaluator_.locality() == Locality::fleet ? "" : doubt.site,
         fmt::format("they rest on results of the query {} that are; its dead letters give the cause",
                     writer.task.substr(0, writer.task.find('.')))});
  }
}

void DoubtReports::report(Millis now) {
  Outbox& outbox = evaluator_.outbox();
  for (const Doubt& doubt : std::exchange(outbox.doubts, {})) {
    if (!doubts_.add(doubt, now) || doubt.why.empty()) continue;
    const std::string reason =
        fmt::format("the results{}{} from {} to {} are in doubt: {}", doubt.site.empty() ? "" : " of site ", doubt.site,
                    text::format_iso8601(WallMillis{doubt.times.from}),
                    text::format_iso8601(WallMillis{doubt.times.to}), doubt.why);
    outbox.dead_letters.push_back(dead_letter_json(
        query_, {.reason = reason, .topic = query_.sources.front().topic, .key = doubt.site, .in_doubt = doubt.times}));
  }
}

void DoubtReports::stamp(std::size_t input, Checkpoint& checkpoint) const {
  checkpoint.doubts = input == 0 ? doubts_.doubts_text() : "";
  checkpoint.heard = input == 0 ? doubts_.heard_text() : "";
}

}  // namespace edgelog::streams
