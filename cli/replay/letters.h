#pragma once
// Reads the dead letters of mappings, queries and sinks. Erased letters are left out, as for every reader.
#include "ops/kafka/replay_ledger.h"

namespace edgelog::ops::replaying {

struct Selection {
  std::string site, input, query, sink;  // Each is empty for all.
  bool only_mappings = false;
  std::int64_t from_ms = 0, to_ms = INT64_MAX;  // of the letters
};

struct Letter {
  LetterSubject subject;
  ReplayPlace place;  // of the letter itself
  std::string key;    // of the message or record that was refused
  // Of a mapping, the whole letter. Otherwise the beginning of the rejected record's value, if the letter has that.
  std::string value;

  // Only for mappings:
  std::string agent = {}, input = {};
  ProducerId producer{-1};
  std::int64_t arrival_ms = 0;
  bool is_time_uncertain = false;

  bool is_of_mapping() const { return subject.reader.kind == ReplayReader::Kind::mapping; }
};

Letter letter_in(std::string_view letters_topic, const EventView& record, json::Reader& json);

// As ReplayLedger::read_on(), but it retries, and sees the topics that were created meanwhile.
Result<bool> read_ledger(Cluster& cluster, ReplayLedger& ledger);

// Gives the selected letters in groups of bounded size. `take` may use the cluster, which knows all topics.
using TakeLetters = std::function<Status(const std::vector<Letter>&)>;
Status read_letters(Cluster& cluster, const Selection& selection, const TakeLetters& take);

}  // namespace edgelog::ops::replaying
