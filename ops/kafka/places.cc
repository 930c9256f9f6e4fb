#include "ops/kafka/places.h"

#include <fmt/core.h>

#include <mutex>

#include "common/base/hash.h"
#include "common/json/builder.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/recomputations.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/undone.h"
#include "ops/kafka/undone_entries.h"
#include "ops/model/losses.h"

namespace edgelog::ops {
namespace {

using PlacesByTopic = std::map<std::string, ErasedPlaces, std::less<>>;

// Two logins that differ in any of this may be shown different lists, or none.
std::string identity_of_login(const ClusterOptions& login) {
  std::string identity = std::to_string(login.timeout.value());
  for (const Address& address : login.bootstrap) identity += ' ' + address_text(address);
  if (const auto& user = login.security.login) identity += fmt::format("\n{}\n{}", user->user, user->password);
  return identity;
}

}  // namespace

bool may_have_erased_events(std::string_view topic) {
  if (topic.starts_with(tables_topic_prefix)) return true;
  return is_dead_letter_topic(topic) || !(topic.starts_with("edgelog.") || topic.starts_with("__"));
}

// A record's key is the hash of its value, so two writers that find the same places write one record.
std::map<std::string, std::string> records_of_places(const std::string& topic, const ErasedPlaces& places) {
  std::map<std::string, std::string> records;
  std::vector<std::string> numbers;
  for (const ErasedPlace& place : places) {
    for (const std::int64_t number : {place.partition, place.offset, place.time_ms})
      numbers.push_back(std::to_string(number));
    if (numbers.size() < record_places_max * numbers_per_place && place != *places.rbegin()) continue;
    const std::string value = json::Builder().integer("v", 1).text("topic", topic).array("places", numbers).json();
    records[fmt::format("{}{:016x}", erased_places_prefix, fnv1a(value))] = value;
    numbers.clear();
  }
  return records;
}

Status list_erased_places(Cluster& cluster, const std::string& topic, const ErasedPlaces& places) {
  if (places.empty()) return Ok{};
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  for (const auto& [key, value] : records_of_places(topic, places)) writer.put(key, value);
  return writer.flush();
}

struct PlaceList::State {
  explicit State(ClusterOptions its_login) : login(std::move(its_login)) {}

  bool take(const EventView& record) {
    const UndoneEntry entry = parse_undone_entry(record.key(), record.value());
    if (entry.places.empty()) return true;
    const std::lock_guard lock(places_mutex);
    (read_anew ? *read_anew : places)[entry.topic].insert(entry.places.begin(), entry.places.end());
    return true;
  }

  // It lists all topics, since asking for this one by name would be a refusal in the audit trail while it is absent.
  Status try_to_read_on() {
    TRY(cluster->refresh());
    const Reader::Visit visit = [this](const EventView& record) { return take(record); };
    Status read = follower->read_on(visit);
    if (read || read.error().code != Code::corrupt) return read;
    read_anew.emplace();
    return follower->read_on(visit);
  }

  // What a restore has taken from the list must go from here too, or `edgelog watch` would not list it again.
  Status read_on() {
    if (!cluster) {
      follower.emplace(cluster.emplace(login), undone_topic);
      read_anew.emplace();
    }
    TRY(cluster->retrying([this] { return try_to_read_on(); }));
    const std::lock_guard lock(places_mutex);
    if (read_anew) places = std::move(*read_anew);
    read_anew.reset();
    return Ok{};
  }

  // The readers that have waited for a failing attempt share its outcome.
  Status keep_current() {
    const std::lock_guard lock(reading_mutex);
    const Instant began = io::boottime_now();
    if (began < current_until) return outcome;
    outcome = read_on();
    current_until = outcome ? began + age_max : io::boottime_now() + milliseconds(100);
    if (outcome) return outcome;
    follower.reset();
    cluster.reset();
    return outcome = Error{outcome.error().code, "cannot tell which events were erased: " + outcome.error().what};
  }

  const ClusterOptions login;
  std::mutex reading_mutex;  // allow: mutex, because the requests of a console share the list
  std::optional<Cluster> cluster;
  std::optional<Follower> follower;
  std::optional<PlacesByTopic> read_anew;  // It replaces `places` once the list is read to its end.
  Instant current_until{};
  Status outcome = Ok{};

  std::mutex places_mutex;  // allow: mutex, because one reader adds places while the others look them up
  PlacesByTopic places;
};

PlaceList::PlaceList(ClusterOptions login) {
  login.shows = {};
  login.warn = {};
  login.bulk = false;
  state_ = std::make_unique<State>(std::move(login));
}

PlaceList::~PlaceList() = default;

std::shared_ptr<PlaceList> PlaceList::of(const ClusterOptions& login) {
  constexpr std::size_t logins_max = 16;
  struct Known {
    std::mutex mutex;  // allow: mutex, because any thread may begin to read
    std::map<std::string, std::shared_ptr<PlaceList>> by_login;
  };
  static Known& known = *new Known;  // Other threads may still read when the process exits.
  const std::string identity = identity_of_login(login);
  const std::lock_guard lock(known.mutex);
  if (known.by_login.size() >= logins_max && !known.by_login.contains(identity)) known.by_login.clear();
  std::shared_ptr<PlaceList>& list = known.by_login[identity];
  if (!list) list = std::make_shared<PlaceList>(login);
  return list;
}

Result<bool> PlaceList::has_within(std::string_view topic, Bounds partitions, Bounds offsets) {
  TRY(state_->keep_current());
  const std::lock_guard lock(state_->places_mutex);
  const auto found = state_->places.find(topic);
  if (found == state_->places.end()) return false;
  const ErasedPlaces& places = found->second;
  auto next = places.lower_bound({partitions.first, offsets.first, INT64_MIN});
  while (next != places.end() && next->partition <= partitions.second) {
    if (next->offset >= offsets.first && next->offset <= offsets.second) return true;
    if (next->offset < offsets.first)
      next = places.lower_bound({next->partition, offsets.first, INT64_MIN});
    else
      next = places.upper_bound({next->partition, INT64_MAX, INT64_MAX});
  }
  return false;
}

bool PlaceList::has(std::string_view topic, const ErasedPlace& place) const {
  const std::lock_guard lock(state_->places_mutex);
  const auto found = state_->places.find(topic);
  return found != state_->places.end() && found->second.contains(place);
}

}  // namespace edgelog::ops
