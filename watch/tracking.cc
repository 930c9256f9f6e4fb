// The thread that follows the events and keeps edgelog.devices.
#include <fmt/core.h>

#include <set>

#include "common/base/log.h"
#include "ops/devices/rows.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/replacements.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/undone.h"
#include "ops/model/format.h"
#include "ops/model/object.h"
#include "watch/board.h"
#include "watch/event_feed.h"
#include "watch/new_limits.h"

namespace edgelog::ops::watch {
namespace {

constexpr std::int64_t states_per_s = 50'000, figures_per_s = 500;
constexpr Duration evaluation_period = seconds(2), sweep_period = seconds(3), saving_period = seconds(30);
constexpr Duration unwatched_after = seconds(60);  // a longer pause between two readings does not count as quiet time
constexpr const char* since_key = "since";

// One term of this instance, or the part of it between two errors.
class Tracking {
 public:
  Tracking(const WatchConfig& config, Cluster& cluster, Board& board)
      : config_(config), cluster_(cluster), board_(board) {}

  Status run(std::int64_t term) {
    TRY(load());
    while (!board_.stopping && board_.term() == term) {
      const Instant began = io::boottime_now();
      TRY(feed_.refresh());
      TRY(read_tombstones());
      publish_replacements();
      read_events();
      TRY(write_changes());
      board_.devices.set(std::ssize(registry_));
      board_.rest(cluster_, (began + seconds(1)) - io::boottime_now());
    }
    return Ok{};
  }

 private:
  Status load() {
    std::int64_t since_ms = unknown;
    TRY(Follower(cluster_, watch_topic).read_on([&](const EventView& record) {
      if (record.key() == since_key) since_ms = Object::parse(json_, record.value()).count("since_ms");
      read_site_row(registry_, json_, record);
      feed_.load(record);
      return !board_.stopping;
    }));
    if (since_ms < 0)
      sites_.put(since_key, fmt::format(R"({{"v":1,"since_ms":{}}})", since_ms = io::wall_now().value()));
    tracker_.emplace(registry_, since_ms);
    TRY(own_rows_.read_on([this](const EventView& record) {
      read_device_row(registry_, json_, record);
      tracker_->learn_duties(record);
      has_new_replacements_ |= marks_.read(json_, record);
      return !board_.stopping;
    }));
    swept_from_ = feed_.places();
    LOG(info, "watching {}", plural(std::ssize(registry_), "known device"));
    return sites_.flush();
  }

  // `edgelog device forget` writes them. A row of ours may have overtaken one, and must be removed again.
  Status read_tombstones() {
    std::set<std::string, std::less<>> forgotten;
    TRY(own_rows_.read_on([&](const EventView& record) {
      tracker_->learn_duties(record);
      has_new_replacements_ |= marks_.read(json_, record);
      if (record.key().starts_with(rule_prefix)) new_limits_.note(json_, record);
      if (registry_.names().read(json_, record)) return true;
      if (read_interval_row(registry_, json_, record) || record.key().starts_with('/')) return true;
      if (!record.record.value) {
        registry_.erase(record.key());
        forgotten.emplace(record.key());
      } else if (forgotten.contains(record.key())) {
        devices_.put(std::string(record.key()), std::nullopt);
      }
      return true;
    }));
    return devices_.flush();
  }

  // Call it when all events have been read, so that no newer one precedes the rule.
  void offer_latest_events() {
    if (board_.untried.load().empty())
      if (EventPlaces places = new_limits_.next_places(registry_); !places.empty())
        board_.untried.store(std::move(places));
  }

  // A failure must not stop the watching of devices. If the topic was deleted, it gets all of them again.
  void publish_replacements() {
    const auto topic = cluster_.topic(undone_topic);
    const Uuid id = topic ? topic->id : Uuid{};
    has_new_replacements_ |= std::exchange(undone_id_, id) != id;
    if (!has_new_replacements_ || io::boottime_now() < publishing_due_) return;
    const Status published = ReplacementList::publish(cluster_, marks_);
    has_new_replacements_ = !published;
    if (published) return;
    publishing_due_ = io::boottime_now() + saving_period;
    LOG(warning,
        "cannot tell queries of replaced meters: {}; if a right is missing, repeat `edgelog user add` with "
        "--role watch; retrying",
        published.error().what);
  }

  Reader::Visit visitor(const EventFeed::Lane& lane) {
    return [this, source = registry_.source_number({*lane.topic, lane.range.partition})](const EventView& event) {
      if (!presences_ || !attribution_of(*presences_, event).stranger) tracker_->add(event, source);
      board_.events.add();
      return true;
    };
  }

