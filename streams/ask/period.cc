#include "streams/ask/period.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/sites/key_tags.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "streams/ask/in_order.h"
#include "streams/ask/progress_line.h"
#include "streams/ask/topics.h"

namespace edgelog::streams {
namespace {

// The log is searched by timestamps. An agent trusts a device's clock that is up to five minutes ahead of its own.
constexpr Millis trusted_ahead_max = 10 * 60'000;
// The first portions are small, since a LIMIT may need no more.
constexpr std::int64_t portion_records_min = 1, portion_records_max = 12 << 10;
constexpr std::size_t portion_bytes_max = 1 << 20, portion_plain_bytes = 4 << 20;

std::vector<sites::Tag> tags_for(const NamedSites& named) {
  std::vector<sites::Tag> tags;
  for (const std::string& name : named.names) {
    sites::add_reader_tags(name, tags);
    if (named.any_case) tags.push_back(sites::capitals_tag(name));
  }
  return tags;
}

void extend(std::vector<ops::Range>& ranges, const ops::Range& more) {
  if (!ranges.empty() && ranges.back().partition == more.partition && ranges.back().to == more.from)
    ranges.back().to = more.to;
  else
    ranges.push_back(more);
}

// How many records like those of this batch fill a portion. Its packed size does not tell, and each core holds one.
std::int64_t records_that_fit(Bytes batch, const record::BatchHeader& header, record::Scratch& scratch) {
  const auto records = record::open_records(batch, header, scratch, portion_plain_bytes);
  if (!records) return 1;
  return header.count * static_cast<std::int64_t>(portion_plain_bytes / (records->bytes_left() + 1));
}

}  // namespace

Period::Period(const Question& question, const Query& outline, const std::vector<NamedSites>& named,
               const std::string& directory)
    : question_(question), outline_(outline), events_(outline, directory) {
  for (const NamedSites& of_source : named) inputs_.emplace_back(question.sql, of_source);
}

// A late record can stand anywhere behind the first one of the period, so the ranges go to the end of the log.
Status Period::plan(ops::Cluster& cluster, std::size_t source) {
  const std::string& topic = outline_.sources[source].topic;
  Input& input = inputs_[source];
  const auto find = [&](Millis since, std::vector<ops::Range>& ranges) -> Status {
    auto found = ops::ranges_since(cluster, topic, since > 0 ? since : ops::at_start);
    if (!found) return found.error();
    ranges = std::move(*found);
    return Ok{};
  };
  TRY(turn_to(cluster, topic));
  TRY(find(0, input.whole));
  input.unread = input.whole;
  if (!question_.from) return Ok{};
  const Millis since = *question_.from - (question_.by_arrival ? 0 : trusted_ahead_max);
  TRY(find(since, input.unread));
  for (std::size_t i = 0; i < std::min(input.whole.size(), input.unread.size()); ++i)
    if (const ops::Range& all = input.whole[i]; all.from > 0 && all.from == input.unread[i].from && all.size() > 0)
      shortened_topic_ = topic;
  return outline_.silence > 0 ? find(since - outline_.silence, input.unread) : Ok{};
}

std::int64_t Period::unread_offsets() const {
  std::int64_t sum = 0;
  for (const Input& input : inputs_)
    for (const ops::Range& range : input.unread) sum += range.size();
  return sum;
}

Status Period::read(ops::Cluster& cluster, const std::function<bool()>& suffices) {
  for (std::size_t i = 0; i < inputs_.size(); ++i) TRY(plan(cluster, i));
  const std::int64_t total = unread_offsets();
  ProgressLine progress;
  std::uint64_t asked_at = 0;
  bool stopped = false;
  const auto goes_on = [&] {
    progress.show("Read", total - unread_offsets(), total);
    if (counts_.records <= 8 * asked_at) return true;
    asked_at = counts_.records;
    stopped = suffices();
    return !stopped;
  };
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    TRY(turn_to(cluster, outline_.sources[i].topic));
    TRY(read_source(cluster, i, goes_on));
    TRY(survey_other_sites(cluster, i));
    if (!inputs_[i].heard) TRY(survey_silent_topic(cluster, i));
  }
  stopped_too_soon_ = stopped && is_narrow() && !suffices();
  return Ok{};
}

