#include "common/rdkafka/reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <set>
#include <span>

#include "common/base/log.h"
#include "common/rdkafka/denial.h"
#include "common/rdkafka/made_record.h"
#include "common/rdkafka/remedy.h"

namespace edgelog::rdkafka {
namespace {

constexpr int close_turn_ms = 10, close_turns = 200;
constexpr int leave_turns = 500;  // five seconds: the other members learn of a rebalance by a heartbeat, every three
constexpr int wake_ms = 100;
constexpr std::size_t poll_bytes_for_several = 1 << 20;
constexpr std::size_t queued_min = 20'000;  // records; librdkafka fetches no more while it has these

void destroy_message(void* message) { rd_kafka_message_destroy(static_cast<rd_kafka_message_t*>(message)); }

// A mark of the transport between edge and cloud, not an event: docs/internals/formats.md, "Uplink".
bool is_fence(const rd_kafka_message_t* message) {
  rd_kafka_headers_t* headers = nullptr;
  if (rd_kafka_message_headers(message, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR) return false;
  const void* value = nullptr;
  std::size_t size = 0;
  return rd_kafka_header_get_last(headers, "edgelog.fence", &value, &size) == RD_KAFKA_RESP_ERR_NO_ERROR;
}

PartitionList list_of(const std::vector<std::pair<Place, std::int64_t>>& offsets) {
  PartitionList list(rd_kafka_topic_partition_list_new(static_cast<int>(offsets.size())));
  for (const auto& [place, offset] : offsets)
    rd_kafka_topic_partition_list_add(list.get(), place.topic.c_str(), place.partition)->offset = offset;
  return list;
}

Error failed(const std::string& what, rd_kafka_resp_err_t error) {
  const bool late = error == RD_KAFKA_RESP_ERR__TIMED_OUT || error == RD_KAFKA_RESP_ERR__TRANSPORT;
  const bool denied =
      error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED || error == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED;
  const Code lasting = denied ? Code::denied : Code::io;
  return Error{late ? Code::timeout : lasting, fmt::format("{}: {}", what, error_text(error))};
}

std::vector<Place> places_in(const Positions& positions) {
  std::vector<Place> places;
  for (const auto& entry : positions) places.push_back(entry.first);
  return places;
}

Result<Positions> ask_known_leaders(rd_kafka_t* client, const std::vector<Place>& places, std::int64_t time_ms,
                                    int wait_ms) {
  Positions offsets;
  if (places.empty()) return offsets;
  for (const Place& place : places) offsets[place] = time_ms;
  const PartitionList list = list_of({offsets.begin(), offsets.end()});
  if (const auto error = rd_kafka_offsets_for_times(client, list.get(), wait_ms))
    return failed(fmt::format("look up offsets of topic {}", places.front().topic), error);
  for (int i = 0; i < list->cnt; ++i) {
    const auto& item = list->elems[i];
    if (item.err || (time_ms < 0 && item.offset < 0))
      return failed(fmt::format("look up offsets of {}-{}", item.topic, item.partition),
                    item.err ? item.err : RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE);
    offsets[{item.topic, item.partition}] = item.offset;
  }
  return offsets;
}

// librdkafka aborts if a partition is unassigned again while its fetcher is still stopping. Stopping takes two turns
// of librdkafka's main thread, and each query of the assignment waits for one.
rd_kafka_resp_err_t assign_and_settle(rd_kafka_t* client, const rd_kafka_topic_partition_list_t* list) {
  const auto error = rd_kafka_assign(client, list);
  for (int i = 0; i < 2; ++i) {
    rd_kafka_topic_partition_list_t* current = nullptr;
    if (!rd_kafka_assignment(client, &current)) rd_kafka_topic_partition_list_destroy(current);
  }
  return error;
}

bool has_member_id(rd_kafka_t* client) {
  char* id = rd_kafka_memberid(client);
  if (id == nullptr) return false;
  const bool known = *id != '\0';
  rd_kafka_mem_free(client, id);
  return known;
}

}  // namespace

// librdkafka 2.0 keeps asking a former leader for offsets until something else refreshes its metadata.
Result<Positions> list_offsets(rd_kafka_t* client, const std::vector<Place>& places, std::int64_t time_ms,
                               int wait_ms) {
  auto offsets = ask_known_leaders(client, places, time_ms, wait_ms);
  if (offsets) return offsets;
  std::map<std::string, Owned<rd_kafka_topic_t>> topics;  // the refresh covers the topics that have a handle
  for (const Place& place : places) topics[place.topic].reset(rd_kafka_topic_new(client, place.topic.c_str(), nullptr));
  const rd_kafka_metadata_t* metadata = nullptr;
  if (rd_kafka_metadata(client, 0, nullptr, &metadata, wait_ms / 10)) return offsets;
  rd_kafka_metadata_destroy(metadata);
  return offsets.error().code == Code::timeout ? offsets : ask_known_leaders(client, places, time_ms, wait_ms);
}

Result<std::unique_ptr<KafkaReader>> KafkaReader::open(const KafkaSettings& settings, const std::string& group,
                                                       const std::vector<std::string>& topics) {
  std::unique_ptr<KafkaReader> reader(new KafkaReader(settings));
  // Ten seconds until the partitions of a killed worker go to another one. A batch that takes long in the database must
  // not cost the membership: heartbeats go on meanwhile.
  auto client = TAKE(make_client(RD_KAFKA_CONSUMER, settings,
                                 {{"session.timeout.ms", "10000"},
                                  {"max.poll.interval.ms", "900000"},
                                  {"queued.min.messages", std::to_string(queued_min)},
                                  {"queued.max.messages.kbytes", "16384"},
                                  {"topic.metadata.refresh.interval.ms", "10000"}},
                                 {{"group.id", group},
                                  {"enable.auto.commit", "false"},
                                  {"auto.offset.reset", "error"},
                                  {"isolation.level", "read_committed"},
                                  {"enable.partition.eof", "true"}},
                                 {reader.get(), on_error, on_rebalance}));
  reader->client_ = std::move(client);
  rd_kafka_poll_set_consumer(reader->client_.get());
  reader->group_ = group;
  reader->topics_ = topics;
  reader->unverified_ = std::any_of(settings.properties.begin(), settings.properties.end(),
                                    [](const auto& property) { return property.first == "group.instance.id"; });
  TRY(reader->subscribe());
  return reader;
}

Status KafkaReader::subscribe() {
  const PartitionList list(rd_kafka_topic_partition_list_new(static_cast<int>(topics_.size())));
  for (const std::string& topic : topics_) rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), -1);
  if (const auto error = rd_kafka_subscribe(client_.get(), list.get())) return failed("subscribe", error);
  return Ok{};
}

