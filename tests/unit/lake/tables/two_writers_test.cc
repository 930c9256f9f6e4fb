// Two writers of one table, with pauses between any two requests, crashes, lost answers and requests that arrive late.
// Each writer is a thread, but only one thread runs at a time and a seed chooses which, so a run can be repeated.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "common/base/prng.h"
#include "common/text/numbers.h"
#include "tests/unit/lake/tables/memory_bucket.h"

namespace edgelog::lake {
namespace {

enum class Flaw : unsigned char { none, ignored_conditions, stale_listing };

constexpr std::int64_t badges = 23;

// std::binary_semaphore yields before it sleeps, so on a busy machine each turn would cost a time slice.
class Turn {
 public:
  void release() {
    const std::lock_guard lock(mutex_);
    is_given_ = true;
    given_.notify_one();
  }
  void acquire() {
    std::unique_lock lock(mutex_);
    given_.wait(lock, [this] { return std::exchange(is_given_, false); });
  }

 private:
  std::mutex mutex_;
  std::condition_variable given_;
  bool is_given_ = false;
};

struct Scene {
  Scene(std::uint64_t seed, Flaw with) : chance(seed), flaw(with) {
    store.ignores_conditions = with == Flaw::ignored_conditions;
  }

  Prng chance;
  Flaw flaw;
  MemoryBucket store;
  WallMillis now = new_year;
  std::int64_t log_end = 0;  // The event at offset n has the badge n % badges.
  std::vector<Erasure> requests;
  std::vector<std::function<void()>> late_requests;
  bool calm = false, over = false;
  std::int64_t merges = 0;
  Turn director;
};

class SimulatedWriter : public bucket::Bucket {
 public:
  template <class T>
  using Answer = bucket::Answer<T>;

  explicit SimulatedWriter(Scene& scene) : scene_(scene), thread_([this] { live(); }) {}
  // Lets it run until its next request.
  void step() {
    turn_.release();
    scene_.director.acquire();
  }
  void end() {
    while (!ended_) step();
  }
  bool idle() const { return idle_; }

  Answer<std::string> put(std::string_view key, std::string_view bytes, const bucket::Condition& condition,
                          const bucket::Limits&) override {
    if (key.ends_with(".metadata.json")) last_version_ = text::number_in<std::int64_t>(key.substr(key.find("/v") + 2));
    return request<std::string>(true, [&store = scene_.store, name = std::string(key), body = std::string(bytes),
                                       condition] { return store.put(name, body, condition, {}); });
  }
  Answer<Ok> remove(std::string_view key, const bucket::Limits&) override {
    return request<Ok>(true, [&store = scene_.store, name = std::string(key)] { return store.remove(name, {}); });
  }
  Answer<bucket::Object> get(std::string_view key, std::optional<bucket::Range> range, const bucket::Limits&) override {
    return request<bucket::Object>(false, [&] { return scene_.store.get(key, range, {}); });
  }
  Answer<bucket::Info> head(std::string_view key, const bucket::Limits&) override {
    return request<bucket::Info>(false, [&] { return scene_.store.head(key, {}); });
  }
  Answer<bucket::Page> list(std::string_view prefix, std::string_view, const bucket::Limits&) override {
    auto page = request<bucket::Page>(false, [&] { return scene_.store.list(prefix, {}, {}); });
    if (const std::int64_t own = std::exchange(last_version_, 0); page && own > 1 && scene_.flaw == Flaw::stale_listing)
      page->objects = {{version_key("t", own - 1)}, {version_key("t", own)}};
    return page;
  }
  const std::string& url() const override { return scene_.store.url(); }

 private:
  void wait_for_turn() {
    scene_.director.release();
    turn_.acquire();
  }

  template <class T>
  Answer<T> request(bool changes, const std::function<Answer<T>()>& send) {
    wait_for_turn();
    const std::uint64_t fate = scene_.calm ? 100 : scene_.chance.below(600);
    crashed_ = crashed_ || fate == 0 || scene_.over;
    if (crashed_ || fate == 1) return bucket::Failure{bucket::Kind::transient, "not sent"};
    if (!changes || fate > 3) return send();
    if (fate == 2) static_cast<void>(send());
    if (fate == 3) scene_.late_requests.emplace_back([send] { static_cast<void>(send()); });
    return bucket::Failure{bucket::Kind::unknown_outcome, "no answer"};
  }

