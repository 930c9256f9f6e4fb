#include "erase/log/sweeper.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/text/numbers.h"
#include "erase/log/devices.h"
#include "erase/request/versions.h"
#include "lake/reader/lost_places.h"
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

// Readers know an undone import by its producer, unless its events were copied to another topic or cluster.
bool needs_sweep(const lake::Request& request) { return request.version != lake::undo_version || request.repeated; }

// For ids that are asked in order, which spares a search for each. It moves `next` on.
bool reaches_id(auto& next, auto end, const std::string& id) {
  while (next != end && *next < id) ++next;
  return next != end && *next == id;
}

}  // namespace

Status Sweeper::read_requests() {
  return requests_topic_.read_on([this](const EventView& record) {
    const std::string key(record.key());
    periods_.note(record);
    if (lake::is_reply_key(key)) return true;
    ++edition_;
    if (requests_.erase(key) > 0 && record.value().empty()) searches_.clear();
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
    Progress progress{told.text("basis"), {}, told.is_true("table"), std::string(record.value())};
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

Status Sweeper::sweep_log(const std::string& topic, Search& search, Progress& progress) {
  auto ranges = TAKE(whole_log(cluster_, topic));
  progress.next.resize(ranges.size());
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    ranges[i].from = std::max(ranges[i].from, progress.next[i]);
    if (progress.next[i] <= ranges[i].to) continue;
    // A log that ends earlier was restored, so its offsets are other ones.
    progress.next.clear();
    search.is_outdated = true;
    return Ok{};
  }
  const Instant until = io::boottime_now() + sweep_time_max;
  TRY(search.finder->search_log(cluster_, ranges, [until] { return io::boottime_now() < until; }));
  const Found found = search.finder->take_found();
  TRY(list(topic, found.shown));
  TRY(hide_letters(cluster_, found.letters));
  for (std::size_t i = 0; i < ranges.size(); ++i) progress.next[i] = ranges[i].from;
  return Ok{};
}

// The late rows that come from now on pass the log.
Status Sweeper::sweep_lake(const std::string& topic, Finder& finder, Progress& progress) {
  if (progress.has_searched_lake || io::boottime_now() < lakes_due_[topic]) return Ok{};
  lakes_due_[topic] = io::boottime_now() + lake_retry_period;
  const Status searched = finder.search_late_rows(cluster_);
  const Found found = finder.take_found();
  TRY(searched);
  TRY(list(topic, found.shown));
  TRY(list(lost_places_topic(topic), found.shown_lost));
  progress.has_searched_lake = true;
  return Ok{};
}

Status Sweeper::take_requests(const Topic& topic, Search& search) {
  std::uint64_t hash = fnv1a(as_text(topic.id));
  std::vector<lake::Request> fresh;
  auto known = search.ids.begin();
  for (const auto& [id, request] : requests_) {
    if (!needs_sweep(request) || !may_name_records_of(topic.name, request)) continue;
    hash = fnv1a(id, hash);
    if (!reaches_id(known, search.ids.end(), id)) fresh.push_back(request);
  }
  if (!fresh.empty()) {
    const auto erasures = TAKE(with_reach_in_log(cluster_, topic.name, fresh));
    if (!search.finder) search.finder.emplace(cluster_.options(), topic.name, std::vector<lake::Erasure>());
    for (const lake::Erasure& erasure : erasures) {
      search.finder->add(erasure);
      search.ids.insert(erasure.request.id);
      search.has_late_rows |= erasure.request.topic == topic.name && erasure.request.version < lake::undo_version;
    }
    if (const std::string basis = fmt::format("{:016x}", hash); basis != progress_[topic.name].basis) {
      progress_[topic.name] = {basis};
      devices_due_ = io::boottime_now() + devices_delay;
    }
  }
  search.edition = edition_;
  return Ok{};
}

Status Sweeper::sweep(const Topic& topic) {
  if (const Search& known = searches_[topic.name]; known.is_outdated || known.topic_id != topic.id)
    searches_.erase(topic.name);
  Search& search = searches_[topic.name];
  search.topic_id = topic.id;
  if (search.edition != edition_) TRY(take_requests(topic, search));
  if (!search.finder) return Ok{};
  TRY(sweep_log(topic.name, search, progress_[topic.name]));
  return search.has_late_rows ? sweep_lake(topic.name, *search.finder, progress_[topic.name]) : Ok{};
}

Status Sweeper::forget_due_devices() {
  if (io::boottime_now() < devices_due_) return Ok{};
  std::vector<lake::Request> requests;
  for (const auto& [id, request] : requests_)
    if (names_only_keys(request)) requests.push_back(request);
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
  Status outcome = periods_.release(cluster_, requests_);
  for (const Topic& topic : std::vector(cluster_.topics())) {
    if (topic.name.starts_with(tables_topic_prefix)) continue;  // No site writes there, and a watcher may not read it.
    if (!may_have_erased_events(topic.name)) continue;
    if (const Status swept = sweep(topic); !swept) outcome = swept;
  }
  if (!outcome) topics_.forget();
  TRY(forget_due_devices());
  TRY(save_progress());
  return outcome;
}

}  // namespace edgelog::ops::erasing