// A restarted static member gets its old partitions back without a rebalance, even if topics or partitions were added
// meanwhile (KIP-814). Unless it has exactly all of them, it joins once more.
void KafkaReader::verify_first_assignment() {
  unverified_ = false;
  std::set<Place> all;
  for (const std::string& topic : topics_)
    if (const auto places = partitions(topic)) all.insert(places->begin(), places->end());
  if (all == std::set<Place>(assigned_.begin(), assigned_.end())) return;
  assigned_.clear();
  has_assignment_ = false;
  rd_kafka_unsubscribe(client_.get());
  if (const auto status = subscribe(); !status) problem_ = status.error().what;
}

Result<std::unique_ptr<KafkaReader>> KafkaReader::open_alone(const KafkaSettings& settings) {
  std::unique_ptr<KafkaReader> reader(new KafkaReader(settings));
  auto client = TAKE(make_client(RD_KAFKA_CONSUMER, settings,
                                 {{"group.id", settings.client_id},  // librdkafka wants one; it is never joined
                                  {"queued.min.messages", std::to_string(queued_min)}},
                                 {{"enable.auto.commit", "false"},
                                  {"auto.offset.reset", "error"},
                                  {"enable.partition.eof", "true"},
                                  {"isolation.level", "read_committed"}},
                                 {reader.get(), on_error, nullptr}));
  reader->client_ = std::move(client);
  rd_kafka_poll_set_consumer(reader->client_.get());
  return reader;
}

// A static member leaves its group only if it unsubscribes before it closes. librdkafka postpones that during a
// rebalance, and forgets the member if the answer to its first JoinGroup is still to come. So this waits for a member
// id, and then until librdkafka drops the id, which it does when it sends LeaveGroup.
void KafkaReader::leave_group() {
  bool unsubscribed = false;
  for (int i = 0; i < leave_turns; ++i) {
    if (!usable()) return;
    if (has_member_id(client_.get())) {
      rd_kafka_unsubscribe(client_.get());  // in each turn, since a postponed one would wait for a lost coordinator
      unsubscribed = true;
    } else if (unsubscribed || !problem_.empty()) {  // a problem, such as a missing topic, has kept it from joining
      return;
    }
    if (rd_kafka_message_t* message = rd_kafka_consumer_poll(client_.get(), close_turn_ms)) {
      if (message->err) problem_ = rd_kafka_message_errstr(message);
      rd_kafka_message_destroy(message);
    }
  }
  LOG(warning, "could not leave the group {} in time; the other members may wait for this one's session timeout",
      group_);
}