  // A destination hears only of its own sites, and of none that is muted.
  void publish_digests() {
    const Board::Surveyed surveyed = board_.surveyed.load();
    if (!surveyed.snapshot) return;
    Digests digests;
    for (const Destination& destination : config_.destinations) {
      const Audience& audience = destination.audience;
      const auto wanted = [&](const std::string& site) {
        const auto mutes = std::ranges::equal_range(surveyed.snapshot->mutes, site, {}, &Mute::site);
        return audience.covers(site, labels_of(*surveyed.sites, site)) && std::ranges::none_of(mutes, &Mute::of_site);
      };
      if (destination.format == Format::alertmanager) continue;
      digests[audience.id] =
          audience.hears_all() ? digest_of(registry_, wanted, io::wall_now().value(), *surveyed.sites) : Digest{};
    }
    board_.digests.store(digests);
  }

  void read_events() {
    const Board::Sites sites = board_.sites.load();
    const bool sites_known = sites.presences && io::boottime_now() - sites.at < unwatched_after;
    if (!sites_known && current_at_ == never) return;  // they tell where a site's name ends in a key
    presences_ = sites.presences;
    if (sites_known) tracker_->learn_sites(*sites.presences);
    feed_.find_ends();
    const auto current = feed_.read([this](const EventFeed::Lane& lane) { return visitor(lane); });
    const Instant now = io::boottime_now();
    if (current_at_ == never) current_at_ = now;
    if (current && *current) {
      if (sites_known && now - current_at_ < unwatched_after) {
        tracker_->pass(to_millis(now - current_at_), *sites.presences, io::wall_now().value());
        knows_all_ = true;
      }
      current_at_ = now;
      offer_latest_events();
      board_.readiness.clear("devices");
    } else if (now - current_at_ > unwatched_after) {
      board_.readiness.set("devices", current ? "it is still reading older events" : current.error().what);
    }
  }

  Status write_changes() {
    const Instant now = io::boottime_now();
    const std::int64_t elapsed_ms = std::min<std::int64_t>(to_millis(now - std::exchange(written_at_, now)), 4000);
    if (now >= evaluation_due_) {
      tracker_->update_states(sites_.putter());
      // A first reading is incomplete, and a digest goes out only once a day.
      if (knows_all_ && now - current_at_ < seconds(1)) publish_digests();
      evaluation_due_ = now + evaluation_period;
    }
    tracker_->write_states(states_per_s * elapsed_ms / 1000, devices_.putter());
    const bool swept = now >= sweep_due_ && tracker_->sweep(figures_per_s * elapsed_ms / 1000, devices_.putter());
    TRY(devices_.flush());
    if (swept) {
      if (now >= saving_due_) {
        feed_.save(swept_from_, sites_.putter());
        saving_due_ = now + saving_period;
      }
      swept_from_ = feed_.places();
      sweep_due_ = now + sweep_period;
    }
    return sites_.flush();
  }

  const WatchConfig& config_;
  Cluster& cluster_;
  Board& board_;
  Registry registry_;
  std::optional<Tracker> tracker_;
  std::shared_ptr<const Presences> presences_;
  // Agents use no transactions. A topic that the login may not read is a fault only if known devices would fall silent.
  EventFeed feed_{cluster_,
                  {Reader::Isolation::uncommitted, seconds(3),
                   [this](const std::string& topic, const Error&) { return registry_.has_devices_in(topic); }}};
  EventFeed::Places swept_from_;  // the rows in the log cover these events once the present sweep has ended
  Follower own_rows_{cluster_, devices_topic};
  TableWriter devices_{cluster_, devices_topic}, sites_{cluster_, watch_topic};
  json::Reader json_;
  NewLimits new_limits_;
  MeterMarks marks_;
  bool has_new_replacements_ = false;
  Uuid undone_id_{};
  Instant publishing_due_{};
  Instant current_at_ = never;  // when it last had read everything
  bool knows_all_ = false;      // the tracker has had all events once, and was told which sites are present
  Instant written_at_{}, evaluation_due_{}, sweep_due_{}, saving_due_{};
};

Status track_for_a_term(const WatchConfig& config, Cluster& cluster, Board& board, std::int64_t term) {
  TRY(cluster.refresh());
  for (const char* topic : {devices_topic, watch_topic}) TRY(ensure_table(cluster, topic));
  return Tracking(config, cluster, board).run(term);
}

}  // namespace

void track_devices(const WatchConfig& config, Board& board) {
  Cluster cluster(config.cluster);
  for (std::string last_problem; !board.stopping;) {
    const std::int64_t term = board.term();
    const Status tracked = term == 0 ? Ok{} : track_for_a_term(config, cluster, board, term);
    const std::string problem = tracked || board.stopping ? "" : "devices: " + tracked.error().what;
    if (!problem.empty() && problem != last_problem) LOG(warning, "{}; retrying", problem);
    board.readiness.report("devices", last_problem = problem);
    board.digests.store({});
    board.devices.set(0);
    board.rest(cluster, tracked ? milliseconds(100) : seconds(2));
  }
}

}  // namespace edgelog::ops::watch
