#include "cli/replay/plan.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/lake/queries.h"
#include "common/base/hash.h"
#include "common/json/object.h"
#include "erase/log/letters.h"
#include "ops/devices/flags.h"
#include "ops/kafka/groups.h"
#include "ops/model/format.h"

namespace edgelog::ops::replaying {
namespace {

bool tells_of_alarm(const ReplayedEvent& event) {
  const json::Object value = json::Object::parse(event.value).value_or(json::Object());
  return std::ranges::any_of(value, [](const json::Field& field) {
    if (field.name == "event") return std::ranges::count(alarm_events, field.value.text) > 0;
    return alarm_name_of(field.name).certain && meaning_of(field.value) == Meaning::on;
  });
}

// A letter may have only the beginning of a key or a value, and a query's has U+FFFD for bytes that are no UTF-8.
bool is_beginning_of(std::string_view kept, std::string_view whole) {
  return whole.starts_with(kept.substr(0, kept.find("\xEF\xBF\xBD")));
}

class Planner {
 public:
  Planner(Cluster& cluster, const ReplayLedger& ledger, Remapper& remapper)
      : cluster_(cluster), ledger_(ledger), remapper_(remapper) {}

  Status add(const std::vector<Letter>& letters) {
    std::map<std::string, std::vector<const Letter*>> rejected;  // by the topic of their records
    for (const Letter& letter : letters) {
      if (letter.is_of_mapping())
        TRY(add_message(letter));
      else if (is_new_record(letter))
        rejected[letter.subject.topic].push_back(&letter);
    }
    for (const auto& [topic, of_topic] : rejected) TRY(add_records(topic, of_topic));
    return Ok{};
  }

  Plan finish() {
    for (auto& [reader, of_reader] : plan_.readers) of_reader.mark = ledger_.mark_of(reader);
    return std::move(plan_);
  }

 private:
  using State = ReplayStanding::State;

  // A device may send the same message twice within a millisecond. An agent's letters are in order.
  std::uint64_t id_of(const Letter& letter) {
    auto& [time_ms, counts] = latest_letters_[{letter.place.partition, sender_of(letter.producer)}];
    if (std::exchange(time_ms, letter.place.time_ms) != letter.place.time_ms) counts.clear();
    const std::string content = erasing::letter_content(letter.place.time_ms, letter.key, letter.value);
    return erasing::letter_id(content, counts[fnv1a(content)]++);
  }

  bool add_place(const ReplayReader& reader, const std::string& topic, ReplayPlace place, PlannedPlace planned) {
    if (plan_.letters >= Plan::letters_max) {
      plan_.obstacles.add(owner_text(reader), fmt::format("one run takes {}; run the command again",
                                                          plural(Plan::letters_max, "dead letter")));
      return false;
    }
    plan_.letters += static_cast<int>(plan_.readers[reader].places[topic].emplace(place, planned).second);
    return true;
  }

  // A letter that one mapping has ignored is open only to one that makes an event of it.
  Status add_message(const Letter& letter) {
    const std::uint64_t id = id_of(letter);
    const ReplayStanding standing = ledger_.standing_of(letter.subject, letter.place.time_ms);
    const bool is_replayed = standing.state == State::replayed;
    if (is_replayed && standing.failure != ReplayFailure::ignored) return Ok{};
    const auto remapped = TAKE(remapper_.map(letter));
    if (is_replayed && remapped.events.empty()) return Ok{};
    const ReplayReader site{ReplayReader::Kind::mapping, remapped.site};
    if (!remapped.obstacle.empty()) {
      plan_.obstacles.add(site.name.empty() ? "agent " + letter.agent : owner_text(site), remapped.obstacle);
    } else if (add_place(site, letter.subject.topic, letter.place, {letter.place.time_ms, id})) {
      plan_.inputs.insert(letter.input);
      count_events(remapped, plan_.readers[site]);
    }
    return Ok{};
  }

  void count_events(const Remapped& remapped, ReaderPlan& site) {
    plan_.erased += remapped.erased;
    if (remapped.events.empty() && remapped.erased == 0) ++plan_.ignored;
    for (const ReplayedEvent& event : remapped.events) {
      ++site.events[event.topic];
      if (plan_.samples.size() < Plan::samples_max) plan_.samples.push_back(event);
      if (!tells_of_alarm(event)) continue;
      ++plan_.alarm_count;
      if (plan_.alarms.size() < Plan::alarms_max) plan_.alarms.push_back(event);
    }
  }

