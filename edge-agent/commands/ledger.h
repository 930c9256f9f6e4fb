#pragma once
// What a site remembers of its last commands from one start to the next. The caller stores the changes as notes in the
// agent's log (docs/internals/formats.md). Pure.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/uplink/commands.h"

namespace edgelog::commands {

using Notes = std::map<std::string, std::string, std::less<>>;
using NoteChanges = std::vector<std::pair<std::string, std::string>>;  // an empty value deletes its key

// A command with its Kafka topic, and the name that the site had when it came.
struct Received {
  std::string topic;
  uplink::Command command;
  std::string site = {};
};

class Ledger {
 public:
  static constexpr std::size_t commands_max = 1024;

  enum class Mark : std::int8_t {
    publishing,         // it has no outcome yet, and may have been published
    publishing_latest,  // the same for a command that may be published again
    spent,              // it has its outcome, and was or may have been published
    dropped,            // it has its outcome, and was not published
  };

  // Skips notes that it cannot read.
  explicit Ledger(const Notes& notes);

  std::optional<Mark> find(const Received& received) const;
  // The oldest commands give way.
  NoteChanges put(const Received& received, Mark mark);
  // Those with the mark `publishing`, the oldest first.
  std::vector<Received> interrupted() const;
  // Whether this device has had a copy of the command, or a clearly newer one. A query that starts again from the
  // beginning writes its old commands under new offsets, and so does a producer that retries. The third of ON, OFF,
  // ON within one millisecond is no copy.
  bool is_replay(const Received& received) const;
  // Whether the site has got a copy of it, whatever became of that.
  bool has_copy(const Received& received) const;

 private:
  struct Row {
    Mark mark = Mark::dropped;
    std::int64_t number = 0;  // counts up
    WallMillis timestamp{0};
    std::int64_t device_hash = 0, value_hash = 0;
    std::string topic = {};  // this and the next two only with `publishing`
    std::optional<uplink::Command> command = {};
    std::string site = {};
    // These two are the offer's, and are not stored.
    std::int64_t age_ms = 0;
    bool superseded = false;
    template <class V>
    static void describe(V& v, auto& m) {
      v.field(m.mark);
      v.field(m.number);
      v.field(m.timestamp);
      v.field(m.device_hash);
      v.field(m.value_hash);
      v.field(m.topic);
      v.field(m.command);
      v.field(m.site);
    }
  };
  static Row row_of(const Received& received);
  static bool are_copies(const Row& a, const Row& b);

  std::map<std::string, Row> rows_;           // by the note's key
  std::map<std::int64_t, std::string> keys_;  // by Row::number
};

}  // namespace edgelog::commands