  void live() {
    turn_.acquire();
    while (!scene_.over) {
      crashed_ = idle_ = false;
      const std::string uuid = fmt::format("{:08x}-0000-4000-8000-000000000000", scene_.chance.next() >> 32);
      auto table = TopicTable::open({this, "t"}, {.history = one_minute}, uuid, scene_.now, [] { return true; });
      while (table && !scene_.over && work(**table)) wait_for_turn();
      if (table) static_cast<void>((*table)->table().withdraw());
      // Like a worker that has lost its partition, it mostly leaves the table to the other for a while.
      for (auto pause = scene_.calm ? 0 : scene_.chance.below(300); pause > 0 && !scene_.over; --pause) wait_for_turn();
    }
    ended_ = true;
    scene_.director.release();
  }

  Status work(TopicTable& table) {
    idle_ = false;
    for (std::int64_t n = table.pending().positions[0].next; n < scene_.log_end; ++n)
      add_event(table, new_year + seconds(n % 9 == 0 ? -n : n), "site/door",
                fmt::format(R"({{"badge":{}}})", n % badges));
    const std::size_t obeyed = table.committed().erased.size();
    TRY(table.obey(scene_.requests, scene_.now));
    if (table.committed().erased.size() > obeyed) TRY(table.purge(scene_.now));
    if (table.has_pending()) return table.commit(scene_.now);
    const auto busy = TAKE(table.tidy(scene_.now));
    idle_ = !busy;
    scene_.merges += busy && table.table().metadata().snapshots.back().operation == "replace" ? 1 : 0;
    return Ok{};
  }

  Scene& scene_;
  Turn turn_;
  bool crashed_ = false, ended_ = false, idle_ = false;
  std::int64_t last_version_ = 0;
  std::jthread thread_;
};

bool is_erased(const Scene& scene, const Progress& progress, std::int64_t offset) {
  return std::ranges::any_of(scene.requests, [&](const Erasure& erasure) {
    const Request& request = erasure.request;
    return progress.erased.contains(request.id) && offset < request.ends[0] &&
           std::stoll(request.id) % badges == offset % badges;
  });
}

class Observer {
 public:
  explicit Observer(Scene& scene) : scene_(scene) {}

  // The broken invariant, or nothing.
  std::string check() {
    const std::pair state(scene_.store.bytes_written, scene_.store.objects.size());
    if (std::exchange(state_, state) == state) return {};
    const std::int64_t highest = highest_version();
    if (highest == 0) return {};
    const std::string& json = scene_.store.objects.at(version_key("t", highest)).bytes;
    if (json != json_) {
      if (highest <= metadata_.version) return "L1: the newest version was replaced";
      json_ = json;
      if (std::string broken = check_rows(*decode_metadata(json, highest)); !broken.empty()) return broken;
    }
    for (const std::string& name : needed_)
      if (!scene_.store.objects.contains("t/" + name)) return "L4: " + name + " is gone";
    const auto hint = scene_.store.objects.find("t/metadata/version-hint.text");
    if (hint == scene_.store.objects.end()) return {};
    const std::int64_t hinted = std::stoll(hint->second.bytes);
    if (hinted < std::exchange(hinted_, hinted) || !scene_.store.objects.contains(version_key("t", hinted)))
      return "L2: the hint went back, or names no version";
    return {};
  }

  // After a calm end: every event is there, and no object holds an erased one.
  std::string check_end() {
    if (metadata_.progress.positions[0].next != scene_.log_end ||
        metadata_.progress.erased.size() != scene_.requests.size())
      return "the table has not caught up";
    for (const auto& [key, object] : scene_.store.objects) {
      if (!key.ends_with(".parquet")) continue;
      Rows rows;
      if (!needed_.contains(key.substr(2)) || !append_file(object.bytes, metadata_.columns, rows))
        return key + " is left over";
      for (const std::int64_t offset : rows.cells(fixed::offset).values)
        if (is_erased(scene_, metadata_.progress, offset)) return "L5: " + key + " has an erased row";
    }
    return {};
  }

 private:
  std::int64_t highest_version() {
    const auto versions = list_versions(scene_.store, "t");
    return versions->empty() ? 0 : versions->back();
  }