Result<std::unique_ptr<Portion>> Period::unpack_portion(std::size_t source, Bytes batches,
                                                        const ops::Range& range) const {
  auto portion = std::make_unique<Portion>(question_, outline_, source, inputs_[source].named);
  const Status read = ops::Reader::unpack(batches, range, [&](const ops::EventView& view) {
    portion->take(view);
    return true;
  });
  if (!read) return Error{read.error().code, outline_.sources[source].topic + " " + read.error().what};
  portion->events.close();
  return portion;
}

// This thread only fetches batches, and merges what the others have made of them.
Status Period::read_source(ops::Cluster& cluster, std::size_t source, const std::function<bool()>& goes_on) {
  const std::string& topic = outline_.sources[source].topic;
  Input& input = inputs_[source];
  ops::Reader reader(cluster);
  reader.select_sites(tags_for(input.named));
  bool has_enough = false;
  InOrder<std::unique_ptr<Portion>> portions([&](std::unique_ptr<Portion>& portion) -> Status {
    if (has_enough) return Ok{};
    input.survey.merge(portion->survey);
    input.heard |= portion->heard;
    counts_.merge(portion->counts);
    TRY(events_.add(portion->events));
    has_enough = !goes_on();
    return Ok{};
  });
  Buffer batches;
  ops::Range bounds;
  std::int64_t held = 0, held_max = portion_records_min;
  const auto hand_over = [&] {
    held = 0;
    held_max = std::min(8 * held_max, portion_records_max);
    return portions.add(
        [this, source, bounds, packed = std::exchange(batches, {})] { return unpack_portion(source, packed, bounds); });
  };
  Status handed = Ok{};
  record::Scratch scratch;
  const ops::Reader::TakeBatch take = [&](Bytes batch, const record::BatchHeader& header) -> Result<bool> {
    if (batches.empty()) held_max = std::clamp<std::int64_t>(records_that_fit(batch, header, scratch), 1, held_max);
    append(batches, batch);
    held += header.count;
    if (held >= held_max || batches.size() >= portion_bytes_max) handed = hand_over();
    return handed && !has_enough;
  };
  for (ops::Range& range : input.unread) {
    for (bounds = range; range.size() > 0 && !has_enough && goes_on();) {
      const std::int64_t from = range.from, received = reader.received();
      TRY(reader.read_packed(topic, range, take, portion_bytes_max / 2));
      TRY(handed);
      const ops::Range step{range.partition, from, range.from};
      extend(input.passed, step);
      if (reader.received() - received < step.size()) extend(input.thinned, step);
    }
    if (!batches.empty()) TRY(hand_over());
  }
  if (reader.was_overtaken()) shortened_topic_ = topic;
  return portions.finish();
}

std::vector<TopicFields> Period::topics() const {
  std::vector<TopicFields> all;
  for (std::size_t i = 0; i < inputs_.size(); ++i)
    all.push_back({outline_.sources[i].topic, inputs_[i].survey.fields()});
  return all;
}

std::string Period::describe_fields() const {
  std::string text;
  for (std::size_t i = 0; i < inputs_.size(); ++i)
    text += fmt::format("{}{} has {}", i == 0 ? "" : "; ", outline_.sources[i].topic, inputs_[i].survey.names());
  return text;
}

std::vector<std::string> Period::notes() const {
  std::vector<std::string> all;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    const auto add = [&](const std::vector<std::string>& lines) {
      for (const std::string& line : lines) all.push_back(outline_.sources[i].topic + ": " + line);
    };
    add(inputs_[i].survey.hidden_fields());
    if (!counts_.has_results)
      add(inputs_[i].survey.hiding_fields());  // a query's author has chosen the names of its results
    if (inputs_[i].heard) add(inputs_[i].survey.stray_words());
  }
  if (counts_.uncertain > 0)
    all.push_back(fmt::format(
        "the time of {} events is a guess, because their agent could not date them; WHERE time_uncertain finds them",
        counts_.uncertain));
  // A few such events are usual at the start of a period. If they are most, a clock is probably wrong.
  if (counts_.only_arrived > counts_.records)
    all.push_back(
        fmt::format("{} events arrived in this period, but their devices give a time outside it; --arrival counts them",
                    counts_.only_arrived));
  return all;
}

Range Period::range() const {
  const Millis to =
      question_.to.value_or(std::max({question_.asked_at, counts_.newest + 1, question_.from.value_or(0) + 1}));
  return {question_.from.value_or(std::min(counts_.oldest, to - 1)), to};
}

}  // namespace edgelog::streams
