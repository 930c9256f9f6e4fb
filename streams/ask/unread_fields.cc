// Learns the fields of the records that a period has not read.
#include <algorithm>

#include "streams/ask/period.h"
#include "streams/ask/progress_line.h"

namespace edgelog::streams {

// It meets the period's first record with each form of a wanted field, as a full scan would. That record's batch has a
// tag, unless a record shortly before it has the same form. Such a one stands before the range, or is outside the
// period and is met for the same reason. So after these two, it reads all batches for as long as the index remembers.
Status Period::survey_range(ops::Cluster& cluster, std::size_t source, ops::Range range, Survey& survey) {
  constexpr std::int64_t fetch_bytes_max = 128 << 10;
  bool& heard = inputs_[source].heard;
  ops::Reader of_all(cluster), of_tagged(cluster);
  of_tagged.select_sites(survey.tags());
  std::int64_t all_until = range.from + sites::form_memory_offsets;
  bool reads_all = true;
  const ops::Reader::Visit visit = [&](const ops::EventView& view) {
    if (const Event event = asked_event(outline_, source, view); shapes_columns(question_, outline_, event))
      heard |= survey.learn(view.value()) && is_in_period(question_, event.time);
    else if (survey.would_learn(view.value()))
      all_until = view.offset + 1 + sites::form_memory_offsets;
    return reads_all == (!heard || view.offset + 1 < all_until);
  };
  ProgressLine progress;
  for (const std::int64_t total = range.size(); range.size() > 0;) {
    progress.show("Checked the fields of", total - range.size(), total);
    reads_all = !heard || range.from < all_until;
    TRY((reads_all ? of_all : of_tagged).read_retrying(outline_.sources[source].topic, range, visit, fetch_bytes_max));
  }
  return Ok{};
}

// A survey that knows the named sites' forms has less to look for, but cannot tell which field came first.
Status Period::survey_other_sites(ops::Cluster& cluster, std::size_t source) {
  Input& input = inputs_[source];
  if (input.named.names.empty() || input.thinned.empty()) return Ok{};
  for (const ops::Range& range : input.thinned)
    if (!input.survey.depends_on_order()) TRY(survey_range(cluster, source, range, input.survey));
  if (!input.survey.depends_on_order()) return Ok{};
  Survey in_order(question_.sql);
  for (const ops::Range& range : input.passed) TRY(survey_range(cluster, source, range, in_order));
  input.survey.put_behind(in_order);
  return Ok{};
}

// Without a record, every field would be unknown, so the topic's newest records tell them.
Status Period::survey_silent_topic(ops::Cluster& cluster, std::size_t source) {
  constexpr std::int64_t sample_offsets = 1'000;
  const ops::Reader::Visit learn = [&](const ops::EventView& view) {
    if (!asked_event(outline_, source, view).revision.retracted) inputs_[source].survey.learn(view.value());
    return true;
  };
  ops::Reader reader(cluster);
  for (ops::Range range : inputs_[source].whole)
    for (range.from = std::max(range.from, range.to - sample_offsets); range.size() > 0;)
      TRY(reader.read_retrying(outline_.sources[source].topic, range, learn));
  return Ok{};
}

}  // namespace edgelog::streams
