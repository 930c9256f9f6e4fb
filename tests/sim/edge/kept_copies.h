#pragma once
// An agent's copies of acknowledged batches, in memory. The real RefillChoice decides what a refill takes of them.
#include <deque>
#include <map>

#include "edge-agent/core/copy_ops.h"
#include "tests/sim/edge/content.h"

namespace edgelog::sim::edge {

class KeptCopies {
 public:
  void keep(const std::string& topic, const agent::KeepCopy& op, ContentPtr content);
  void perform(const std::string& topic, const agent::NotePlace& op) { streams_[topic].places.push_back(op); }
  void perform(const std::string& topic, const agent::AgeCopies& op);
  void perform(const std::string& topic, const agent::DropCopies&) { streams_.erase(topic); }
  std::pair<agent::BatchRow, std::vector<Record>> seal(const std::string& topic, const agent::SealRefill& op);

  // A power cut takes the newest copies of each stream, and a full disk the oldest.
  void lose_newest(std::size_t count);
  void lose_oldest(std::size_t count);

  // All that a refill may send.
  std::vector<Record> records(const std::string& topic) const;

 private:
  struct Copy {
    agent::NotePlace batch;
    ContentPtr content;
    Duration age{0};
  };
  struct Stream {
    std::deque<Copy> copies;
    std::vector<agent::NotePlace> places;
  };
  std::map<std::string, Stream> streams_;
};

}  // namespace edgelog::sim::edge
