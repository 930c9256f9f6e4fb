#include "cloud-broker/server/transactions/transaction_calls.h"

#include <algorithm>

#include "common/base/backoff.h"

namespace edgelog::broker {
namespace {

constexpr Duration call_review_interval = milliseconds(20);
constexpr Duration call_timeout_max = seconds(4);
constexpr std::size_t mail_items_max = 128;  // 4 MiB with the longest ids
constexpr std::size_t inbox_mails_max = 4096;

}  // namespace

std::uint64_t TransactionCalls::start(TransactionCall call, Done done) {
  const std::uint64_t number = call.number = next_number_++;
  pending_.emplace(number, Pending{std::move(call), std::move(done)});
  unsent_.push_back(number);
  return number;
}

void TransactionCalls::receive(NodeId from, TransactionMail mail) {
  if (inbox_.size() < inbox_mails_max) inbox_.emplace_back(from, std::move(mail));
}

void TransactionCalls::exchange(Instant now) {
  for (const auto& [from, mail] : std::exchange(inbox_, {})) {
    for (const TransactionOutcome& outcome : mail.outcomes) finish(outcome);
    for (const TransactionCall& call : mail.calls) {
      ports_.serve(call, [this, caller = from, number = call.number](TransactionOutcome outcome) {
        outcome.number = number;
        mail_to(caller).outcomes.push_back(outcome);
      });
    }
  }
  for (const std::uint64_t number : std::exchange(unsent_, {}))
    if (const auto found = pending_.find(number); found != pending_.end()) send_if_due(found->second, now);
  if (review_at_ <= now) {
    review_at_ = now + call_review_interval;
    for (auto& [number, pending] : pending_) send_if_due(pending, now);
  }
  for (auto& [to, mails] : std::exchange(outbox_, {})) {
    for (TransactionMail& mail : mails) {
      if (to == self_)
        receive(to, std::move(mail));
      else
        ports_.send(to, mail);
    }
  }
}

void TransactionCalls::send_if_due(Pending& pending, Instant now) {
  const Leader leader = ports_.route(pending.call);
  if (leader.node.value() < 0) return;
  if (leader.node == pending.sent_to.node && leader.epoch == pending.sent_to.epoch) {
    if (now < pending.resend_at) return;
    pending.timeout = backoff_pause(pending.timeout, 1, call_timeout_max);
  }
  pending.sent_to = leader;
  pending.resend_at = now + pending.timeout;
  mail_to(leader.node).calls.push_back(pending.call);
}

void TransactionCalls::finish(const TransactionOutcome& outcome) {
  const auto found = pending_.find(outcome.number);
  if (found == pending_.end()) return;
  const bool repeats_itself = found->second.call.kind == TransactionCall::Kind::unfinished;  // with the next sweep
  if (outcome.error == TransactionOutcome::retry && !repeats_itself)
    found->second.sent_to = {};
  else
    pending_.extract(found).mapped().done(outcome);
}

TransactionMail& TransactionCalls::mail_to(NodeId node) {
  std::vector<TransactionMail>& mails = outbox_[node];
  if (mails.empty() || mails.back().calls.size() + mails.back().outcomes.size() >= mail_items_max) mails.emplace_back();
  return mails.back();
}

}  // namespace edgelog::broker