// rd_kafka_consumer_close() has no time limit.
KafkaReader::~KafkaReader() {
  if (!client_) return;
  static_cast<void>(KafkaReader::read_from({}));
  if (!topics_.empty()) leave_group();
  const Owned<rd_kafka_queue_t> queue(rd_kafka_queue_new(client_.get()));
  if (Owned<rd_kafka_error_t>(rd_kafka_consumer_close_queue(client_.get(), queue.get()))) return;
  for (int i = 0; i < close_turns && rd_kafka_consumer_closed(client_.get()) == 0; ++i)
    if (rd_kafka_message_t* message = rd_kafka_consume_queue(queue.get(), close_turn_ms))
      rd_kafka_message_destroy(message);
}

// Called within poll(). What is assigned is read only after read_from(), when the stored offsets are known; until then
// an empty list answers the group.
void KafkaReader::on_rebalance(rd_kafka_t* client, rd_kafka_resp_err_t error, rd_kafka_topic_partition_list_t* list,
                               void* opaque) {
  auto& self = *static_cast<KafkaReader*>(opaque);
  self.assigned_.clear();
  self.next_.clear();
  self.last_next_ = {};
  ++self.generation_;
  self.has_assignment_ = error == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
  if (self.has_assignment_) {
    for (int i = 0; i < list->cnt; ++i) self.assigned_.push_back({list->elems[i].topic, list->elems[i].partition});
    const PartitionList none(rd_kafka_topic_partition_list_new(0));
    assign_and_settle(client, none.get());
  } else {
    assign_and_settle(client, nullptr);
  }
}

void KafkaReader::on_error(rd_kafka_t*, int error, const char* reason, void* opaque) {
  auto& self = *static_cast<KafkaReader*>(opaque);
  if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) ++self.outages_;
  note_error(error, reason, self.problem_);
}

// A request only times out; the cause, such as a refused login, arrives through the error callback.
Error KafkaReader::with_cause(Error error) {
  if (error.code != Code::timeout) return error;
  if (topics_.empty() && next_.empty())  // otherwise polling could take a record
    if (rd_kafka_message_t* message = rd_kafka_consumer_poll(client_.get(), 1)) rd_kafka_message_destroy(message);
  if (!problem_.empty()) error.what += fmt::format(" ({})", problem_);
  // Once a right is withdrawn, librdkafka only says that it does not know the partition.
  if (error.code == Code::io && is_topic_denial(problem_)) error.code = Code::denied;
  return error;
}

Status KafkaReader::usable() const {
  std::array<char, 256> text{};
  const auto error = rd_kafka_fatal_error(client_.get(), text.data(), text.size());
  if (!error) return Ok{};
  return Error{error == RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID ? Code::locked : Code::io, with_remedy(text.data())};
}

std::uint32_t KafkaReader::index_of(const rd_kafka_message_t& message) {
  if (last_.first == message.rkt && places_[last_.second].partition == message.partition) return last_.second;
  const Place place{rd_kafka_topic_name(message.rkt), message.partition};
  const auto [found, added] = index_.emplace(place, static_cast<std::uint32_t>(places_.size()));
  if (added) places_.push_back(place);
  last_ = {message.rkt, found->second};
  return found->second;
}

void KafkaReader::take(rd_kafka_message_t* message, std::vector<Record>& to) {
  std::unique_ptr<void, void (*)(void*)> owner(message, destroy_message);
  if (message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
    // What follows the last record may be gone by compaction, or be a transaction's mark.
    next_[places_[index_of(*message)]] = message->offset;
    return;
  }
  if (message->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET) {
    ++generation_;  // the log's start has moved past what is read, or its end before it
    return;
  }
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
    problem_ = with_remedy(rd_kafka_message_errstr(message));
    return;
  }
  problem_.clear();
  Record record;
  record.place = index_of(*message);
  record.offset = message->offset;
  if (last_next_.second == nullptr || last_next_.first != record.place)
    last_next_ = {record.place, &next_[places_[record.place]]};
  *last_next_.second = message->offset + 1;
  if (message->key == nullptr && message->payload == nullptr && is_fence(message)) return;
  rd_kafka_timestamp_type_t type{};
  record.at_ms = rd_kafka_message_timestamp(message, &type);
  if (message->key != nullptr) record.key.emplace(static_cast<const char*>(message->key), message->key_len);
  if (message->payload != nullptr) record.value.emplace(static_cast<const char*>(message->payload), message->len);
  record.owner = std::move(owner);
  to.push_back(std::move(record));
}

