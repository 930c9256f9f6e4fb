#pragma once
// What a site remembers of its orders across a power cut, in two files that are each replaced atomically:
//
//   good   the last order that passed its trial; every start runs it
//   last   the newest order, and how far it came
//
// Only success writes `good`, and that one write is the commit. It decides, and writes through a function.
#include <functional>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/fleet/order.h"
#include "common/fleet/records.h"

namespace edgelog::agent {

class OrderBook {
 public:
  static constexpr std::int64_t attempts_max = 3;

  struct Entry {
    std::string signed_text;
    fleet::Order order;
    fleet::OrderState state = fleet::OrderState::trial;
    std::string reason = {};
    std::int64_t attempts = 0, messages = 0;

    fleet::OrderStatus status() const;
  };
  struct Files {
    // Code::not_found: there is none.
    std::function<Result<std::string>(const std::string& name)> read;
    std::function<Status(const std::string& name, std::string_view text)> replace;
  };
  OrderBook(Files files, const std::string& agent);

  const std::optional<Entry>& good() const { return good_; }
  const std::optional<Entry>& last() const { return last_; }
  // Why `good` exists but cannot be read; empty: it can.
  const std::string& damage() const { return damage_; }

  // False for an order that is no newer than the last, such as a replayed one.
  bool is_new(const fleet::Order& order) const { return !last_ || order.serial > last_->order.serial; }
  // It becomes the last order, in memory. attempt() or fail() must follow.
  void receive(std::string signed_text, fleet::Order order) { last_ = Entry{std::move(signed_text), std::move(order)}; }
  // Whether this is the last order, whatever its signature: a new CA signs all orders again.
  bool is_last(std::string_view signed_text) const;
  // Stores another signature of the last order, so that no gateway sends it again after each start.
  void replace_signature(std::string_view signed_text);
  // The last order's trial has not ended: after a start, it was interrupted.
  bool is_open() const { return last_ && last_->state == fleet::OrderState::trial; }

  // Counts an attempt on disk before the trial begins, so that an order that kills the agent is not tried without end.
  Status attempt();
  // `loss` names what the site no longer stores.
  Status succeed(std::int64_t messages, std::string loss = {});
  void fail(fleet::OrderState state, std::string reason);

 private:
  Result<Entry> read(const std::string& name, const std::string& agent) const;
  Status write(const std::string& name, const Entry& entry) const;

  const Files files_;
  std::optional<Entry> good_, last_;
  std::string damage_;
};

}  // namespace edgelog::agent
