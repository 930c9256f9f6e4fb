#include "cloud-broker/producers/producers.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace edgelog::broker {
namespace {

constexpr std::int16_t out_of_order = 45, invalid_epoch = 47;
constexpr std::uint64_t distance_bits = 40, count_max = 1u << 24;
constexpr std::size_t entries_per_block = 16;
constexpr std::int8_t snapshot_version = 1, transactional_snapshot_version = 2;
constexpr ProducerId above_all_ids{INT64_MAX};

// splitmix64's finisher: ids of agents differ in their low bits only, handed-out ids count up.
std::uint64_t mixed(std::uint64_t x) {
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  return x ^ (x >> 31);
}

}  // namespace

// 64 bytes: two million of them are what a fleet of ten thousand agents leaves behind in 90 days.
struct Producers::Entry {
  std::int64_t id;
  std::int64_t last_offset;
  std::int32_t last_sequence;
  std::int16_t epoch;
  std::uint8_t batches;  // how many of `recent` are valid, newest first
  std::uint8_t unused;
  std::array<std::uint64_t, window> recent;  // 40 bits: last_offset minus the batch's last offset; 24: count - 1

  void push(const ProducerBatch& batch);
  Offset last_of(std::size_t i) const { return Offset{last_offset - static_cast<std::int64_t>(recent[i] >> 24)}; }
  std::int32_t count_of(std::size_t i) const { return static_cast<std::int32_t>(recent[i] & (count_max - 1)) + 1; }
};

struct Producers::Block {
  std::array<Entry, entries_per_block> entries;
};

void Producers::Entry::push(const ProducerBatch& batch) {
  const std::int64_t last = batch.base.value() + batch.count - 1;
  const auto moved = static_cast<std::uint64_t>(last - last_offset);
  std::size_t kept = std::min<std::size_t>(batches, window - 1);
  for (std::size_t i = 0; i < kept; ++i) {
    const std::uint64_t distance = (recent[i] >> 24) + moved;
    if (distance >> distance_bits != 0) kept = i;  // a trillion records ago: beyond what can come again
  }
  for (std::size_t i = kept; i > 0; --i) recent[i] = recent[i - 1] + (moved << 24);
  recent[0] = static_cast<std::uint64_t>(batch.count - 1);
  batches = static_cast<std::uint8_t>(kept + 1);
  // More numbers than a count holds: the batch and what stands before it cannot be recognised again.
  if (static_cast<std::uint64_t>(batch.count) > count_max) batches = 0;
  last_offset = last;
  last_sequence = (batch.first + (batch.count - 1)).value();
}

Producers::Producers() = default;
Producers::~Producers() = default;
Producers::Producers(Producers&&) noexcept = default;
Producers& Producers::operator=(Producers&&) noexcept = default;

Producers::Entry& Producers::at(std::uint32_t number) const {
  return blocks_[number / entries_per_block]->entries[number % entries_per_block];
}

std::uint32_t* Producers::slot_of(ProducerId id) {
  const std::size_t mask = slots_.size() - 1;
  for (std::size_t i = mixed(static_cast<std::uint64_t>(id.value())) & mask;; i = (i + 1) & mask) {
    if (slots_[i] == 0 || at(slots_[i] - 1).id == id.value()) return &slots_[i];
  }
}

const Producers::Entry* Producers::find(ProducerId id) const {
  if (slots_.empty()) return nullptr;
  const std::uint32_t slot = *const_cast<Producers*>(this)->slot_of(id);
  return slot == 0 ? nullptr : &at(slot - 1);
}

void Producers::rehash(std::size_t slots) {
  slots_.assign(slots, 0);
  for (std::uint32_t i = 0; i < size_; ++i) *slot_of(ProducerId{at(i).id}) = i + 1;
}

Producers::Entry& Producers::insert(ProducerId id) {
  ASSERT(size_ < UINT32_MAX - 1);
  if ((size_ + 1) * 8 > slots_.size() * 7) rehash(std::max<std::size_t>(8, slots_.size() * 2));
  if (size_ == blocks_.size() * entries_per_block) blocks_.push_back(std::make_unique<Block>());
  const auto number = static_cast<std::uint32_t>(size_++);
  Entry& entry = at(number);
  entry = Entry{id.value(), -1, -1, -1, 0, 0, {}};
  std::uint32_t* const slot = slot_of(id);
  ASSERT(*slot == 0);
  *slot = number + 1;
  return entry;
}

