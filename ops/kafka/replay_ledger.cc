#include "ops/kafka/replay_ledger.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/replayed.h"
#include "common/uplink/imported.h"
#include "ops/kafka/undone.h"
#include "ops/model/announcements.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

bool is_of_mapping(const ReplayReader& reader) { return reader.kind == ReplayReader::Kind::mapping; }

}  // namespace

ReplayReader as_in_letters(ReplayReader reader) {
  if (reader.kind == ReplayReader::Kind::query) reader.name = reader.name.substr(0, reader.name.find('.'));
  if (is_of_mapping(reader)) reader.name.clear();
  return reader;
}

LetterSubject subject_of_letter(std::string_view letters_topic, const EventView& letter, json::Reader& json) {
  using Kind = ReplayReader::Kind;
  if (letters_topic != uplink::dead_letter_topic) {
    const auto header = [&](const std::string& name) {
      return letter.header("__connect.errors." + name).substr(0, 256);
    };
    return {{Kind::sink, std::string(header("connector.name"))},
            std::string(header("topic")),
            text::number_in<std::int64_t>(header("partition"), -1),
            text::number_in<std::int64_t>(header("offset"), -1)};
  }
  const Object told = Object::parse(json, letter.value());
  if (!told.has("query"))
    return {{Kind::mapping, ""}, std::string(letters_topic), letter.partition.value(), letter.offset};
  return {{Kind::query, told.text("query")}, told.text("topic"), told.count("partition"), told.count("offset")};
}

std::string replay_import_id(const std::string& site, std::int64_t request_id, const std::string& topic) {
  const std::uint64_t hash = uplink::sha256_prefix(fmt::format("replay {} {} {}", request_id, topic, site));
  return fmt::format("{}{:015x}", text::replay_import_mark, hash >> 4);
}

void ReplayLedger::note_undone_import(const EventView& record) {
  const auto producer = text::to_number<std::int64_t>(record.key());
  if (!producer) return;
  undone_producers_.insert(*producer);
  undone_topics_.insert(Object::parse(json_, record.value()).text("topic"));
  has_changed_ = has_changed_ || !last_listings_.empty();
}

// The answers come first, so that each has its request unless a restore has taken that.
Status ReplayLedger::read_topics() {
  if (!undone_follower_) {
    undone_follower_.emplace(cluster_, undone_topic);
    workers_follower_.emplace(cluster_, workers_topic);
  }
  TRY(workers_follower_->read_on([this](const EventView& record) {
    answers_.take(record);
    return true;
  }));
  return undone_follower_->read_on([this](const EventView& record) {
    requests_.take(record);
    note_undone_import(record);
    return true;
  });
}

void ReplayLedger::index_requests() {
  for (const auto& [reader, requests] : requests_.all()) {
    const ReplayReader subject = as_in_letters(reader);
    for (std::size_t& next = indexed_[reader]; next < requests.size(); ++next)
      for (const ReplayPlace& place : requests[next].places)
        last_listings_[{subject, requests[next].topic, place.partition, place.offset}] = {reader, requests[next].id,
                                                                                          place};
    const std::int64_t mark = mark_of(reader);
    if (std::exchange(marks_[reader], mark) != mark) has_changed_ = true;
  }
}

Result<bool> ReplayLedger::read_on() {
  Status read = read_topics();
  if (!read && read.error().code == Code::corrupt) {
    has_changed_ = has_changed_ || !last_listings_.empty();
    undone_follower_.reset();
    requests_.clear();
    answers_.clear();
    undone_producers_.clear();
    indexed_.clear();
    last_listings_.clear();
    read = read_topics();
  }
  if (!read) return Error{read.error().code, "cannot tell which dead letters were replayed: " + read.error().what};
  index_requests();
  return std::exchange(has_changed_, false);
}

std::int64_t ReplayLedger::mark_of(const ReplayReader& reader) const {
  const auto& answers = answers_.of(reader);
  const auto last =
      std::find_if(answers.rbegin(), answers.rend(), [](const auto& entry) { return entry.second.is_confirmed; });
  return last == answers.rend() ? 0 : last->first;
}

bool ReplayLedger::is_undone(const Listing& listing) const {
  return std::ranges::any_of(undone_topics_, [&](const std::string& topic) {
    const auto bits = uplink::sha256_prefix(replay_import_id(listing.reader.name, listing.id, topic));
    return undone_producers_.contains(
        uplink::import_producer_id(listing.reader.name, static_cast<std::uint32_t>(bits)).value());
  });
}

ReplayStanding ReplayLedger::standing_in(const Listing& listing) const {
  using State = ReplayStanding::State;
  if (listing.id > mark_of(listing.reader)) return {State::pending};
  if (is_of_mapping(listing.reader) && is_undone(listing)) return {State::open};
  const auto& answers = answers_.of(listing.reader);
  const auto answer = answers.find(listing.id);
  // A mapping's letter can always be tried again, since its events name it.
  if (answer == answers.end() || !answer->second.outcome)
    return {is_of_mapping(listing.reader) ? State::open : State::in_doubt};
  const auto failure = answer->second.outcome->failures.find(listing.place);
  if (failure == answer->second.outcome->failures.end()) return {State::replayed};
  return {failure->second == ReplayFailure::ignored ? State::replayed : State::failed, failure->second};
}

// A sink's database is not restored with the log, and its mark tells of a request that the list lacks.
bool ReplayLedger::may_have_lost_request(const ReplayReader& reader, std::int64_t letter_ms) const {
  const auto& answers = answers_.of(reader);
  return std::any_of(answers.upper_bound(letter_ms), answers.end(), [&](const auto& entry) {
    return entry.second.is_confirmed &&
           !std::ranges::binary_search(requests_.of(reader), entry.first, {}, &ReplayRequest::id);
  });
}

// A letter that was written after the reader's answer is about another rejection, or another record at that offset.
ReplayStanding ReplayLedger::standing_of(const LetterSubject& subject, std::int64_t letter_ms) const {
  using State = ReplayStanding::State;
  if (const auto found = last_listings_.find(subject); found != last_listings_.end()) {
    const Listing& listing = found->second;
    const ReplayStanding standing = standing_in(listing);
    if (is_of_mapping(subject.reader)) return listing.place.time_ms == letter_ms ? standing : ReplayStanding{};
    const auto answer = answers_.of(listing.reader).find(listing.id);
    const std::int64_t answered_ms = answer == answers_.of(listing.reader).end() ? 0 : answer->second.at_ms;
    if (standing.state != State::replayed || letter_ms <= std::max(listing.id, answered_ms)) return standing;
  }
  return {may_have_lost_request(subject.reader, letter_ms) ? State::in_doubt : State::open};
}

bool ReplayLedger::is_replayed(std::string_view letters_topic, const EventView& letter) {
  if (last_listings_.empty()) return false;
  return standing_of(subject_of_letter(letters_topic, letter, json_), letter.time_ms).state ==
         ReplayStanding::State::replayed;
}

}  // namespace edgelog::ops
