#pragma once
// The periods whose events a reader cannot give, and their wording. Pure.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::ops {

// Events that the log no longer has, and that no lake can give now.
struct MissingPeriod {
  // The gravest comes first.
  enum class Kind : std::uint8_t {
    deleted,    // They lie below the log's start, and a lake should have them.
    restored,   // A restore has taken them.
    unchecked,  // The lake has not run since a restore, as in a rehearsal. It may have no more than the log.
    hole,       // The lake never got them, or a repair gave their rows up. Nothing brings them back.
    expired,    // Retention has deleted them, as it was meant to. Only a reader who names such a time hears of it.
    possible,   // Nothing shows a loss, but the reader could not rule one out. It warns, and fails nothing.
  };
  Kind kind = Kind::deleted;
  std::int64_t from_ms = INT64_MIN, to_ms = INT64_MAX;
  std::string sentence;  // It names the topic and the period, and is fit for viewers.
  std::string cause;     // with the remedy
  bool is_of_restore = false;

  // Whether the lake is expected to give these events later, so that a reader should wait rather than go on.
  bool is_temporary() const { return kind == Kind::deleted || kind == Kind::restored; }
  bool makes_incomplete() const { return kind != Kind::possible; }
  Error error() const { return {Code::io, sentence + ": " + cause}; }
};

// They may overlap.
using MissingPeriods = std::vector<MissingPeriod>;

// Keeps the list in the order of time, and free of repetitions.
void add_missing(MissingPeriods& all, MissingPeriod period);
// One period that spans them all and names the first few, with the kind and the cause of the gravest. Those that are
// only possible count only if no other is certain.
std::optional<MissingPeriod> as_one(MissingPeriods all);
// For a command: it fails if its answer would be incomplete, unless the user has passed --partial. Otherwise it returns
// the line to print beside the answer, which is empty if nothing is missing.
Result<std::string> accept_missing(const MissingPeriods& all, bool is_partial_accepted);

// The wording of every missing period. A negative start is unknown.
std::string missing_sentence(const std::string& topic, std::int64_t from_ms, std::int64_t to_ms,
                             bool is_certain = true);
std::string minute_in_utc(std::int64_t ms);
// The start of the next minute. A period may begin at the time that a sentence names, and then misses nothing.
constexpr std::int64_t next_minute_ms(std::int64_t ms) { return (ms / 60'000 + 1) * 60'000; }

}  // namespace edgelog::ops
