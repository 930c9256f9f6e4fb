// Makes a table obey the requests to erase, and answers them (L5, L6).
#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "common/text/job_warning.h"
#include "erase/request/versions.h"
#include "lake/rows/fixed_columns.h"
#include "lake/writer/topic_copy.h"

namespace edgelog::lake {
namespace {

// The requests of a topic share their salt, so equal values have equal hashes.
bool asks_again(const Request& later, const Request& earlier) {
  const auto is_in_earlier = [&](const Condition& one) {
    return std::ranges::any_of(earlier.conditions, [&](const Condition& other) {
      return one.field == other.field &&
             std::ranges::equal(one.digests, other.digests, {}, &Digest::hash, &Digest::hash);
    });
  };
  return later.topic == earlier.topic && std::ranges::all_of(later.conditions, is_in_earlier);
}

// `edgelog lake erase` spares a later topic of the name, where its reach has no ends.
Reach with_late_events(Reach reach, const Request& request) {
  if (request.version == everywhere_version || (request.version == late_version && !reach.ends.empty()))
    reach.arrived_by = request.made;
  return reach;
}

// Finds what requests have done to a table. The ids have to ascend, which spares a search for each.
class ErasedCursor {
 public:
  explicit ErasedCursor(const Progress& progress) : at_(progress.erased.begin()), end_(progress.erased.end()) {}

  // Null for a request that the table has not obeyed.
  const Erased* find(const std::string& id) {
    while (at_ != end_ && at_->first < id) ++at_;
    return at_ != end_ && at_->first == id ? &(at_++)->second : nullptr;
  }

 private:
  std::map<std::string, Erased>::const_iterator at_, end_;
};

}  // namespace

std::string TopicCopy::missed_rows() const {
  if (!table_) return "";
  const auto& requests = around_.inbox.requests();
  for (const auto& entry : table_->committed().erased) {
    if (entry.second.missed_at_ms == 0 || !requests.contains(entry.first)) continue;
    const Request& request = requests.at(entry.first);
    const auto repeats = [&](const auto& later) {
      return later.first != entry.first && later.second.made.value() >= entry.second.missed_at_ms &&
             asks_again(later.second, request);
    };
    if (std::ranges::none_of(requests, repeats))
      return fmt::format(
          "{}table {} has got earlier events that the erasure of {} names, as from a site that was offline or after a "
          "restore; run that `edgelog lake erase` again, with --to if later events must stay",
          text::job_warning, topic_, text::format_iso8601(request.made));
  }
  return "";
}

// A request is complete once the table has read what the log had when it was made. Nothing is awaited of a partition
// that is not being copied; if that changes, the request still applies to its records.
Status TopicCopy::note_requests() {
  if (!std::exchange(requests_unseen_, false)) return Ok{};
  open_requests_.clear();
  ErasedCursor obeyed(table_->committed());
  for (const auto& [id, request] : around_.inbox.requests()) {
    if (request.topic != topic_) continue;
    if (const Erased* const erased = obeyed.find(id); erased == nullptr || !erased->complete) open_requests_[id];
  }
  if (open_requests_.empty() || end_offsets_at_start_.empty()) return Ok{};
  const auto marks = TAKE(around_.log.high_watermarks(topic_));
  for (auto& [id, awaited] : open_requests_) {
    const std::vector<std::int64_t>& ends = around_.inbox.requests().at(id).ends;
    for (const auto& [place, mark] : marks)
      if (const auto index = static_cast<std::size_t>(place.partition);
          index < ends.size() && end_offsets_at_start_.contains(place.partition))
        awaited[place.partition] = std::min(ends[index], mark);
  }
  return Ok{};
}

bool TopicCopy::may_reach_waiting_rows(const Request& request, std::int64_t first_arrival_ms) const {
  const auto is_below_end = [&](const auto& position) {
    const auto index = static_cast<std::size_t>(position.first);
    return index < request.ends.size() && position.second.next < request.ends[index];
  };
  const std::int64_t last_arrival_ms = request.made.value() + request.results.value_or(ResultSpan{}).back_ms;
  return waiting_rows() > 0 &&
         (first_arrival_ms <= last_arrival_ms || std::ranges::any_of(table_->committed().positions, is_below_end));
}

// While the log proves nothing, it is asked again, since its next records may.
Result<Reach> TopicCopy::reach_of(const Request& request) {
  if (end_offsets_at_start_.empty()) return Reach{.arrived_by = request.made};
  if (const auto proved = proved_reaches_.find(request.id); proved != proved_reaches_.end()) return proved->second;
  auto reach = around_.log.reach_of(request);
  if (reach && (!reach->arrived_by || request.ends.empty())) proved_reaches_[request.id] = *reach;
  return reach;
}

Status TopicCopy::obey_requests() {
  const auto earliest_ms = [&rows = table_->waiting_rows()](std::size_t column) {
    return rows.uses(column) ? std::ranges::min(rows.columns[column].values) / 1000 : INT64_MAX;
  };
  std::optional<std::int64_t> first_arrival_ms;
  std::int64_t first_event_ms = INT64_MAX;
  std::vector<Erasure> erasures;
  ErasedCursor obeyed(table_->committed());
  const bool has_rows = table_->table().metadata().totals().rows > 0;
  for (const auto& [id, request] : around_.inbox.requests()) {
    if (request.topic != topic_) continue;
    if (!first_arrival_ms) {
      first_arrival_ms = earliest_ms(fixed::arrival_time);
      first_event_ms = earliest_ms(fixed::event_time);
    }
    const bool is_new = obeyed.find(id) == nullptr;
    const bool needs_reach =
        may_reach_waiting_rows(request, *first_arrival_ms) || (is_new && request.repeated && has_rows);
    const bool may_name_import = first_event_ms <= request.made.value();
    if (!is_new && !needs_reach && !may_name_import) continue;
    const auto reach = TAKE(needs_reach ? reach_of(request) : Result<Reach>(Reach{}));
    if (!around_.going_on()) return stopping();
    erasures.push_back({request, with_late_events(reach, request)});
    has_unpurged_erasure_ = has_unpurged_erasure_ || (is_new && has_rows);
  }
  return table_->obey(std::move(erasures), io::wall_now());
}

// A store that keeps its old versions holds back the reply, but not the events.
Status TopicCopy::answer_requests() {
  answer_at_ = never;
  std::map<std::string, Reply> replies;
  const auto& obeyed = table_->committed().erased;
  for (const std::string& id : around_.inbox.unanswered())
    if (const auto erased = obeyed.find(id); erased != obeyed.end() && erased->second.complete)
      replies[id] = {erased->second.rows, erased->second.elsewhere};
  if (replies.empty() && !has_unpurged_erasure_) return Ok{};
  if (!kept_versions_.empty() &&
      !around_.bucket.remove_old_versions(table_->table().folder().key(""), around_.limits)) {
    answer_at_ = io::boottime_now() + look_again;  // A purge would only add versions.
    return Ok{};
  }
  TRY(table_->purge(io::wall_now()));
  const auto removed = around_.bucket.remove_old_versions(table_->table().folder().key(""), around_.limits);
  kept_versions_ = removed ? "" : "erased rows of " + topic_ + " are still stored: " + removed.error().text();
  has_unpurged_erasure_ = !removed;
  if (!removed) {
    answer_at_ = io::boottime_now() + look_again;
    return Ok{};
  }
  for (const auto& [id, reply] : replies) TRY(around_.inbox.reply(id, reply));
  return Ok{};
}

}  // namespace edgelog::lake
