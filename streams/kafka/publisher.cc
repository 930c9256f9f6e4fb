#include "streams/kafka/publisher.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/rdkafka/topics.h"
#include "common/refill/lost_reads.h"
#include "common/text/event_columns.h"
#include "common/text/history.h"
#include "common/text/iso8601.h"
#include "common/text/personal.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"
#include "ops/kafka/recomputations.h"
#include "streams/kafka/retention.h"
#include "streams/query/alarm.h"
#include "streams/query/decoder.h"
#include "streams/query/tokens.h"

namespace edgelog::streams {
namespace {

// With a device's headers, every tool takes the result's own event_time for its time.
void add_time_headers(const Output& result, std::vector<rdkafka::Header>& headers) {
  thread_local Decoder decoder;
  const auto members = decoder.members(result.value);
  if (!members) return;
  const auto member = std::ranges::find(**members, "event_time", &json::Field::name);
  const auto time = member == (*members)->end() ? std::nullopt : text::parse_iso8601(member->value.text);
  if (!time || !time->offset_minutes) return;
  headers.emplace_back(text::TimeHeaders::time_name, std::to_string(time->wall().value()));
  headers.emplace_back(text::TimeHeaders::clock_name, "ok");
}

// What a query without windows makes of an imported record is imported too: it arrives now, and has its own time.
void add_import_headers(const Output& result, const std::string& id, std::vector<rdkafka::Header>& headers) {
  headers.emplace_back(text::import_header, id);
  const auto is_time = [](const rdkafka::Header& header) { return header.first == text::TimeHeaders::time_name; };
  if (std::ranges::any_of(headers, is_time)) return;
  headers.emplace_back(text::TimeHeaders::time_name, std::to_string(result.time));
  headers.emplace_back(text::TimeHeaders::clock_name, "ok");
}

// It errs towards yes for an alarm, which then only says when its site was last heard.
bool may_rest_on_absence(const Query& query) {
  if (query.after > 0 || query.empty) return true;
  if (!query.windows || query.alarm.empty()) return false;
  const std::vector<Token> tokens = tokens_of(query.sql);
  return std::ranges::adjacent_find(tokens, [](const Token& token, const Token& next) {
           return token.is_any({"left", "right", "full", "except", "until_ms", "count", "sum"}) ||
                  (token.is("not") && next.is_any({"exists", "in"}));
         }) != tokens.end();
}

}  // namespace

Publisher::Publisher(const Assignment& task, KafkaReader& reader, bool uses_previous)
    : task_(task),
      query_(task.query),
      reader_(reader),
      uses_previous_(uses_previous),
      rests_on_absence_(may_rest_on_absence(query_)) {
  if (names_its_task(query_, uses_previous)) headers_.emplace_back(task_header, task.name());
  if (query_.early > 0) headers_.emplace_back(early_header, "1");
  for (auto& [name, value] : alarm_headers(query_)) headers_.emplace_back(name, std::move(value));
}

void Publisher::mark_every_result() {
  if (headers_.empty()) headers_.emplace_back(writer_header, task_.name());
}

Status Publisher::open(const std::atomic<bool>& stop) {
  TRY(open_as_guaranteed(stop));
  TRY(ensure_result_topic());
  writer_->look_up(query_.to);
  if (query_.windows) input_ids_.look_up(task_);
  return Ok{};
}

Status Publisher::open_as_guaranteed(const std::atomic<bool>& stop) {
  const Guarantee wanted = task_.environment.guarantee;
  if (wanted != Guarantee::at_least_once) {
    Status status = open_transactional(stop);
    if (status || status.error().code != Code::unsupported) return status;
    if (wanted == Guarantee::exactly_once)
      return Error{Code::unsupported,
                   "the log has no transactions; upgrade its brokers, or pass --guarantee at-least-once"};
    LOG(warning, "{}: the log has no transactions; running at least once, so results may repeat after a crash",
        task_.name());
    transactions_.reset();
  }
  return open_writer({});
}

Status Publisher::open_writer(rdkafka::KafkaProperties fixed) {
  KafkaSettings settings = task_.environment.kafka;
  settings.properties.insert(settings.properties.begin(), {{"linger.ms", "100"},  // a commit does not wait for it
                                                           {"reconnect.backoff.max.ms", "1000"},
                                                           {"delivery.report.only.error", "true"},
                                                           {"queue.buffering.max.messages", "30000"}});
  fixed.emplace_back("partitioner", "murmur2");  // as Java's; results without a key share a partition and stay in order
  fixed.emplace_back("sticky.partitioning.linger.ms", "0");
  auto writer = TAKE(rdkafka::KafkaWriter::open(settings, fixed));
  writer_ = std::move(writer);
  return Ok{};
}

Status Publisher::open_transactional(const std::atomic<bool>& stop) {
  TRY(open_writer({{"transactional.id", "edgelog-streams." + task_.name()}}));
  return transactions_.emplace(*writer_, stop).init();
}

// Looks first: a user may have the right to write a topic, but not to create it.
Status Publisher::ensure_topic(const std::string& topic, std::int32_t partitions,
                               const rdkafka::KafkaProperties& settings) {
  const auto places = reader_.partitions(topic);
  if (places) return Ok{};
  return places.error().code == Code::not_found ? make_topic(topic, partitions, settings) : places.error();
}

Status Publisher::make_topic(const std::string& topic, std::int32_t partitions,
                             const rdkafka::KafkaProperties& settings) {
  TRY(rdkafka::create_topic(writer_->handle(), topic, partitions, settings, task_.environment.kafka.request_ms));
  // The other brokers learn of the topic later, and a busy Apache Kafka takes several seconds.
  const Instant deadline = io::boottime_now() + milliseconds(task_.environment.kafka.request_ms);
  while (!reader_.partitions(topic) && io::boottime_now() < deadline) rd_kafka_poll(writer_->handle(), 100);
  return Ok{};
}

// The longest of the input topics; end_of_time if one is unlimited.
Result<Millis> Publisher::input_retention() {
  Millis longest = 0;
  for (const std::string& topic : query_.topics()) {
    const auto policy = TAKE(retention_policy(reader_, topic, task_.environment.kafka));
    longest = std::max({longest, policy.age_max.value_or(0), policy.deletes ? 0 : policy.compaction_lag.value_or(0)});
  }
  return longest;
}

// Results carry the time of their window or record. With a shorter retention than the input's, those of old records
// would be deleted as soon as they are written, and a correction would not find what it has to retract.
Status Publisher::ensure_result_topic() {
  constexpr Millis day = 86'400'000, history_min = 30 * day, kafka_default = 7 * day, century = 36'500 * day;
  if (reader_.partitions(query_.to)) return Ok{};
  const Millis reach = task_.environment.links()->reach_of_readers(query_.to);
  const Millis for_readers = reach > day ? reach + kafka_default : 0;
  const Millis since_start = query_.windows && query_.start != no_time ? io::wall_now().value() - query_.start : 0;
  const Millis history = std::max({query_.keep, history_min + std::max<Millis>(since_start, 0), for_readers});
  const auto of_input = TAKE(input_retention());
  // A query that reads these results can correct its windows only as far back as compaction has left them alone.
  if (uses_previous_)
    return ensure_topic(query_.to, task_.topic_partitions,
                        {{"cleanup.policy", "compact"},
                         {"min.compaction.lag.ms", std::to_string(std::max(history, std::min(of_input, century)))}});
  const Millis retention =
      query_.windows || query_.keep > 0 ? std::max(history, of_input) : std::max(for_readers, of_input);
  rdkafka::KafkaProperties settings;
  if (retention > kafka_default)
    settings = {{"retention.ms", std::to_string(retention == end_of_time ? -1 : retention)}};
  return ensure_topic(query_.to, task_.topic_partitions, settings);
}

// The same partition as librdkafka's murmur2 would choose. -1 leaves the choice to it.
std::int32_t Publisher::partition_of(const Output& result) const {
  if (uses_previous_ && task_.partition) return *task_.partition;
  return marks_.partitions() == 0 ? -1 : static_cast<std::int32_t>(uplink::murmur2(result.key) % marks_.partitions());
}

std::vector<rdkafka::Header> Publisher::headers_of(const Output& result, bool newest) const {
  std::vector<rdkafka::Header> headers = headers_;
  // One header in a batch shows that the query has run, should its offsets expire.
  if (newest && headers_.empty()) headers.emplace_back(writer_header, task_.name());
  if (result.source != 0) headers.emplace_back(source_header, write_source_header(result));
  if (result.row > 0 && query_.windows) headers.emplace_back(row_header, std::to_string(result.row));
  if (result.replaces > 0 && query_.windows) headers.emplace_back(replaces_header, std::to_string(result.replaces));
  if (result.basis != 0) headers.emplace_back(basis_header, std::to_string(result.basis));
  if (const Millis until = rests_on_absence_ ? query_.windows.end_of(result.time) + query_.after : result.absence;
      until > 0)
    headers.emplace_back(absence_header, std::to_string(until));
  if (result.corrects) headers.emplace_back(correction_header, "1");
  if (newest) headers.emplace_back(rules_header, rules_text(query_));
  if (newest && query_.windows) headers.emplace_back(windows_header, query_.grid);
  if (newest && !input_ids_.header().empty()) headers.emplace_back(inputs_header, input_ids_.header());
  if (states_time_) add_time_headers(result, headers);
  if (!replay_.import().empty()) add_import_headers(result, replay_.import(), headers);
  const Lineage::Headers& places = lineage_.current();
  if (!places.refill.empty()) headers.emplace_back(refill::refill_header, places.refill);
  if (!places.backlog.empty()) headers.emplace_back(refill::backlog_header, places.backlog);
  const bool repeats = result.again || replay_.repeats(result.time);
  if (repeats) headers.emplace_back(again_header, "1");
  // Without its window, the retraction of an old result would end today's alarm.
  if (repeats || (result.source != 0 && is_retraction(result.value)))
    std::erase_if(headers, [](const rdkafka::Header& header) { return header.first == alarm_header; });
  return headers;
}

bool Publisher::has_only_common_headers(const Output& result) const {
  return !states_time_ && !rests_on_absence_ && result.source == 0 && result.row == 0 && result.replaces == 0 &&
         result.basis == 0 && !result.corrects && !result.again && !replay_.repeats(result.time) &&
         lineage_.current().empty();
}

Status Publisher::send(const Output& result, rdkafka::Outgoing record, const std::vector<rdkafka::Header>& headers) {
  record.value = result.value;
  if (!result.key.empty()) record.key = result.key;
  return writer_->send(query_.to, record, headers);
}

Status Publisher::send_results(const std::vector<Output>& results) {
  if (!query_.alarm.empty())  // The queries before this one change while it runs.
    if (const std::string_view mark = task_.environment.links()->personal_mark(query_); !mark.empty()) {
      std::erase_if(headers_,
                    [](const auto& header) { return std::string_view(header.first) == text::personal_header; });
      headers_.emplace_back(text::personal_header, std::string(mark));
    }
  std::vector<std::int32_t> partitions;
  partitions.reserve(results.size());
  std::vector<const Output*> last(marks_.partitions());  // for each partition
  for (const Output& result : results)
    if (const auto partition = static_cast<std::size_t>(partitions.emplace_back(partition_of(result)));
        partition < last.size())
      last[partition] = &result;
  for (std::size_t partition = 0; partition < last.size(); ++partition)
    if (last[partition] != nullptr)
      if (const auto held = held_.extract(static_cast<std::int32_t>(partition)))
        TRY(send(held.mapped().result, held.mapped().record, held.mapped().headers));

  const Millis now = io::wall_now().value();
  const auto newest = std::ranges::max_element(results, {}, &Output::time);
  for (std::size_t i = 0; i < results.size(); ++i) {
    const Output& result = results[i];
    // A broker refuses timestamps far in the future, so one wrong clock would stop the query. To librdkafka, 0 means
    // now.
    Millis timestamp = result.time < 0 ? now : std::clamp<Millis>(result.time, 1, now);
    if (!replay_.import().empty()) timestamp = now - now % text::import_timestamp_step;
    if (result.source != 0) timestamp = std::max(timestamp - timestamp % source_timestamp_step, source_timestamp_step);
    const rdkafka::Outgoing record{std::nullopt, std::nullopt, partitions[i], timestamp};
    const bool is_newest = &result == &*newest;
    if (const auto partition = static_cast<std::size_t>(partitions[i]);
        partition < last.size() && last[partition] == &result)
      held_[partitions[i]] = {result, record, headers_of(result, is_newest)};
    else if (!is_newest && has_only_common_headers(result))
      TRY(send(result, record, headers_));
    else
      TRY(send(result, record, headers_of(result, is_newest)));
  }
  return Ok{};
}

Status Publisher::send_marked(const std::vector<Checkpoint>& checkpoints) {
  if (held_.empty()) return Ok{};
  std::vector<std::size_t> written;
  for (const auto& [partition, held] : held_) written.push_back(static_cast<std::size_t>(partition));
  const std::string mark = marks_.mark(written, checkpoints, io::wall_now().value());
  for (auto& [partition, held] : held_) {
    held.headers.emplace_back(mark_header, mark + lineage_.take_moved_inputs(partition));
    TRY(send(held.result, held.record, held.headers));
  }
  held_.clear();
  return Ok{};
}

Status Publisher::send(const Outbox& outbox) {
  if (!outbox.dead_letters.empty() && !std::exchange(has_dead_letter_topic_, true)) {
    TRY(ensure_topic(dead_letter_topic, 1, {}));
    writer_->look_up(dead_letter_topic);
  }
  if (transactions_) TRY(transactions_->begin());
  TRY(send_results(outbox.results));
  for (const std::string& letter : outbox.dead_letters)
    TRY(writer_->send(dead_letter_topic, rdkafka::Outgoing{.key = query_.name, .value = letter}, {}));
  return Ok{};
}

// A login of 0.10 may see the topic without a right to write it. The role gives that right together with Create, which
// brokers check also for a topic that exists.
Result<bool> Publisher::open_tables_topic() {
  const std::string topic = ops::tables_topic_of(query_.name);
  const auto made =
      make_topic(topic, 1, {{"cleanup.policy", "compact"}, {rdkafka::compaction_lag_name, rdkafka::compaction_lag_ms}});
  if (!made && (made.error().code == Code::denied || text::lower_case(made.error().what).contains("authoriz")))
    return false;
  TRY(made);
  auto settings = TAKE(rdkafka::topic_settings(writer_->handle(), topic, task_.environment.kafka.request_ms));
  if (settings["cleanup.policy"].contains("delete"))
    return Error{Code::io, fmt::format("retention would delete the past of the lookup tables; run `edgelog topic set "
                                       "{} cleanup.policy=compact`",
                                       topic)};
  writer_->look_up(topic);
  return true;
}

Status Publisher::send_to_tables_topic(std::string_view key, std::optional<std::string_view> value) {
  if (transactions_) TRY(transactions_->begin());
  return writer_->send(ops::tables_topic_of(query_.name), rdkafka::Outgoing{key, value, 0}, {});
}

Status Publisher::commit_tables_topic() {
  return transactions_ ? transactions_->commit(offsets_group(query_), {}) : writer_->flush();
}

// The partitions of the results in which any producer has a transaction open. Dead letters are left to repeat: they are
// rare, so one that hangs may belong to an earlier transaction, which nothing would compute again.
Result<std::vector<Place>> Publisher::blocked_partitions() {
  auto places = reader_.partitions(query_.to);
  if (!places) return places;
  const auto stable = TAKE(offsets_from(reader_, *places, end_of_time));
  TRY(reader_.read_from({stable.begin(), stable.end()}));
  const auto ends = reader_.high_watermarks();
  TRY(reader_.read_from({}));
  if (!ends) return ends.error();
  std::erase_if(*places, [&](const Place& place) { return stable.at(place) >= ends->at(place); });
  return places;
}

// librdkafka adds a partition to a transaction only for a record.
Status Publisher::add_blocked_partitions() {
  const auto places = TAKE(blocked_partitions());
  for (const Place& place : places)
    TRY(writer_->send(place.topic, rdkafka::Outgoing{"edgelog.abort", "{}", place.partition}, {}));
  return writer_->flush();
}

// The group has no offset for the result topic, so none can be pending there.
bool Publisher::coordinator_answers() { return static_cast<bool>(rdkafka::read_offsets(reader_, {{query_.to, 0}})); }

// Offsets of this producer can stay pending although its transaction has ended (a hanging transaction, KIP-890), and
// then the broker gives out none. Only another marker in the group's partition ends that, so a failure leaves a
// transaction with offsets open, which the destructor or the next start aborts.
// Results that hang with the offsets need that marker too: they block every reader, and the next commit would publish
// them beside their repetition. Results whose offsets were committed must not get it, so this first rules out that the
// coordinator is merely away.
Result<rdkafka::GroupOffsets> Publisher::committed() {
  auto stored = rdkafka::read_offsets(reader_, task_.inputs);
  if (stored || !transactions_ || !coordinator_answers()) return stored;
  stored = rdkafka::read_offsets(reader_, task_.inputs);
  if (stored || !coordinator_answers() || !transactions_->begin() || !add_blocked_partitions()) return stored;
  const rdkafka::PartitionList list(rd_kafka_topic_partition_list_new(1));
  const Place& place = task_.inputs.front();
  rd_kafka_topic_partition_list_add(list.get(), place.topic.c_str(), place.partition)->offset = 0;
  rd_kafka_consumer_group_metadata_t* const group = rd_kafka_consumer_group_metadata_new(offsets_group(query_).c_str());
  const rdkafka::Owned<rd_kafka_error_t> ignored(
      rd_kafka_send_offsets_to_transaction(writer_->handle(), list.get(), group, task_.environment.kafka.request_ms));
  rd_kafka_consumer_group_metadata_destroy(group);
  return stored;
}

Status Publisher::commit(std::vector<Checkpoint> checkpoints) {
  constexpr Duration refresh_interval = seconds(300);  // as librdkafka's
  TRY(send_marked(checkpoints));
  if (const Instant now = io::boottime_now(); now >= refresh_at_ && marks_.partitions() > 0)
    if (std::exchange(refresh_at_, now + refresh_interval) != Instant{}) TRY(marks_.refresh());
  marks_.stamp(checkpoints);
  replay_.stamp(checkpoints);
  lineage_.stamp(checkpoints);
  rdkafka::GroupOffsets offsets;
  for (std::size_t i = 0; i < checkpoints.size(); ++i)
    offsets[task_.inputs[i]] = {checkpoints[i].offset, write_metadata(checkpoints[i])};
  if (transactions_) return transactions_->commit(offsets_group(query_), offsets);
  TRY(writer_->flush());
  return rdkafka::write_offsets(reader_, offsets);
}

}  // namespace edgelog::streams