  std::string check_rows(Metadata metadata) {
    if (metadata.progress.positions[0].next < metadata_.progress.positions[0].next) return "L1: the position went back";
    metadata_ = std::move(metadata);
    const auto offsets = offsets_in(scene_.store, metadata_);
    if (!offsets) return "L4: " + offsets.error().what;
    std::multiset<std::int64_t> expected;
    for (std::int64_t offset = 0; offset < metadata_.progress.positions[0].next; ++offset)
      if (!is_erased(scene_, metadata_.progress, offset)) expected.insert(offset);
    if (*offsets != expected) return "L1: the rows are not the records below the position";
    const Contents contents = *Folder{&scene_.store, "t"}.read_contents(metadata_);
    needed_.clear();
    for (const Snapshot& snapshot : metadata_.snapshots) needed_.insert(snapshot.list);
    for (const auto& [name, last] : contents.retired) needed_.insert(name);
    for (const auto& manifest : contents.manifests) {
      needed_.insert(manifest->name);
      for (const DataFile& file : manifest->files) needed_.insert(file.name);
    }
    return {};
  }

  Scene& scene_;
  std::pair<std::int64_t, std::size_t> state_;
  std::string json_;
  Metadata metadata_;
  std::set<std::string> needed_;
  std::int64_t hinted_ = 0;
};

void let_things_happen(Scene& scene) {
  scene.now = scene.now + seconds(1);
  if (scene.chance.chance(1, 12)) scene.log_end += scene.chance.between(1, 3);
  if (scene.chance.chance(1, 700)) {
    const std::size_t id = scene.requests.size() * badges + scene.chance.below(badges);
    scene.requests.push_back(
        erasure_of(fmt::format("{:04}", id), "badge", std::to_string(id % badges), false, scene.log_end));
  }
  if (!scene.late_requests.empty() && scene.chance.chance(1, 150)) {
    scene.late_requests.back()();
    scene.late_requests.pop_back();
  }
}

struct Outcome {
  std::string broken;
  std::int64_t merges = 0;
};

Outcome simulate(std::uint64_t seed, Flaw flaw) {
  Scene scene(seed, flaw);
  Observer observer(scene);
  SimulatedWriter first(scene), second(scene);
  std::string broken;
  for (std::uint64_t step = 0, share = 50; step < 2000 && broken.empty(); ++step) {
    if (scene.chance.chance(1, 150)) share = scene.chance.below(3) * 50;  // At 0 and 100, one writer is frozen.
    let_things_happen(scene);
    (scene.chance.chance(share, 100) ? first : second).step();
    broken = observer.check();
  }
  scene.calm = true;
  scene.over = true;
  first.end();
  second.end();
  for (const auto& send : scene.late_requests) send();
  scene.over = false;
  SimulatedWriter last(scene);
  for (int step = 0; step < 100'000 && broken.empty() && !last.idle(); ++step) {
    last.step();
    broken = observer.check();
  }
  scene.over = true;
  last.end();
  return {broken.empty() ? observer.check_end() : broken, scene.merges};
}

TEST(TwoWriters, KeepEveryRecordOnce) {
  const char* const wanted = std::getenv("EDGELOG_LAKE_SEEDS");
  const std::uint64_t seeds = wanted != nullptr ? std::stoull(wanted) : 12;
  std::int64_t merges = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const Outcome outcome = simulate(seed, Flaw::none);
    ASSERT_EQ(outcome.broken, "") << "seed " << seed;
    merges += outcome.merges;
  }
  EXPECT_GT(merges, 0);
}

TEST(TwoWriters, NeedConditionalWritesAndTheListing) {
  std::vector flaws{Flaw::ignored_conditions};
  if (std::getenv("EDGELOG_LAKE_SEEDS") != nullptr) flaws.push_back(Flaw::stale_listing);  // It takes many seeds.
  for (const Flaw flaw : flaws) {
    std::uint64_t seed = 1;
    while (seed < 500 && !simulate(seed, flaw).broken.starts_with('L')) ++seed;
    EXPECT_LT(seed, 500U) << "the simulation does not notice flaw " << static_cast<int>(flaw);
  }
}

}  // namespace
}  // namespace edgelog::lake