void KafkaReader::poll(std::size_t records_max, std::size_t bytes_max, Duration wait, std::vector<Record>& to) {
  std::size_t bytes = 0;
  int wait_ms = static_cast<int>(to_millis(wait));
  std::size_t taken = 0;
  const Owned<rd_kafka_queue_t> queue(rd_kafka_queue_get_consumer(client_.get()));
  std::array<rd_kafka_message_t*, 64> messages{};
  while (taken < records_max && bytes < bytes_max) {
    // Taking several at once saves reading the clock for each. A group's member must not: a rebalance could come
    // between them.
    const bool several = topics_.empty() && wait_ms == 0 && bytes_max - bytes > poll_bytes_for_several;
    const std::size_t room = std::min(messages.size(), records_max - taken);
    if (!several) messages[0] = rd_kafka_consumer_poll(client_.get(), std::exchange(wait_ms, 0));
    const ssize_t count =
        several ? rd_kafka_consume_batch_queue(queue.get(), 0, messages.data(), room) : ssize_t{messages[0] != nullptr};
    if (count <= 0) break;
    for (rd_kafka_message_t* message : std::span(messages).first(static_cast<std::size_t>(count))) {
      bytes += message->len + message->key_len;
      take(message, to);
      ++taken;
    }
  }
  // The queue may have filled up during the loop.
  if (const std::size_t left = queue_length(); left < queued_min && left + taken >= queued_min) wake();
  if (unverified_ && generation_ > 1) verify_first_assignment();
}

std::size_t KafkaReader::queue_length() const {
  const Owned<rd_kafka_queue_t> queue(rd_kafka_queue_get_consumer(client_.get()));
  return queue ? rd_kafka_queue_length(queue.get()) : 0;
}

// Once it has enough, librdkafka looks only every second whether it should fetch again. Any request to the partition's
// broker makes it look at once.
void KafkaReader::wake() {
  std::vector<Place> behind;
  for (const auto& [place, next] : next_) {
    std::int64_t first = 0, end = 0;
    rd_kafka_get_watermark_offsets(client_.get(), place.topic.c_str(), place.partition, &first, &end);
    if (end > next) behind.push_back(place);
  }
  static_cast<void>(ask_known_leaders(client_.get(), behind, RD_KAFKA_OFFSET_END, wake_ms));
}

Status KafkaReader::read_from(const std::vector<std::pair<Place, std::int64_t>>& offsets) {
  const PartitionList list = list_of(offsets);
  if (const auto error = assign_and_settle(client_.get(), list.get())) return failed("assign partitions", error);
  next_.clear();
  last_next_ = {};
  for (const auto& [place, offset] : offsets) next_[place] = offset;
  return Ok{};
}

Result<Positions> KafkaReader::offsets_at(const std::vector<Place>& places, std::int64_t time_ms) {
  auto offsets = list_offsets(client_.get(), places, time_ms, settings_.request_ms);
  if (!offsets) return with_cause(std::move(offsets).error());
  problem_.clear();
  return offsets;
}

Result<Ends> KafkaReader::ends(const Place& place) {
  const auto first = TAKE(offsets_at({place}, RD_KAFKA_OFFSET_BEGINNING));
  const auto end = TAKE(offsets_at({place}, RD_KAFKA_OFFSET_END));
  return Ends{first.at(place), end.at(place)};
}

Result<std::int64_t> KafkaReader::leader_epoch(const Place& place) { return went_back_to(place, -1); }

// Timestamps that no record has carry both questions: docs/internals/formats.md, "Backup".
Result<std::int64_t> KafkaReader::went_back_to(const Place& place, std::int64_t since_epoch) {
  constexpr std::int64_t first_question = std::int64_t{1} << 62;
  const auto answers = TAKE(offsets_at({place}, first_question + since_epoch));
  return std::max<std::int64_t>(answers.at(place), -1);
}

Result<Positions> KafkaReader::high_watermarks() {
  if (!uncommitted_) {
    auto client = TAKE(make_client(RD_KAFKA_CONSUMER, settings_, {}, {{"isolation.level", "read_uncommitted"}}, {}));
    uncommitted_ = std::move(client);
  }
  rd_kafka_poll(uncommitted_.get(), 0);
  auto ends = list_offsets(uncommitted_.get(), places_in(next_), RD_KAFKA_OFFSET_END, settings_.request_ms);
  if (!ends) return with_cause(std::move(ends).error());
  return ends;
}

