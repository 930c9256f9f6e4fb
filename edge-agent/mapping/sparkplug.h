#pragma once
// Payloads of Sparkplug B 3.0 (chapter 6 of its specification) as JSON, in the form that the specification itself uses
// for its examples, with the message's type first:
//
//   {"type":"DDATA","timestamp":1486144502122,"seq":4,"metrics":[{"name":"Inputs/A","dataType":"Boolean","value":true}]}
//
// Metrics that come by alias or without a type get both from the birth of their edge node or device. `seq` goes round
// at 256, so that a hole may have any size: `number` counts on from the birth, which is `birth`. Both are there once a
// birth was seen. Driver's thread.
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/bytes.h"
#include "edge-agent/mapping/sparkplug_births.h"

namespace edgelog::agent {

class Sparkplug {
 public:
  // `topic`: spBv1.0/GROUP/TYPE/NODE[/DEVICE]. An empty view, or why the payload is refused (static text).
  std::string_view decode(std::string_view topic, Bytes payload, std::string& json);
  static bool is_node_birth(std::string_view topic);
  SparkplugBirths& births() { return births_; }

  // A sentence about the nodes and devices whose metrics came with an alias that no birth has explained; or nothing.
  std::string advice() const;
  // A sentence that counts the texts which were left out for lack of a name; or nothing.
  std::string unnamed_texts() const;

  struct Overtaken {
    std::string node;
    std::uint64_t birth = 0, number = 0;
  };
  // Reports once that the last payload has filled a hole.
  std::optional<Overtaken> take_overtaken() { return std::exchange(overtaken_, std::nullopt); }

 private:
  // The messages of a node and its devices since the node's birth.
  struct Count {
    static constexpr std::uint64_t window = 32;  // a message may be overtaken by fewer than this many
    std::uint64_t birth = 0, seq = 0, number = 0;
    std::array<std::uint32_t, window> hashes{};  // of the last payloads, by number; 0: that one is missing

    // The number of a message. Nothing: it is new, but its number is used up.
    std::optional<std::uint64_t> place(std::uint64_t next_seq, std::uint32_t hash);
    std::optional<std::uint64_t> missing_number(std::uint64_t late_seq) const;
  };
  void restart_count(const std::string& node, std::uint64_t birth, std::uint64_t seq, std::uint32_t hash);

  SparkplugBirths births_;
  std::optional<Overtaken> overtaken_;
  std::uint64_t unnamed_texts_ = 0;
  std::set<SparkplugBirths::Owner> unnamed_;          // until their next birth
  std::map<std::string, Count, std::less<>> counts_;  // by node
};

}  // namespace edgelog::agent
