#pragma once
// What one run of `edgelog erase`, `import --undo` or `import --replace` asks for, and the interface of each store that
// may have the events. One thread.
#include <memory>

#include "cli/lake/lakes.h"
#include "erase/log/letters.h"

namespace edgelog::ops::erasing {

// By topic and field, the columns that carry it, in lower case.
using CarryingColumns = std::map<std::string, std::map<std::string, std::set<std::string>>>;
// In a topic that is listed here, the events lie in these partitions, at these offsets or later.
using LogStarts = std::map<std::string, std::map<PartitionIndex, std::int64_t>>;

// requests.h fills it.
struct Act {
  Cluster& cluster;
  cli::Lakes& lakes;
  Duration timeout;                      // for each store
  std::vector<std::string> named = {};   // the topics that the user has named
  std::vector<std::string> topics = {};  // those, and then their results and copies
  std::optional<WallMillis> from = {}, to = {};
  std::vector<lake::Request> requests = {};  // at least one
  CarryingColumns carrying = {};             // of the results that were not named
  cli::CopiesOfTopics copies = {};
  std::vector<std::pair<std::string, std::string>> imports = {};  // the topic and id of each that is undone
  LogStarts starts = {};
  LetterIds letters = {};  // of which a replay has made some of the events; the preview finds them
  std::optional<std::vector<std::string>> chosen_lakes = {};
  std::optional<std::string> worker_config = {};  // says where the lakes' files are

  bool is_undo() const { return !imports.empty(); }
  bool is_replacement() const { return requests.front().replaced.has_value(); }
  bool is_erasure() const { return !is_undo() && !is_replacement(); }
};

struct Preview {
  std::vector<std::string> lines = {};
  std::int64_t events = 0, rows = 0, loose_rows = 0;
  std::set<std::string> hashes = {};                         // as Eraser::met_hashes()
  std::map<std::string, std::set<std::string>> fields = {};  // by topic, those that its events have
  std::set<std::string> may_match = {};  // the topics with a match, or with a store that was not read
  bool has_unread_store = false;
};

// A copy that stays, with the date when it ends by itself or the step that ends it.
struct Remainder {
  enum class End : std::uint8_t { by_itself, by_step };

  std::string copy;
  End end;
  std::string how;
  std::int64_t until_ms = unknown;

  std::string line() const { return copy + ": " + how; }
};
using Remainders = std::vector<Remainder>;

struct Outcome {
  std::vector<std::string> done = {},
                           checked = {};  // sentences; the second are about stores that had nothing to change
  Remainders remainders = {};
  // Clauses, with any of which the command exits with 1. Repeating it does not mend those of the second kind.
  std::vector<std::string> failures = {}, doubled = {};
  std::int64_t events = 0, rows = 0, loose_rows = 0, in_log_until_ms = 0;

  void add_step(std::string copy, std::string step) {
    remainders.push_back({std::move(copy), Remainder::End::by_step, std::move(step)});
  }
};

class Store {
 public:
  virtual ~Store() = default;
  // Says what the requests would take. They are not stored yet.
  virtual Status preview(Preview& /*preview*/) { return Ok{}; }
  // Makes the store obey the stored requests, or waits until it has. Repeating it changes nothing.
  virtual Status obey(Outcome& /*outcome*/) { return Ok{}; }
  // Says what remains, once all stores have had their turn.
  virtual void add_remains(Outcome& /*outcome*/) {}
};

// The act outlives them.
std::unique_ptr<Store> store_of_log(Act& act);
std::unique_ptr<Store> store_of_devices(const Act& act);
std::unique_ptr<Store> store_of_lakes(Act& act);
std::unique_ptr<Store> store_of_queries(const Act& act, Store& log);
std::unique_ptr<Store> store_of_sinks(const Act& act);
// The topics that sinks have copied to databases, also deleted ones.
Result<std::set<std::string>> topics_in_databases(Cluster& cluster);
// Buckets, sites, notifications and the user's files, which no search from here can reach.
std::unique_ptr<Store> store_of_other_copies(const Act& act);

}  // namespace edgelog::ops::erasing
