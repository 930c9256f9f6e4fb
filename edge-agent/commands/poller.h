#pragma once
// When a site polls for the commands of one topic, and how far this run has taken them. Pure.
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/backoff.h"
#include "common/uplink/commands.h"

namespace edgelog::commands {

class Poller {
 public:
  // `pulse`: the longest time between two polls.
  Poller(Instant now, Duration pulse) : pulse_(pulse), due_(now) {}

  Instant due() const { return due_; }
  const uplink::CommandPosition& taken() const { return taken_; }
  void poll_at(Instant when) { due_ = when; }
  // A gateway may not have the last poll.
  void start_again(Instant now) {
    unanswered_ = 0;
    due_ = now;
  }
  void polled(Instant now) {
    polled_at_ = now;
    due_ = now + backoff_pause(first_repeat, unanswered_++, pulse_);
  }
  // An answer to an earlier poll says nothing of the last one, which may be lost.
  void answered(const uplink::CommandOffer& offer) {
    state_ = offer.state;
    if (offer.asked_at != polled_at_ || unanswered_ == 0) return;
    unanswered_ = 0;
    if (due_ > polled_at_) due_ = polled_at_ + (state_ == uplink::OfferState::open ? pulse_ : closed_repeat);
  }
  // True if the topic has been declared again, so that its positions start over. A restore can bring an older
  // declaration back, so their times cannot tell which one holds; the answer to a later poll does.
  bool follows_declaration(Instant now, const uplink::CommandOffer& offer, const uplink::CommandPosition& position) {
    if (position.declared == taken_.declared || offer.asked_at < declaration_since_) return false;
    taken_ = {position.declared};
    declaration_since_ = now;
    return true;
  }
  bool is_new(const uplink::CommandPosition& position) const {
    return position.declared == taken_.declared && position > taken_;
  }
  // The next poll is the receipt, and asks for more.
  void took(const uplink::CommandPosition& position) {
    taken_ = position;
    unanswered_ = 0;
    due_ = Instant{};
  }
  // A slow poll makes commands look older than they are. True: this one gets a second chance, with a new poll.
  bool asks_again(Instant now, const uplink::CommandOffer& offer, const uplink::CommandPosition& position) {
    if (doubted_ != position) {
      doubted_ = position;
      doubted_at_ = now;
      due_ = Instant{};
    }
    return offer.asked_at < doubted_at_;
  }

  // A sentence if the site can get no commands of `topic`; else empty.
  std::string problem(const std::string& topic) const;

 private:
  static constexpr Duration first_repeat = seconds(5), closed_repeat = seconds(60);
  static constexpr std::int64_t unanswered_max = 4;

  Duration pulse_;
  Instant due_, polled_at_ = never;
  std::int64_t unanswered_ = 0;
  uplink::OfferState state_ = uplink::OfferState::open;
  uplink::CommandPosition taken_;
  std::optional<uplink::CommandPosition> doubted_;
  Instant doubted_at_{}, declaration_since_{};
};

// Why a site gets no commands, as the reason of an outcome. It is empty for `open`.
std::string reason_for(uplink::OfferState state, const std::string& topic);

}  // namespace edgelog::commands
