#pragma once
// Whether the server that an agent is connected to delivers. It tells a slow link, on which a batch takes long to
// arrive, from a server that hangs and from a gateway that does not answer. Pure.
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "common/base/time.h"
#include "common/uplink/site_list.h"

namespace edgelog::agent {

class ServerWatch {
 public:
  struct Stall {
    std::string why;      // cause and remedy
    std::string topic;    // of the stream that waits; empty: all do
    bool silent = false;  // nothing comes at all, so the site's own link may be down
  };

  void connected(Instant now);
  // `topic`: the stream for which a gateway must answer this publish; empty: none must.
  void sent(Instant now, std::uint64_t ticket, std::size_t bytes, const std::string& topic);
  // Whether a batch may go without a PUBACK: it is small, the round trip is short, and all earlier requests on this
  // connection were answered.
  bool may_skip_puback(std::size_t bytes) const;
  // Such a batch counts as taken once it is answered, or a later publish is taken.
  void sent_without_puback(Instant now, std::uint64_t ticket, std::size_t bytes, const std::string& topic);
  // Its answer is late, and no PUBACK is expected that would show whether the server lives.
  bool needs_probe(Instant now) const;
  void taken(Instant now, std::uint64_t ticket);  // by the MQTT server
  // `passing_error`: the name of an error after which the agent only sends the same again; else empty.
  void answered(Instant now, const std::string& topic, std::string passing_error);
  // The publish with this ticket is a heartbeat, which a list of topics must answer.
  void asked(std::uint64_t ticket);
  void listed(Instant now);  // a live topic list
  // Forgets why the last server was left, once this one has had time to show the same fault.
  void forgive(Instant now);
  // How many of this connection's bytes TCP has delivered, and how many wait for that. About twice a second.
  void transferred(Instant now, std::uint64_t delivered, std::uint64_t waiting);

  // Whether TCP, at its present pace, needs much longer for so many of the bytes under way than a new connection would
  // take. That happens when a fast link becomes slow. Call it after each transferred().
  bool is_clogged(Instant now, std::int64_t bytes);

  // All timeouts grow by what a link with these figures needs. They outlast the connection.
  void set_link(const uplink::LinkFigures& link) { link_ = link; }

  std::optional<Stall> stall(Instant now) const { return stall(now, 1, false); }
  // Whether to try the next of so many servers. The timeout doubles with each round in which none of them helped.
  // An only server is dialled again if it is silent, since a NAT may have dropped the connection.
  bool gives_up(Instant now, std::size_t servers);
  // Why the agent left a server, until another one has done better.
  const std::optional<Stall>& unresolved() const { return unresolved_; }

 private:
  struct Publish {
    Instant at;
    std::size_t bytes;
    std::string topic;
    bool asks = false;
  };
  struct Request {
    Instant taken_at = never;
    std::string error;
  };
  struct Delivered {
    Instant at;
    std::uint64_t bytes;
  };
  Duration pace_span() const;
  bool is_pace_too_slow(std::int64_t bytes) const;
  std::optional<Stall> stall(Instant now, std::int64_t timeout_factor, bool only_server) const;
  Duration allowance(std::size_t bytes) const;
  void resolve();
  void take_unconfirmed();

  std::map<std::uint64_t, Publish> publishes_;  // without PUBACK, by ticket
  std::map<std::string, Request> requests_;     // the oldest without an answer, by topic
  std::optional<std::uint64_t> unconfirmed_;    // the one among publishes_ that gets no PUBACK
  std::size_t unanswered_ = 0;                  // requests of all topics; too high after a resend, until the next list
  bool was_answered_ = false;                   // on this connection
  uplink::LinkFigures link_;
  Instant connected_at_{}, heard_at_{};
  Instant deaf_until_{};  // the end of the last large transfer, expected or real; no timeout starts earlier
  std::uint64_t delivered_ = 0, deaf_until_delivered_ = 0;  // bytes
  Instant stuck_since_ = never;                             // bytes wait, and TCP delivers none
  std::uint64_t delivered_before_oldest_ = 0;               // about when the oldest of publishes_ began to leave
  std::deque<Delivered> upload_;                            // the latest seconds of an unbroken upload
  Instant too_slow_since_ = never;
  std::optional<Instant> listed_at_;
  Instant asked_at_ = never;  // the server took a heartbeat then, and no list has come since
  std::optional<Stall> unresolved_;
  std::size_t moves_ = 0;  // since it was last resolved
};

}  // namespace edgelog::agent
