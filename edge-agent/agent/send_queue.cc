#include "edge-agent/agent/send_queue.h"

#include <algorithm>
#include <utility>

#include "common/record/crc32c.h"
#include "common/uplink/names.h"

namespace edgelog::agent {
namespace {

constexpr std::int64_t piece_bytes_max = 32 << 10;  // Paho stalls on much larger messages
constexpr std::int64_t express_bytes_min = 512;
constexpr std::size_t spare_places = 2;  // for urgent events and heartbeats
constexpr std::ptrdiff_t begun_max = 4;  // batches of one rank that are half sent; each takes room at the gateway
constexpr std::size_t progress_max = 128;
constexpr std::int8_t prompt_passes_max = 8;  // then a batch that keeps failing waits for the core's timeout
constexpr std::int64_t leader_share = 3;      // bytes of the highest rank for each byte of the others

}  // namespace

SendQueue::SendQueue(std::string agent, std::size_t messages_max, Ports ports)
    : agent_(std::move(agent)), messages_max_(messages_max), ports_(std::move(ports)) {}

void SendQueue::add(Outgoing outgoing) {
  Line& line = lines_[outgoing.id.stream];
  line.entries.push_back({std::move(outgoing)});
}

void SendQueue::taken(std::uint64_t ticket) {
  const auto flight = flights_.extract(ticket);
  if (!flight) return;
  if (const auto& ends = flight.mapped().ends) finished_.push_back(*ends);
}

std::vector<PublishId> SendQueue::take_finished() { return std::exchange(finished_, {}); }

// The core repeats nothing that is still leaving, so it hears of such a publish only after its PUBACK.
std::vector<PublishId> SendQueue::take_incomplete() {
  std::vector<PublishId> left;
  for (const PublishId id : std::exchange(incomplete_, {})) {
    const auto ends_it = [&](const auto& flight) { return flight.second.ends == id; };
    (std::ranges::any_of(flights_, ends_it) ? incomplete_ : left).push_back(id);
  }
  return left;
}

void SendQueue::clear() {
  for (auto& [stream, line] : lines_) line.entries.clear();  // turns go on, or short connections would serve one stream
  flights_.clear();
  progress_.clear();
  finished_.clear();
  incomplete_.clear();
}

bool SendQueue::is_waiting() const {
  return std::ranges::any_of(lines_, [](const auto& entry) { return !entry.second.entries.empty(); });
}

std::int64_t SendQueue::bytes_before_urgent(bool is_awaited) const {
  const auto bytes_before = [&](auto end) {
    std::int64_t bytes = 0;
    for (auto flight = flights_.begin(); flight != end; ++flight) bytes += flight->second.cuttable_bytes;
    return bytes;
  };
  std::int64_t most = is_awaited ? bytes_before(flights_.end()) : 0;
  for (const auto& [stream, line] : lines_) {
    if (ports_.rank(stream) <= Rank{}) continue;
    const auto own = std::ranges::find(flights_, stream, [](const auto& flight) { return flight.second.stream; });
    if (own != flights_.end() || !line.entries.empty()) most = std::max(most, bytes_before(own));
  }
  return most;
}

// A list cannot know of the pieces that were under way, so it counts only for batches of which this connection has sent
// nothing.
void SendQueue::listed(const std::vector<uplink::Assembled>& assembled) {
  for (const uplink::Assembled& one : assembled)
    if (one.bytes > 0 && progress_.size() < progress_max && find_progress(one.id) == nullptr)
      progress_.push_back({one.id, one.bytes});
}

// Each piece behind a lost one earns a receipt. Only the first of them counts.
void SendQueue::follow(const uplink::PieceReceipt& receipt) {
  Progress* const progress = find_progress(receipt.has.id);
  if (progress == nullptr || progress->pass != receipt.pass) return;
  progress->pass = static_cast<std::int8_t>((progress->pass + 1) % 128);
  progress->offset = std::max(receipt.has.bytes, 0);
  progress->refusal = std::min(receipt.has.bytes, 0);
  const auto ended = std::exchange(progress->ended, std::nullopt);
  if (ended && progress->refusal != uplink::PieceReceipt::no_room && progress->pass <= prompt_passes_max)
    incomplete_.push_back(*ended);
}

void SendQueue::send() {
  while (send_one()) {
  }
}

bool SendQueue::send_one() {
  if (flights_.size() >= messages_max_) return false;
  const LinkBudget budget = ports_.budget();
  const std::size_t finished_before = finished_.size();
  const std::vector<Candidate> waiting = candidates(budget);
  if (waiting.empty() || finished_.size() > finished_before) return false;
  for (const Candidate& candidate : waiting)
    if (is_express(candidate, budget)) return publish(candidate, true);
  const Candidate& leader = waiting.front();
  const auto lower = std::ranges::find_if(waiting, [&](const Candidate& other) { return other.rank < leader.rank; });
  const auto starved = std::ranges::min_element(lower, waiting.end(), {}, &Candidate::served);
  const bool repays = starved != waiting.end() && owed_bytes_ >= std::min(budget.piece_bytes, piece_bytes_max);
  const Candidate& next = repays ? *starved : leader;
  const bool has_place = flights_.empty() || flights_.size() + spare_places < messages_max_;
  // A message that cannot be cut may be larger than the whole budget.
  if (!has_place || std::min(next.bytes, budget.piece_bytes) > budget.free_bytes || !publish(next, false)) return false;
  owed_bytes_ = starved == waiting.end() ? 0 : owed_bytes_ + (repays ? -next.bytes : next.bytes / leader_share);
  return true;
}

// The highest rank comes first, and within a rank the stream that has waited longest.
std::vector<SendQueue::Candidate> SendQueue::candidates(const LinkBudget& budget) {
  std::vector<Candidate> all;
  std::map<Rank, std::ptrdiff_t> begun;
  for (auto& [stream, line] : lines_) {
    drop_unwanted(line);
    if (line.entries.empty()) continue;
    all.push_back(candidate_of(stream, line, budget));
    if (all.back().offset > 0) ++begun[all.back().rank];
  }
  std::erase_if(all, [&](const Candidate& one) { return one.offset == 0 && begun[one.rank] >= begun_max; });
  std::ranges::stable_sort(all, [](const Candidate& a, const Candidate& b) {
    return a.rank != b.rank ? a.rank > b.rank : a.served < b.served;
  });
  return all;
}

// If the gateway had no room, the core's timeout brings the batch back, later each time. An unwanted batch may become
// wanted again with the next answer (rule 8), and must then go before later ones.
void SendQueue::drop_unwanted(Line& line) {
  for (; !line.entries.empty(); line.entries.pop_front()) {
    Entry& entry = line.entries.front();
    if (!entry.outgoing.batch) return;
    Progress* const progress = progress_of(entry);
    if (progress != nullptr && progress->refusal == uplink::PieceReceipt::no_room)
      progress->refusal = 0;
    else if (ports_.is_wanted(*entry.outgoing.batch))
      return;
    else
      incomplete_.push_back(entry.outgoing.id);
    finished_.push_back(entry.outgoing.id);
  }
}

SendQueue::Candidate SendQueue::candidate_of(StreamId stream, Line& line, const LinkBudget& budget) {
  Entry& entry = line.entries.front();
  const std::int64_t total = std::ssize(entry.outgoing.payload);
  Candidate candidate{stream, ports_.rank(stream), line.served, std::nullopt, total};
  if (!entry.outgoing.batch) return candidate;
  const Progress* const progress = progress_of(entry);
  if (progress != nullptr && progress->refusal == uplink::PieceReceipt::send_whole) return candidate;
  const std::int32_t offset = progress != nullptr && progress->offset <= total ? progress->offset : 0;
  // A little more than a piece goes as one message, since a short remainder would be mostly headers.
  const auto fits = [](std::int64_t bytes, std::int64_t piece) { return bytes <= piece + piece / 4; };
  if (offset == 0 && fits(total, std::max(budget.piece_bytes, express_bytes_min))) return candidate;
  std::int64_t piece = std::min(budget.piece_bytes, piece_bytes_max);
  // A somewhat shorter piece is better than a link that waits for the room for a full one.
  if (budget.free_bytes >= piece - piece / 3) piece = std::min(piece, budget.free_bytes);
  candidate.offset = offset;
  candidate.bytes = fits(total - offset, piece) ? total - offset : piece;
  return candidate;
}

// A lone urgent event does not wait for a PUBACK to make room. Each rank may exceed the budget by one piece in this
// way.
bool SendQueue::is_express(const Candidate& candidate, const LinkBudget& budget) const {
  const std::int64_t bytes_max = std::clamp(budget.piece_bytes / 2, express_bytes_min, piece_bytes_max);
  if (candidate.rank <= Rank{} || candidate.offset || candidate.bytes > bytes_max) return false;
  std::int64_t bytes = candidate.bytes;
  for (const auto& [ticket, flight] : flights_) {
    if (flight.stream == candidate.stream) return false;
    if (flight.rank >= candidate.rank) bytes += flight.express_bytes;
  }
  return bytes <= 2 * bytes_max;
}

bool SendQueue::publish(const Candidate& candidate, bool express) {
  Line& line = lines_.at(candidate.stream);
  Entry& entry = line.entries.front();
  const Outgoing& outgoing = entry.outgoing;
  std::optional<std::uint64_t> ticket;
  bool ends = true;
  if (candidate.offset && outgoing.partition) {
    if (find_progress(assembly_of(entry)) == nullptr) progress_.push_back({assembly_of(entry)});
    Progress& progress = *find_progress(assembly_of(entry));
    const Bytes bytes =
        Bytes(outgoing.payload)
            .subspan(static_cast<std::size_t>(*candidate.offset), static_cast<std::size_t>(candidate.bytes));
    const uplink::Piece piece{
        progress.id,       *outgoing.partition, static_cast<std::int32_t>(outgoing.payload.size()),
        *candidate.offset, progress.pass,       bytes};
    ticket = ports_.publish(uplink::look_topic(agent_, outgoing.topic), uplink::encode(piece), std::nullopt);
    if (ticket) progress.offset = piece.offset + static_cast<std::int32_t>(bytes.size());
    ends = piece.is_last();
    if (ticket && ends) progress.ended = outgoing.id;
    if (progress_.size() > progress_max) progress_.pop_front();
  } else {
    const auto topic_of = outgoing.partition ? uplink::up_topic : uplink::look_topic;
    ticket = ports_.publish(topic_of(agent_, outgoing.topic), outgoing.payload, outgoing.partition);
  }
  if (!ticket) return false;
  const Progress* const cut = outgoing.batch ? progress_of(entry) : nullptr;
  const bool is_cuttable = outgoing.batch && (cut == nullptr || cut->refusal != uplink::PieceReceipt::send_whole);
  flights_[*ticket] = {candidate.stream, ends ? std::optional(outgoing.id) : std::nullopt, candidate.rank,
                       express ? candidate.bytes : 0, is_cuttable ? candidate.bytes : 0};
  line.served = ++turn_;
  if (ends) line.entries.pop_front();
  return true;
}

// Computes no CRC on a connection that has cut nothing.
SendQueue::Progress* SendQueue::progress_of(Entry& entry) {
  return progress_.empty() ? nullptr : find_progress(assembly_of(entry));
}

SendQueue::Progress* SendQueue::find_progress(uplink::AssemblyId id) {
  const auto found = std::ranges::find(progress_, id, &Progress::id);
  return found == progress_.end() ? nullptr : &*found;
}

// It depends on the batch alone, so that sending continues after a restart of the agent too.
uplink::AssemblyId SendQueue::assembly_of(Entry& entry) {
  if (!entry.assembly) {
    const BatchRow row = entry.outgoing.batch.value_or(BatchRow{});
    entry.assembly = {static_cast<std::int32_t>(record::crc32c(entry.outgoing.payload)),
                      static_cast<std::int32_t>(row.producer.value() ^ row.sequence)};
  }
  return *entry.assembly;
}

}  // namespace edgelog::agent
