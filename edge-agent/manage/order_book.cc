#include "edge-agent/manage/order_book.h"

#include <fmt/core.h>

#include <utility>

#include "common/base/log.h"
#include "common/enrol/signed.h"
#include "common/fleet/json_fields.h"
#include "common/json/writer.h"
#include "common/text/strings.h"

namespace edgelog::agent {

using fleet::OrderState;

fleet::OrderStatus OrderBook::Entry::status() const {
  return {order.serial, order.bundle.name, order.bundle.digest(), state, reason, messages};
}

OrderBook::OrderBook(Files files, const std::string& agent) : files_(std::move(files)) {
  if (auto good = read("good", agent))
    good_ = std::move(*good);
  else if (good.error().code != Code::not_found)
    damage_ = good.error().what;
  if (auto last = read("last", agent)) last_ = std::move(*last);
  if (good_ && (!last_ || last_->order.serial <= good_->order.serial)) last_ = good_;
}

// A line of JSON, and then the order as it came.
Result<OrderBook::Entry> OrderBook::read(const std::string& name, const std::string& agent) const {
  const auto file = TAKE(files_.read(name));
  std::string_view rest = file;
  const auto head = json::Object::parse(text::take_until(rest, '\n'));
  auto order = fleet::decode_order(enrol::unverified_document(rest));
  if (!head || head->integer("v") != 1 || !order || head->text("hash") != fleet::short_hash(rest))
    return Error{Code::corrupt, fmt::format("the file orders/{} is damaged", name)};
  if (order->agent != agent) return Error{Code::not_found, "it is for another agent"};
  Entry entry{std::string(rest),    std::move(*order),         OrderState::trial,
              head->text("reason"), head->integer("attempts"), head->integer("messages")};
  for (const OrderState state : {OrderState::applied, OrderState::refused, OrderState::reverted})
    if (head->text("state") == fleet::name_of(state)) entry.state = state;
  return entry;
}

Status OrderBook::write(const std::string& name, const Entry& entry) const {
  const std::string head = fmt::format(R"({{"v":1,"hash":"{}","state":"{}","reason":{},"attempts":{},"messages":{}}})",
                                       fleet::short_hash(entry.signed_text), fleet::name_of(entry.state),
                                       json::quoted(entry.reason), entry.attempts, entry.messages);
  return files_.replace(name, head + '\n' + entry.signed_text);
}

bool OrderBook::is_last(std::string_view signed_text) const {
  return last_ && enrol::unverified_document(last_->signed_text) == enrol::unverified_document(signed_text);
}

void OrderBook::replace_signature(std::string_view signed_text) {
  ASSERT(last_ && is_last(signed_text));
  if (last_->signed_text == signed_text) return;
  last_->signed_text = signed_text;
  const bool is_good = good_ && good_->order.serial == last_->order.serial;
  if (is_good) good_->signed_text = signed_text;
  if (const Status written = write(is_good ? "good" : "last", *last_); !written)
    LOG(warning, "{}", written.error().what);
}

Status OrderBook::attempt() {
  ASSERT(last_);
  if (last_->attempts >= attempts_max)
    return Error{Code::invalid, fmt::format("the agent stopped in each of {} trials", attempts_max)};
  ++last_->attempts;
  return write("last", *last_);
}

Status OrderBook::succeed(std::int64_t messages, std::string loss) {
  ASSERT(last_);
  Entry passed = *last_;
  passed.state = OrderState::applied;
  passed.messages = messages;
  passed.reason = std::move(loss);
  TRY(write("good", passed));
  last_ = good_ = std::move(passed);
  damage_.clear();
  return Ok{};
}

// If this write is lost, the next start only tries the order again.
void OrderBook::fail(OrderState state, std::string reason) {
  ASSERT(last_);
  last_->state = state;
  last_->reason = std::move(reason);
  if (const Status written = write("last", *last_); !written) LOG(warning, "{}", written.error().what);
}

}  // namespace edgelog::agent
