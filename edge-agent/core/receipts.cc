#include "edge-agent/core/receipts.h"

#include <algorithm>
#include <utility>

namespace edgelog::agent {

void Receipts::open(ReceiptRows& rows) {
  end_ = rows.end - static_cast<std::int64_t>(rows.receipts.size());
  for (; !rows.receipts.empty(); rows.receipts.pop_front()) index(rows.receipts.front());
}

std::optional<std::uint32_t> Receipts::find(std::uint64_t key) const {
  if (entries_.empty()) return std::nullopt;
  for (std::int64_t number = newest_[static_cast<std::size_t>(key % newest_.size())]; number >= first();) {
    const Entry& entry = entries_[static_cast<std::size_t>(number - first())];
    if (entry.key == key) return entry.content;
    number -= entry.older;
  }
  return std::nullopt;
}

void Receipts::add(Receipt receipt) {
  index(receipt);
  unwritten_.push_back(receipt);
}

void Receipts::index(Receipt receipt) {
  constexpr std::int64_t chain_length = 8;
  if (newest_.empty()) newest_.assign(static_cast<std::size_t>(capacity_ / chain_length + 1), end_ - 1);
  const std::int64_t older = std::exchange(newest_[static_cast<std::size_t>(receipt.key % newest_.size())], end_);
  entries_.push_back({receipt.key, receipt.content, static_cast<std::uint32_t>(std::min(end_ - older, capacity_))});
  ++end_;
  if (std::ssize(entries_) > capacity_) entries_.pop_front();
}

void Receipts::collect(std::vector<Op>& ops, std::optional<std::string_view> input) {
  if (unwritten_.empty()) return;
  PutReceipts op{std::exchange(unwritten_, {}), end_, first()};
  if (input) op.input.emplace(*input);
  ops.push_back(std::move(op));
}

}  // namespace edgelog::agent