  // One record may have several letters: after a kill, or from each failed replay.
  bool is_new_record(const Letter& letter) {
    const LetterSubject& subject = letter.subject;
    if (subject.offset < 0 || subject.partition < 0) {
      const bool is_sink = subject.reader.kind == ReplayReader::Kind::sink;
      plan_.obstacles.add(
          is_sink ? "source " + subject.reader.name : owner_text(subject.reader),
          is_sink ? "it is a row of a database; correct it there" : "it is about results, and names no record");
      return false;
    }
    const State state = ledger_.standing_of(subject, letter.place.time_ms).state;
    if (state == State::replayed || !seen_records_.insert(subject).second) return false;
    if (state == State::in_doubt)
      plan_.obstacles.add(owner_text(subject.reader),
                          "a restore or a reset has lost the outcome of an earlier replay, which may have had it");
    return state != State::in_doubt;
  }

  Status learn_whether_split(const ReplayReader& reader) {
    if (reader.kind != ReplayReader::Kind::query || is_split_.contains(reader)) return Ok{};
    const auto checkpoints = TAKE(read_offset_metadata(cluster_, std::string(cli::query_group_prefix) + reader.name));
    is_split_[reader] = std::ranges::any_of(checkpoints, [](const OffsetMetadata& checkpoint) {
      return json::Object::parse(checkpoint.text).value_or(json::Object()).integer("split") == 1;
    });
    return Ok{};
  }

  ReplayReader task_for(const LetterSubject& subject) {
    if (!is_split_[subject.reader]) return subject.reader;
    return {subject.reader.kind, fmt::format("{}.{}", subject.reader.name, subject.partition)};
  }

  // After a restore, or in a later topic of that name, the offset may hold another record.
  Status add_records(const std::string& topic, const std::vector<const Letter*>& letters) {
    std::multimap<std::pair<std::int64_t, std::int64_t>, const Letter*> unmatched;
    OffsetsInTopic offsets;
    for (const Letter* letter : letters) {
      TRY(learn_whether_split(letter->subject.reader));
      offsets.insert(unmatched.emplace(std::pair(letter->subject.partition, letter->subject.offset), letter)->first);
    }
    const auto match = [&](const EventView& record) -> Status {
      const ReplayPlace place{record.partition.value(), record.offset, record.time_ms};
      for (auto [each, end] = unmatched.equal_range({place.partition, place.offset}); each != end;) {
        const Letter& letter = *each->second;
        const bool is_same = is_beginning_of(letter.key, record.key()) && is_beginning_of(letter.value, record.value());
        if (is_same) add_place(task_for(letter.subject), topic, place, {letter.place.time_ms});
        each = is_same ? unmatched.erase(each) : std::next(each);
      }
      return Ok{};
    };
    TRY(visit_offsets(cluster_, topic, offsets, match));
    for (const auto& [offset, letter] : unmatched)
      plan_.obstacles.add(owner_text(letter->subject.reader),
                          fmt::format("{} no longer has its record: it has expired, or was erased or undone", topic));
    return Ok{};
  }

  Cluster& cluster_;
  const ReplayLedger& ledger_;
  Remapper& remapper_;
  Plan plan_;
  std::set<LetterSubject> seen_records_;
  std::map<ReplayReader, bool> is_split_;
  // By partition and sender: the time of the latest letters, and how often each content has come at that time.
  std::map<std::pair<std::int64_t, std::int64_t>, std::pair<std::int64_t, std::map<std::uint64_t, std::int64_t>>>
      latest_letters_;
};

}  // namespace

void Obstacles::add(const std::string& owner, const std::string& reason, std::int64_t letters) {
  constexpr std::size_t causes_max = 1000;
  const bool has_room = counts_.size() < causes_max || counts_.contains({owner, reason});
  counts_[has_room ? std::pair(owner, reason) : std::pair<std::string, std::string>("others", "other reasons")] +=
      letters;
}

std::int64_t Obstacles::letters() const {
  std::int64_t sum = 0;
  for (const auto& [cause, count] : counts_) sum += count;
  return sum;
}

std::int64_t ReaderPlan::letters() const {
  std::int64_t sum = 0;
  for (const auto& [topic, of_topic] : places) sum += std::ssize(of_topic);
  return sum;
}

std::string owner_text(const ReplayReader& reader) {
  return fmt::format("{} {}", reader.kind == ReplayReader::Kind::mapping ? "site" : name_of(reader.kind), reader.name);
}

Result<Plan> make_plan(Cluster& cluster, const Selection& selection, const ReplayLedger& ledger, Remapper& remapper) {
  Planner planner(cluster, ledger, remapper);
  TRY(read_letters(cluster, selection,
                   [&planner](const std::vector<Letter>& letters) { return planner.add(letters); }));
  return planner.finish();
}

}  // namespace edgelog::ops::replaying