Result<std::map<Place, std::int64_t>> KafkaReader::committed() {
  std::vector<std::pair<Place, std::int64_t>> wanted;
  for (const Place& place : assigned_) wanted.emplace_back(place, RD_KAFKA_OFFSET_INVALID);
  const PartitionList list = list_of(wanted);
  if (const auto error = rd_kafka_committed(client_.get(), list.get(), settings_.request_ms))
    return failed("read committed offsets", error);
  std::map<Place, std::int64_t> offsets;
  for (int i = 0; i < list->cnt; ++i) {
    const auto& item = list->elems[i];
    if (item.err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)  // must not pass for "no offset"
      return failed(fmt::format("read committed offsets of topic {}", item.topic), item.err);
    if (item.offset >= 0) offsets[{item.topic, item.partition}] = item.offset;
  }
  return offsets;
}

void KafkaReader::commit(const std::vector<std::pair<Place, std::int64_t>>& offsets) {
  const PartitionList list = list_of(offsets);
  for (int i = 0; i < list->cnt && !commit_metadata_.empty(); ++i) {
    list->elems[i].metadata = ::strdup(commit_metadata_.c_str());  // The list frees it.
    list->elems[i].metadata_size = commit_metadata_.size();
  }
  rd_kafka_commit(client_.get(), list.get(), 1);
}

std::string KafkaReader::header(const Record& record, const std::string& name) const {
  if (const MadeRecord* const made = MadeRecord::of(record)) {
    const auto found = std::ranges::find(made->headers.rbegin(), made->headers.rend(), name, &Header::first);
    return found == made->headers.rend() ? std::string() : found->second;
  }
  rd_kafka_headers_t* headers = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  if (rd_kafka_message_headers(static_cast<const rd_kafka_message_t*>(record.owner.get()), &headers) ||
      rd_kafka_header_get_last(headers, name.c_str(), &value, &size) || value == nullptr)
    return {};
  return {static_cast<const char*>(value), size};
}

std::vector<Header> KafkaReader::headers(const Record& record) const {
  if (const MadeRecord* const made = MadeRecord::of(record)) return made->headers;
  std::vector<Header> all;
  rd_kafka_headers_t* list = nullptr;
  if (rd_kafka_message_headers(static_cast<const rd_kafka_message_t*>(record.owner.get()), &list)) return all;
  const char* name = nullptr;
  const void* value = nullptr;
  for (std::size_t size = 0; !rd_kafka_header_get_all(list, all.size(), &name, &value, &size);)
    all.emplace_back(name, std::string_view(static_cast<const char*>(value), size));
  return all;
}

std::int64_t KafkaReader::lag() const {
  std::int64_t lag = 0;
  for (const auto& [place, next] : next_) {
    std::int64_t first = 0, end = 0;
    if (rd_kafka_get_watermark_offsets(client_.get(), place.topic.c_str(), place.partition, &first, &end) == 0 &&
        end > next)
      lag += end - next;
  }
  return lag;
}

Result<bool> KafkaReader::at_end() {
  const auto last = TAKE(offsets_at(places_in(next_), RD_KAFKA_OFFSET_END));
  return std::all_of(next_.begin(), next_.end(), [&](const auto& next) { return next.second >= last.at(next.first); });
}

Result<std::vector<Place>> KafkaReader::partitions(const std::string& topic) {
  const Owned<rd_kafka_topic_t> named(rd_kafka_topic_new(client_.get(), topic.c_str(), nullptr));
  if (!named) return Error{Code::invalid, fmt::format("{} is not a topic name", topic)};
  const rd_kafka_metadata_t* metadata = nullptr;
  if (const auto error = rd_kafka_metadata(client_.get(), 0, named.get(), &metadata, settings_.request_ms))
    return with_cause(failed(fmt::format("look up topic {}", topic), error));
  const Owned<const rd_kafka_metadata_t> owner(metadata);
  if (metadata->topic_cnt == 1 && metadata->topics[0].err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
    return failed(fmt::format("look up topic {}", topic), metadata->topics[0].err);
  std::vector<Place> places;
  for (int i = 0; i < metadata->topic_cnt; ++i)
    for (int k = 0; k < metadata->topics[i].partition_cnt; ++k)
      places.push_back({topic, metadata->topics[i].partitions[k].id});
  if (places.empty()) return Error{Code::not_found, fmt::format("topic {} does not exist", topic)};
  return places;
}

}  // namespace edgelog::rdkafka