ProducerVerdict Producers::check(const ProducerBatch& batch) const {
  const Entry* const known = find(batch.id);
  if (known == nullptr) {
    // Kafka takes any beginning. An agent's ids begin at 0, so another beginning means that this log has lost
    // or forgotten the id, and the agent must look before it goes on (docs/internals/delivery.md).
    if (kind_of(batch.id) == ProducerKind::agent && batch.first != Sequence{0}) return {.error = out_of_order};
    return {};
  }
  const ProducerEpoch epoch{known->epoch};
  if (batch.epoch == epoch) {
    Sequence last{known->last_sequence};
    for (std::size_t i = 0; i < known->batches; ++i) {
      const Sequence first = last + (1 - known->count_of(i));
      if (first == batch.first && known->count_of(i) == batch.count) {
        return {.duplicate = true, .base = known->last_of(i) + (1 - known->count_of(i)), .last = known->last_of(i)};
      }
      last = first + -1;
    }
    return batch.first == Sequence{known->last_sequence} + 1 ? ProducerVerdict{}
                                                             : ProducerVerdict{.error = out_of_order};
  }
  if (batch.epoch < epoch) return {.error = invalid_epoch};
  return batch.first == Sequence{0} ? ProducerVerdict{} : ProducerVerdict{.error = out_of_order};
}

void Producers::apply(const ProducerBatch& batch) {
  ASSERT(batch.count > 0);  // P1
  const Entry* const known = find(batch.id);
  Entry& entry = known != nullptr ? const_cast<Entry&>(*known) : insert(batch.id);
  ASSERT(batch.base.value() > entry.last_offset);  // P2
  // Another epoch, or a hole (an id that the log had forgotten in between): what came before cannot come again.
  if (entry.epoch != batch.epoch.value() || Sequence{entry.last_sequence} + 1 != batch.first) entry.batches = 0;
  entry.epoch = batch.epoch.value();
  entry.push(batch);
}

std::size_t Producers::forget(ProducerKind kind, Offset before) {
  const auto idle = [&](ProducerId id) {
    return kind_of(id) == kind && transactions_.open(id) == nullptr && transactions_.last_marker(id).offset < before;
  };
  const std::size_t markers =
      transactions_.forget_markers([&](ProducerId id) { return idle(id) && last_offset(id) < before; });
  const std::size_t had = size_;
  for (std::size_t i = size_; i > 0; --i) {
    Entry& entry = at(static_cast<std::uint32_t>(i - 1));
    if (entry.last_offset >= before.value() || !idle(ProducerId{entry.id})) continue;
    entry = at(static_cast<std::uint32_t>(size_ - 1));
    --size_;
  }
  if (size_ == had) return markers;
  blocks_.resize((size_ + entries_per_block - 1) / entries_per_block);
  std::size_t slots = 8;
  while (size_ * 8 > slots * 7) slots *= 2;
  slots_.shrink_to_fit();
  rehash(slots);
  return std::max(markers, had - size_);
}

Offset Producers::horizon_forgetting(std::size_t count) const {
  ASSERT(count > 0 && count <= size_);
  std::vector<std::int64_t> offsets(size_);
  for (std::uint32_t i = 0; i < size_; ++i) offsets[i] = at(i).last_offset;
  const auto nth = offsets.begin() + static_cast<std::ptrdiff_t>(count - 1);
  std::nth_element(offsets.begin(), nth, offsets.end());
  return Offset{*nth + 1};
}

std::size_t Producers::memory_bytes() const {
  return blocks_.size() * (sizeof(Block) + sizeof(std::unique_ptr<Block>) + 16) +
         slots_.capacity() * sizeof(std::uint32_t);
}

Offset Producers::last_offset(ProducerId id) const {
  const Entry* const known = find(id);
  return known == nullptr ? Offset{-1} : Offset{known->last_offset};
}

bool Producers::recalls(ProducerId id, Offset last) const {
  const Entry* const known = find(id);
  if (known == nullptr) return false;
  bool found = known->last_offset == last.value();
  for (std::size_t i = 0; i < known->batches; ++i) found = found || known->last_of(i) == last;
  return found;
}

std::map<ProducerId, Producers::Position> Producers::handed_out() const {
  std::map<ProducerId, Position> all;
  for (const ProducerId id : transactions_.producers()) all[id] = {};
  for (std::uint32_t i = 0; i < size_; ++i) {
    const ProducerId id{at(i).id};
    if (kind_of(id) == ProducerKind::handed_out) all[id] = {ProducerEpoch{at(i).epoch}, Sequence{at(i).last_sequence}};
  }
  return all;
}

Offset Producers::start_of_agents_run(ProducerEpoch epoch, Offset end) const {
  if (last_run_.epoch == epoch && last_run_.end == end) return last_run_.start;
  std::vector<std::int64_t> offsets;
  for (std::uint32_t i = 0; i < size_; ++i)
    if (at(i).epoch == epoch.value() && is_agent_producer_id(ProducerId{at(i).id}))
      offsets.push_back(at(i).last_offset);
  std::ranges::sort(offsets);
  std::int64_t start = end.value();
  while (std::ranges::binary_search(offsets, start - 1)) --start;
  last_run_ = {epoch, Offset{start}, end};
  return last_run_.start;
}

