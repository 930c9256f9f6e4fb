#include "ops/erase/sweeper.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/text/numbers.h"
#include "lake/reader/lost_places.h"
#include "lake/requests/versions.h"
#include "ops/erase/devices.h"
#include "ops/kafka/recomputations.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/format.h"
#include "ops/model/object.h"
#include "ops/model/watched.h"

namespace edgelog::ops::erasing {
namespace {

constexpr std::string_view swept_prefix = "swept/";
// The list of devices gets a late event's device within this time, and only then can that be forgotten again.
constexpr Duration devices_delay = seconds(10);
constexpr Duration sweep_time_max = seconds(3), progress_period = seconds(30), lake_retry_period = seconds(60);

std::string basis_of(const Topic& topic, const std::vector<lake::Request>& requests) {
  std::uint64_t hash = fnv1a(as_text(topic.id));
  for (const lake::Request& request : requests) hash = fnv1a(request.id, hash);
  return fmt::format("{:016x}", hash);
}

// Readers know an undone import by its producer, unless its events were copied to another topic or cluster.
std::vector<lake::Request> requests_to_sweep(const std::map<std::string, lake::Request>& stored) {
  std::vector<lake::Request> requests;
  for (const auto& [id, request] : stored)
    if (request.version != lake::undo_version || request.repeated) requests.push_back(request);
  return requests;
}

}  // namespace

Status Sweeper::read_requests() {
  return requests_topic_.read_on([this](const EventView& record) {
    const std::string key(record.key());
    periods_.note(record);
    requests_.erase(key);
    if (auto request = lake::decode_request(key, record.value(), WallMillis{record.time_ms}))
      requests_.emplace(key, std::move(*request));
    return true;
  });
}

Status Sweeper::load_progress() {
  constexpr std::size_t partitions_max = 100'000;
  json::Reader reader;
  TRY(Follower(cluster_, watch_topic).read_on([&](const EventView& record) {
    if (!record.key().starts_with(swept_prefix)) return true;
    const Object told = Object::parse(reader, record.value());
    Progress progress{told.text("basis"), {}, told.is_true("table"), {}, std::string(record.value())};
    for (const json::Value& next : told.array("next", partitions_max))
      progress.next.push_back(text::number_in<std::int64_t>(next.raw));
    progress_.insert_or_assign(std::string(record.key().substr(swept_prefix.size())), std::move(progress));
    return true;
  }));
  is_loaded_ = true;
  return Ok{};
}

Status Sweeper::list(const std::string& topic, const ErasedPlaces& places) {
  if (places.empty()) return Ok{};
  if (const Status listed = list_erased_places(cluster_, topic, places); !listed)
    return Error{listed.error().code,
                 listed.error().what + "; if a right is missing, repeat `edgelog user add` with --role watch"};
  LOG(info, "{}: hid {} that an erasure covers", topic, plural(std::ssize(places), "event"));
  devices_due_ = io::boottime_now() + devices_delay;
  return Ok{};
}

Status Sweeper::sweep_log(const std::string& topic, const std::vector<lake::Erasure>& erasures, Progress& progress) {
  auto ranges = TAKE(whole_log(cluster_, topic));
  progress.next.resize(ranges.size());
  for (std::size_t i = 0; i < ranges.size(); ++i)  // A log that ends earlier was restored, and is searched again.
    if (Range& range = ranges[i]; progress.next[i] <= range.to) range.from = std::max(range.from, progress.next[i]);
  Finder finder(cluster_.options(), topic, erasures);
  const Instant until = io::boottime_now() + sweep_time_max;
  TRY(finder.search_log(cluster_, ranges, [until] { return io::boottime_now() < until; }));
  TRY(list(topic, finder.found().shown));
  TRY(hide_letters(cluster_, finder.found().letters));
  for (std::size_t i = 0; i < ranges.size(); ++i) progress.next[i] = ranges[i].from;
  return Ok{};
}

// Only a request of an earlier version leaves late rows in the lake. Those that come from now on pass the log.
Status Sweeper::sweep_lake(const std::string& topic, const std::vector<lake::Erasure>& erasures, Progress& progress) {
  const auto keeps_late_rows = [&](const lake::Erasure& erasure) {
    return erasure.request.topic == topic && erasure.request.version < lake::undo_version;
  };
  if (progress.has_searched_lake || io::boottime_now() < lakes_due_[topic]) return Ok{};
  if (std::ranges::none_of(erasures, keeps_late_rows)) return Ok{};
  lakes_due_[topic] = io::boottime_now() + lake_retry_period;
  Finder finder(cluster_.options(), topic, erasures);
  TRY(finder.search_late_rows(cluster_));
  TRY(list(topic, finder.found().shown));
  TRY(list(lost_places_topic(topic), finder.found().shown_lost));
  progress.has_searched_lake = true;
  return Ok{};
}

Status Sweeper::sweep(const Topic& topic, const std::vector<lake::Request>& requests) {
  Progress& progress = progress_[topic.name];
  if (const std::string basis = basis_of(topic, requests); basis != progress.basis) {
    progress = {basis};
    devices_due_ = io::boottime_now() + devices_delay;
  }
  if (!progress.erasures) {
    auto erasures = TAKE(with_reach_in_log(cluster_, topic.name, requests));
    progress.erasures = std::move(erasures);
  }
  TRY(sweep_log(topic.name, *progress.erasures, progress));
  return sweep_lake(topic.name, *progress.erasures, progress);
}

Status Sweeper::forget_due_devices(const std::vector<lake::Request>& requests) {
  if (io::boottime_now() < devices_due_) return Ok{};
  const auto devices = TAKE(find_erased_devices(cluster_, requests));
  TRY(forget_devices(cluster_, devices));
  devices_due_ = never;
  return Ok{};
}

Status Sweeper::save_progress() {
  if (io::boottime_now() < saving_due_ || !cluster_.topic(watch_topic)) return Ok{};
  saving_due_ = io::boottime_now() + progress_period;
  TableWriter writer(cluster_, watch_topic);
  for (auto& [topic, progress] : progress_) {
    const std::string value = fmt::format(R"({{"v":1,"basis":"{}","next":[{}],"table":{}}})", progress.basis,
                                          fmt::join(progress.next, ","), progress.has_searched_lake);
    if (std::exchange(progress.saved, value) != value) writer.put(std::string(swept_prefix) + topic, value);
  }
  return writer.flush();
}

Status Sweeper::step() {
  TRY(cluster_.retrying([this] { return topics_.refresh(); }));
  TRY(read_requests());
  if (requests_.empty()) return Ok{};
  if (!is_loaded_) TRY(load_progress());
  const std::vector<lake::Request> all = requests_to_sweep(requests_);
  Status outcome = periods_.release(cluster_, requests_);
  for (const Topic& topic : std::vector(cluster_.topics())) {
    if (topic.name.starts_with(tables_topic_prefix)) continue;  // No site writes there, and a watcher may not read it.
    const auto requests = may_have_erased_events(topic.name) ? requests_for(topic.name, all) : decltype(all)();
    if (const Status swept = requests.empty() ? Status(Ok{}) : sweep(topic, requests); !swept) outcome = swept;
  }
  if (!outcome) topics_.forget();
  TRY(forget_due_devices(all));
  TRY(save_progress());
  return outcome;
}

}  // namespace edgelog::ops::erasing
