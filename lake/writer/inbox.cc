#include "lake/writer/inbox.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/base/log.h"
#include "common/rdkafka/denial.h"
#include "lake/tables/records.h"

namespace edgelog::lake {
namespace {

// A restore and `edgelog lake fetch` leave these in a lake's folder, and no request reaches them.
std::vector<std::string> tables_set_aside(const std::filesystem::path& lake_folder, const std::string& topic) {
  std::vector<std::string> tables;
  std::error_code failure;
  for (std::filesystem::directory_iterator entry(lake_folder, failure), end; entry != end; entry.increment(failure)) {
    const std::filesystem::path table = entry->path() / "topics" / topic;
    if (entry->path().filename().string().starts_with(".replaced-") && std::filesystem::exists(table, failure))
      tables.push_back(table);
  }
  return tables;
}

std::string lacking_right() {
  return fmt::format(
      "a lake must read and write the topic {}, which has the requests to erase; give "
      "this user the right with `edgelog user add USER --role lake`",
      erasures_topic);
}

}  // namespace

void Inbox::forget() {
  topic_.start_again();
  in_log_.clear();
  answered_.clear();
  unanswered_.clear();
  description_.clear();
}

Status Inbox::load_stored() {
  const auto stored = TAKE(load_requests(store_, limits_));
  requests_.clear();
  in_store_.clear();
  for (const Request& request : stored) {
    requests_[request.id] = request;
    in_store_.insert(request.id);
  }
  return Ok{};
}

Result<bool> Inbox::catch_up() {
  const Status read = log_.follow(topic_, [this](const rdkafka::Record& record) { take(record); });
  if (!read && read.error().code == Code::denied) return Error{Code::io, lacking_right()};
  TRY(read);
  TRY(update_store());
  return std::exchange(has_news_, false);
}

void Inbox::note_in_log(const std::string& id) {
  in_log_.insert(id);
  if (!answered_.contains(id)) unanswered_.insert(id);
}

void Inbox::note_reply(const std::string& id) {
  answered_.insert(id);
  unanswered_.erase(id);
}

void Inbox::take(const rdkafka::Record& record) {
  const std::string key(record.key.value_or(""));
  if (key == std::string(description_prefix) + lake_) {
    description_ = record.value.value_or("");
  } else if (is_reply_key(key)) {
    if (const std::string id = key.substr(0, key.find('/')); key == reply_key(id, lake_)) note_reply(id);
  } else if (!record.value) {
    requests_.erase(key);
    in_log_.erase(key);
    unanswered_.erase(key);
    changed_.insert(key);
  } else if (auto request = decode_request(key, *record.value, WallMillis{record.at_ms})) {
    requests_.try_emplace(key, std::move(*request));
    note_in_log(key);
    changed_.insert(key);
  } else {
    LOG(warning, "{}: offset {} of {} is no request that this release knows; ignoring it", lake_, record.offset,
        erasures_topic);
  }
}

// A tombstone in the log withdraws a request.
Status Inbox::update_store() {
  has_news_ |= !changed_.empty();
  for (auto id = changed_.begin(); id != changed_.end(); id = changed_.erase(id)) {
    const auto request = requests_.find(*id);
    if (request != requests_.end() && !in_store_.contains(*id)) {
      TRY(store_request(store_, request->second, limits_));
      in_store_.insert(*id);
    } else if (request == requests_.end() && in_store_.contains(*id)) {
      TRY(store_.remove(request_key(*id), limits_));
      in_store_.erase(*id);
    }
  }
  return Ok{};
}

Status Inbox::send(const std::string& key, const std::string& value) {
  if (!writer_) {
    auto writer = TAKE(rdkafka::KafkaWriter::open(kafka_));
    writer_ = std::move(writer);
  }
  writer_->look_up(erasures_topic);
  Status sent = writer_->send(erasures_topic, key, value, {}, nullptr);
  if (sent) sent = writer_->flush();
  if (sent) {
    denial_.clear();
    return sent;
  }
  writer_.reset();
  if (!rdkafka::is_topic_denial(sent.error().what)) return sent;
  denial_ = lacking_right();
  return Error{Code::io, denial_};
}

Status Inbox::reply(const std::string& id, Reply reply) {
  auto copies = TAKE(load_copies(store_, limits_));
  reply.copies = tables_set_aside(store_.url(), requests_[id].topic);
  std::ranges::move(copies, std::back_inserter(reply.copies));
  TRY(send(reply_key(id, lake_), encode(reply)));
  note_reply(id);
  LOG(info, "{}: request {} erased {} rows of {}", lake_, id, reply.rows, requests_[id].topic);
  return Ok{};
}

// The description goes last, so that whoever has read it has also read the requests. It is written at least once,
// since only that shows whether this login could reply.
Status Inbox::fill_log(const Description& description) {
  if (!topic_.has_topic()) return Ok{};
  for (const auto& [id, request] : requests_) {
    if (in_log_.size() == requests_.size()) break;
    if (in_log_.contains(id)) continue;
    Request again = request;
    again.repeated = true;
    TRY(send(id, encode(again)));
    note_in_log(id);
  }
  const std::string json = encode(description);
  if (json != description_ || !writer_) TRY(send(std::string(description_prefix) + lake_, json));
  description_ = json;
  return Ok{};
}

}  // namespace edgelog::lake