void Producers::take_over(const Producers& page, Offset end) {
  last_run_ = {};
  transactions_.take_over(page.transactions_, end);
  for (std::uint32_t i = 0; i < page.size_; ++i) {
    Entry theirs = page.at(i);
    // Batches that follow are applied when they come. Without them the one before is the last.
    while (theirs.last_offset >= end.value() && theirs.batches > 1) {
      const std::uint64_t back = theirs.recent[1] >> 24;
      theirs.last_sequence = (Sequence{theirs.last_sequence} + -theirs.count_of(0)).value();
      theirs.last_offset -= static_cast<std::int64_t>(back);
      for (std::size_t n = 1; n < theirs.batches; ++n) theirs.recent[n - 1] = theirs.recent[n] - (back << 24);
      --theirs.batches;
    }
    if (theirs.last_offset >= end.value()) continue;
    const Entry* const known = find(ProducerId{theirs.id});
    if (known != nullptr && known->last_offset > theirs.last_offset) continue;
    (known != nullptr ? const_cast<Entry&>(*known) : insert(ProducerId{theirs.id})) = theirs;
  }
}

Buffer Producers::snapshot() const {
  ProducerId through;
  return encode(sorted(ProducerId{INT64_MIN}, size_, through), transactions_);
}

Buffer Producers::page(ProducerId after, std::size_t count, ProducerId& last) const {
  ProducerId through;
  std::vector<std::uint32_t> order = sorted(after, count, through);
  const Transactions markers = transactions_.page(after, count, through);
  std::erase_if(order, [&](std::uint32_t number) { return at(number).id > through.value(); });
  last = through == above_all_ids ? no_producer : through;
  return encode(order, markers);
}

// The entries of the first `count` ids above `after`. They are all that there are in (after, through].
std::vector<std::uint32_t> Producers::sorted(ProducerId after, std::size_t count, ProducerId& through) const {
  std::vector<std::uint32_t> order;
  for (std::uint32_t i = 0; i < size_; ++i)
    if (at(i).id > after.value()) order.push_back(i);
  const bool more = order.size() > count;
  const auto until = order.begin() + static_cast<std::ptrdiff_t>(std::min(count, order.size()));
  std::partial_sort(order.begin(), until, order.end(),
                    [this](std::uint32_t a, std::uint32_t b) { return at(a).id < at(b).id; });
  order.erase(until, order.end());
  through = more ? ProducerId{at(order.back()).id} : above_all_ids;
  return order;
}

Buffer Producers::encode(const std::vector<std::uint32_t>& order, const Transactions& transactions) const {
  Buffer out(9);
  out[0] = transactions.empty() ? std::byte{snapshot_version} : std::byte{transactional_snapshot_version};
  store_big<std::uint64_t>(out.data() + 1, order.size());
  for (const auto number : order) {
    const Entry& entry = at(number);
    const std::size_t begin = out.size();
    out.resize(begin + 23 + entry.batches * 8u);
    std::byte* const to = out.data() + begin;
    store_big(to, entry.id);
    store_big(to + 8, entry.last_offset);
    store_big(to + 16, entry.last_sequence);
    store_big(to + 20, entry.epoch);
    to[22] = std::byte{entry.batches};
    for (std::size_t i = 0; i < entry.batches; ++i) store_big(to + 23 + i * 8, entry.recent[i]);
  }
  if (!transactions.empty()) transactions.encode(out);
  return out;
}

Result<Producers> Producers::restore(Bytes in) {
  const Error bad{Code::corrupt, "producer snapshot is not well-formed"};
  if (in.size() < 9) return bad;
  const bool transactional = in[0] == std::byte{transactional_snapshot_version};
  if (!transactional && in[0] != std::byte{snapshot_version}) return bad;
  const auto count = load_big<std::uint64_t>(in.data() + 1);
  if (count > in.size() / 23) return bad;
  in = in.subspan(9);
  Producers made;
  for (std::uint64_t n = 0; n < count; ++n) {
    if (in.size() < 23) return bad;
    const ProducerId id{load_big<std::int64_t>(in.data())};
    const auto batches = static_cast<std::uint8_t>(in[22]);
    if (batches > window || in.size() < 23 + batches * 8u || made.find(id) != nullptr) return bad;
    Entry& entry = made.insert(id);
    entry.last_offset = load_big<std::int64_t>(in.data() + 8);
    entry.last_sequence = load_big<std::int32_t>(in.data() + 16);
    entry.epoch = load_big<std::int16_t>(in.data() + 20);
    entry.batches = batches;
    for (std::size_t i = 0; i < batches; ++i) entry.recent[i] = load_big<std::uint64_t>(in.data() + 23 + i * 8);
    in = in.subspan(23 + batches * 8u);
  }
  if (transactional) {
    auto transactions = Transactions::decode(in);
    if (!transactions) return bad;
    made.transactions_ = std::move(*transactions);
  } else if (!in.empty()) {
    return bad;
  }
  return made;
}

}  // namespace edgelog::broker
