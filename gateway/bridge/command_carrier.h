#pragma once
// The driver of gateway/core/commands.h. It follows the register of sites, the declared topics, the outcomes and the
// handovers, publishes the offers, and writes handovers, bookmarks and the server's outcomes. Without a declaration it
// asks the log nothing. Owner's thread only.
#include <functional>
#include <map>
#include <string>

#include "gateway/bridge/courier.h"
#include "gateway/bridge/tail.h"
#include "gateway/core/bookmarker.h"
#include "gateway/core/commands.h"

namespace edgelog::gateway {

class CommandCarrier {
 public:
  struct Events {
    std::function<void()> redeclared;  // is_for_commands() may answer otherwise
    std::function<void()> changed;     // the deadline may be another
  };
  CommandCarrier(Courier::Ports ports, Courier& courier, Events events);

  // Call it when the metadata has changed. tick() notices new declarations by itself.
  void review_declarations();
  void tick();
  Instant deadline() const;

  bool is_for_commands(const std::string& topic) const;
  // Why this agent's batch may not enter edgelog.outcomes, if anything speaks against it.
  wire::ErrorCode check_outcomes(const std::string& agent, Bytes batch);
  // Why some commands cannot be carried, with the remedy. Empty: all can.
  std::string problem() const;
  Commands& core() { return core_; }
  const Commands& core() const { return core_; }

 private:
  struct Writing {
    std::string topic;
    Instant from{};  // `never` during a write
    bool denied = false;
  };

  const Courier::Declarations* known_declarations() const;
  const client::TopicState* find_topic(std::string_view name) const;
  std::string fault_of(const std::string& topic, const fleet::Declaration& declaration) const;
  void read_again();
  bool must_hold(const std::string& topic) const;
  void take(const Tail::Record& record);
  void note_ends();
  void write_bookmarks();
  void write_handovers();
  void write_outcomes();
  void write(Writing& to, const record::BatchBuilder& batch);

  const Courier::Ports ports_;
  Courier& courier_;
  const Events events_;
  Commands core_;
  Tail tail_;
  std::optional<Courier::Declarations> declarations_;
  Instant declarations_changed_at_{};
  std::optional<CommandTopics> topics_;  // those of them that hold
  std::vector<std::string> followed_;
  std::map<std::string, Bookmarker> bookmarkers_;  // by topic
  Instant bookmarks_at_{};
  std::string fault_;
  Writing handovers_, outcomes_;
  const std::string register_;
  bool due_ = false, register_marked_ = false, misses_handovers_ = false, awaits_bookmarks_ = false;
  log::RateLimit unproven_log_{1, seconds(60)};
  record::Scratch scratch_;
  record::Compressor compressor_;
};

}  // namespace edgelog::gateway
