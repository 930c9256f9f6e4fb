#include "streams/ask/period.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/meter/intervals.h"
#include "common/sites/key_tags.h"
#include "ops/kafka/mirrors.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "streams/ask/in_order.h"
#include "streams/ask/intervals.h"
#include "streams/ask/lake_hiding.h"
#include "streams/ask/period_pass.h"
#include "streams/ask/progress_line.h"
#include "streams/ask/topic_table.h"
#include "streams/ask/topics.h"
#include "streams/sql/event_columns.h"

namespace edgelog::streams {
namespace {

// The first portions are small, since a LIMIT may need no more.
constexpr std::int64_t portion_records_min = 1, portion_records_max = 12 << 10;
constexpr std::size_t portion_bytes_max = 1 << 20, portion_plain_bytes = 4 << 20;

std::vector<sites::Tag> tags_for(const NamedSites& named) {
  std::vector<sites::Tag> tags;
  for (const std::string& name : named.names) {
    sites::add_reader_tags(name, tags);
    if (named.any_case) tags.push_back(sites::capitals_tag(name));
  }
  if (named.by_column) tags.push_back(sites::unplaced_tag);
  return tags;
}

// How many records like those of this batch fill a portion. Its packed size does not tell, and each core holds one.
std::int64_t records_that_fit(Bytes batch, const record::BatchHeader& header, record::Scratch& scratch) {
  const auto records = record::open_records(batch, header, scratch, portion_plain_bytes);
  if (!records) return 1;
  return header.count * static_cast<std::int64_t>(portion_plain_bytes / (records->bytes_left() + 1));
}

}  // namespace

Period::Period(const Question& question, const Query& outline, const std::vector<Scope>& scopes,
               const std::vector<Shortcut>& shortcuts, ops::Prefer prefer, const std::string& directory)
    : question_(question), outline_(outline), prefer_(prefer), events_(outline, directory) {
  for (const Scope& scope : scopes) {
    Input& input = inputs_.emplace_back(outline, scope, shortcuts[inputs_.size()], directory);
    if (is_narrow(inputs_.size() - 1)) input.survey.expect_readings();
  }
}

std::int64_t Period::offsets_in(const std::vector<ops::Range>& ranges) {
  std::int64_t sum = 0;
  for (const ops::Range& range : ranges) sum += range.size();
  return sum;
}

Status Period::plan(ops::Cluster& cluster, std::size_t source) {
  const std::string& topic = outline_.sources[source].topic;
  Input& input = inputs_[source];
  TRY(turn_to(cluster, topic));
  auto whole = TAKE(ops::ranges_since(cluster, topic, ops::at_start));
  input.whole = std::move(whole);
  if (joins()) {
    const auto settings = ops::topic_settings(cluster, topic);  // A login may lack the right.
    input.holds_rows = settings && ops::is_compacted(*settings);
  }
  return Ok{};
}

Status Period::read(ops::Cluster& cluster, const std::function<bool()>& suffices) {
  if (!has_input()) return Ok{};
  for (std::size_t i = 0; i < inputs_.size(); ++i) TRY(plan(cluster, i));
  for (std::size_t i = 0; i < inputs_.size(); ++i) TRY(read_source(cluster, i, suffices));
  return Ok{};
}

Status Period::read_source(ops::Cluster& cluster, std::size_t source, const std::function<bool()>& suffices) {
  TRY(turn_to(cluster, outline_.sources[source].topic));
  TRY(read_scope(cluster, source, inputs_[source].scope, suffices));
  const std::uint64_t only_arrived = counts_.only_arrived;  // It may meet the same ones again.
  TRY(inputs_[source].heard ? read_around(cluster, source, suffices) : survey_silent_topic(cluster, source));
  counts_.only_arrived = only_arrived;
  learn_counters(inputs_[source].survey, question_.sql);
  return Ok{};
}

// Whether a counter covers an interval depends on its readings of any time.
Status Period::read_around(ops::Cluster& cluster, std::size_t source, const std::function<bool()>& suffices) {
  const Input& input = inputs_[source];
  if (!has_met_intervals(input.survey, question_.sql)) {
    const auto earlier = earlier_scope(source);
    return earlier ? read_scope(cluster, source, *earlier, suffices) : Ok{};
  }
  const auto read_times = [&](Range times) {
    Scope scope = input.scope;
    scope.read = times;
    return times.from < times.to ? read_scope(cluster, source, scope, suffices) : Ok{};
  };
  TRY(read_times({no_time, input.scope.read.from}));
  return read_times({input.scope.read.to, end_of_time});
}

// All earlier events of the meters whose first step has no beginning yet, such as those that are read once a year.
std::optional<Scope> Period::earlier_scope(std::size_t source) const {
  const Scope& scope = inputs_[source].scope;
  Scope earlier{.times = scope.times, .read = {no_time, scope.read.from}};
  for (const auto& [key, first] : inputs_[source].first_readings.by_key) {
    if (first < scope.times.from) continue;
    earlier.sites.names.emplace(sites::path_of(key));
    earlier.devices.insert(key.substr(key.find('/') + 1));
  }
  return earlier.devices.empty() ? std::nullopt : std::optional(earlier);
}

Status Period::read_scope(ops::Cluster& cluster, std::size_t source, const Scope& scope,
                          const std::function<bool()>& suffices) {
  const auto history = TAKE(open_history(cluster, source, scope));
  auto ranges = TAKE(history.log_ranges(cluster));
  Pass pass{source, scope, suffices, history, std::move(ranges)};
  if (history.archive().has_results()) return read_results(cluster, pass);
  const auto is_void = has_hiding_field(history.archive().columns(), scope, asked_times(question_),
                                        [&](const Scope& wider) { return open_history(cluster, source, wider); });
  inputs_[source].is_void |= is_void && *is_void;
  TRY(learn_from_history(pass));
  if (Status read = is_void ? read_lake(pass) : Status(is_void.error()); !read) {
    may_read_other_side_ = prefer_ == ops::Prefer::lake && read.error().code != Code::full;
    return read;
  }
  TRY(turn_to(cluster, outline_.sources[source].topic));
  return read_log(cluster, pass);
}

Status Period::merge(Pass& pass, Portion& portion) {
  if (pass.has_enough) return Ok{};
  Input& input = inputs_[pass.source];
  input.survey.merge(portion.survey);
  input.heard |= portion.heard;
  input.holds_rows |= portion.is_mirror;
  input.has_results |= portion.counts.has_results;
  input.is_void |= portion.voids_scope;
  for (const auto& [key, time] : portion.first_readings.by_key) input.first_readings.add(key, time);
  counts_.merge(portion.counts);
  TRY(events_.add(portion.events));
  TRY(events_.add(portion.runs));
  TRY(input.partials.add(portion.partials));
  voids_shortcut_ |= portion.voids_shortcut;
  pass.has_enough = has_void_scope() || has_void_shortcut();
  if (pass.has_enough || counts_.records <= 8 * pass.asked_at) return Ok{};
  pass.asked_at = counts_.records;
  pass.has_enough = pass.suffices();
  return Ok{};
}

Result<std::unique_ptr<Portion>> Period::unpack_portion(const Pass& pass, Bytes batches,
                                                        const ops::Range& range) const {
  auto portion = std::make_unique<Portion>(question_, outline_, pass.source, pass.scope, shortcut(pass.source));
  TRY(pass.history.unpack(batches, range, [&](const ops::EventView& view) {
    portion->take(view);
    return true;
  }));
  portion->events.close();
  return portion;
}

// This thread only fetches batches, and merges what the others have made of them.
Status Period::read_log(ops::Cluster& cluster, Pass& pass) {
  const std::string& topic = outline_.sources[pass.source].topic;
  ops::Reader reader = pass.history.log_reader(cluster, tags_for(pass.scope.sites));
  InOrder<std::unique_ptr<Portion>> portions([&](std::unique_ptr<Portion>& portion) { return merge(pass, *portion); });
  Buffer batches;
  ops::Range bounds;
  std::int64_t held = 0, held_max = portion_records_min;
  const auto hand_over = [&] {
    held = 0;
    held_max = std::min(8 * held_max, portion_records_max);
    return portions.add(
        [this, &pass, bounds, packed = std::exchange(batches, {})] { return unpack_portion(pass, packed, bounds); });
  };
  Status handed = Ok{};
  record::Scratch scratch;
  const ops::Reader::TakeBatch take = [&](Bytes batch, const record::BatchHeader& header) -> Result<bool> {
    if (batches.empty()) held_max = std::clamp<std::int64_t>(records_that_fit(batch, header, scratch), 1, held_max);
    append(batches, batch);
    held += header.count;
    if (held >= held_max || batches.size() >= portion_bytes_max) handed = hand_over();
    return handed && !pass.has_enough;
  };
  ProgressLine progress;
  const std::int64_t total = offsets_in(pass.unread);
  for (ops::Range& range : pass.unread) {
    for (bounds = range; range.size() > 0 && !pass.has_enough;) {
      progress.show("Read", total - offsets_in(pass.unread), total);
      TRY(reader.read_packed(topic, range, take, portion_bytes_max / 2));
      TRY(handed);
    }
    if (!batches.empty()) TRY(hand_over());
  }
  if (reader.was_overtaken()) TRY(note_overtaken(pass));
  return portions.finish();
}

// Without a start, the question asks for whatever the topic still has.
Status Period::note_overtaken(const Pass& pass) {
  const bool has_table = pass.history.archive().has_table();
  if (!has_table && pass.scope.times.from == no_time) return Ok{};
  may_read_other_side_ = has_table && prefer_ == ops::Prefer::log;
  return Error{Code::io, fmt::format("retention has deleted events of topic {} from the log while they were read",
                                     outline_.sources[pass.source].topic)};
}

bool Period::is_narrow(std::size_t source) const {
  const Scope& scope = inputs_[source].scope;
  return !scope.sites.names.empty() || !scope.devices.empty() || scope.times != asked_times(question_);
}

bool Period::is_narrow() const {
  for (std::size_t source = 0; source < inputs_.size(); ++source)
    if (is_narrow(source)) return true;
  return false;
}

bool Period::has_void_scope() const {
  return std::ranges::any_of(inputs_, [](const Input& input) {
    const auto is_field = [&](const std::string& name) { return input.survey.has_field(name); };
    return input.is_void || std::ranges::any_of(input.scope.columns, is_field);
  });
}

void Period::keep_words_of(const std::set<std::string>& names) {
  for (Input& input : inputs_) input.survey.keep_words_of(names);
}

std::vector<TopicFields> Period::topics() const {
  std::vector<TopicFields> all;
  for (std::size_t i = 0; i < inputs_.size(); ++i)
    all.push_back({outline_.sources[i].topic, inputs_[i].survey.fields()});
  return all;
}

std::string Period::describe_fields() const {
  std::vector<std::string> parts;
  for (const auto& [topic, rows] : question_.joined_topics)
    parts.push_back(fmt::format("the table {} has {}", topic, rows->names()));
  for (std::size_t i = 0; i < inputs_.size() && has_input(); ++i)
    parts.push_back(fmt::format("{} has {}", outline_.sources[i].topic, inputs_[i].survey.names()));
  if (has_input()) parts.push_back(fmt::format("each topic also has {}", event_column_names));
  return fmt::format("{}", fmt::join(parts, "; "));
}

Range Period::range() const {
  const Millis oldest =
      outline_.silence > 0 && !counts_.has_results ? meter::booked_at(counts_.oldest) : counts_.oldest;
  const Millis to =
      question_.to.value_or(std::max({question_.asked_at, counts_.newest + 1, question_.from.value_or(0) + 1}));
  return {question_.from.value_or(std::min(oldest, to - 1)), to};
}

}  // namespace edgelog::streams
