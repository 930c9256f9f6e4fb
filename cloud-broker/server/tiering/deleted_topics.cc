#include "cloud-broker/server/tiering/deleted_topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cloud-broker/tier/timeline.h"
#include "common/base/log.h"

namespace edgelog::broker {
namespace {

constexpr std::size_t asides_text_bytes_max = 30'000;  // of a string in the protocol's older versions
constexpr std::array<std::string_view, 4> aside_cause_names{"deleted", "tiering-off", "recovery", "take-over"};

// As for retention, a long stop or a jump of the clock does not count.
std::int64_t counted_age_ms(const World& world, std::int64_t stamp_ms, WallMillis wall) {
  return without_jumps(world.settings.groups.clock_jumps, WallMillis{stamp_ms}, wall).value() - stamp_ms;
}

// Negative: unlimited.
std::int64_t retention_ms_of(const Aside& aside) {
  return config_holds(aside.config, "cleanup.policy", "delete") ? config_number(aside.config, "retention.ms") : -1;
}

// A take-over can be undone for as long as it is kept, even if it has set no event aside.
std::int64_t time_left_ms(const World& world, const Aside& aside, WallMillis wall) {
  const std::int64_t kept = to_millis(world.settings.tier.keep_deleted) -
                            std::max<std::int64_t>(0, counted_age_ms(world, aside.at.value(), wall));
  const std::int64_t retention_ms = retention_ms_of(aside);
  if (retention_ms < 0) return kept;
  std::int64_t youngest_ms = INT64_MAX;
  for (const Aside::Part& part : aside.parts)
    if (!part.tier.empty()) youngest_ms = std::min(youngest_ms, counted_age_ms(world, part.tier.append_ms, wall));
  if (youngest_ms == INT64_MAX) return kept;
  return std::min(kept, retention_ms - std::max<std::int64_t>(0, youngest_ms));
}

}  // namespace

std::string asides_text(const World& world, const Asides& asides, std::string_view topic, WallMillis wall) {
  std::string text = std::to_string(to_millis(world.settings.tier.keep_deleted));
  for (const bool has_events : {true, false}) {
    for (const auto& [id, aside] : asides) {
      if ((aside.events() > 0) != has_events || (!topic.empty() && aside.name != topic)) continue;
      if (text.size() > asides_text_bytes_max) return text + "\nmore";
      const std::int64_t left_ms = std::max<std::int64_t>(0, time_left_ms(world, aside, wall));
      text += fmt::format("\n{} {} {} {} {} {} {}", id, aside.name,
                          aside_cause_names.at(static_cast<std::size_t>(aside.cause)), aside.events(), aside.since_ms(),
                          aside.at.value(), aside.purged ? 0 : wall.value() + left_ms);
    }
  }
  return text;
}

void DeletedTopics::tick(At at) {
  at_ = at;
  std::erase_if(resting_, [&](const auto& each) { return each.second <= at.now; });
  if (!generations_.in_charge()) return problem_.clear();
  std::vector<std::string> over;
  for (const auto& [id, aside] : world_.controller.asides()) {
    const bool is_over =
        aside.cause == Aside::Cause::take_over
            ? counted_age_ms(world_, aside.at.value(), at.wall) >= to_millis(world_.settings.tier.keep_deleted)
            : aside.events() == 0 || time_left_ms(world_, aside, at.wall) <= 0;
    if (!aside.purged && is_over)
      over.push_back(id);
    else if (!resting_.contains(id) && (aside.purged ? is_swept(id) : has_expired_objects(aside)))
      aside.purged ? forget(id, aside) : apply_retention(id, aside);
  }
  for (const std::string& id : over) record_purged(id);
}

bool DeletedTopics::record_purged(const std::string& id) {
  Aside aside = world_.controller.asides().at(id);
  LOG(info, "erasing the {} events of {} that were set aside", aside.events(), aside.name);
  aside.purged = true;
  return static_cast<bool>(world_.metadata.record(AsideRecord{id, std::move(aside)}, at_.wall));
}

void DeletedTopics::purge(const std::vector<std::string>& ids, MetadataLog::Done done) {
  using wire::ErrorCode;
  const tier::Generation& generation = generations_.current();
  if (!generations_.in_charge()) return done(ErrorCode::not_controller, {});
  if (backups_.has_rival() || !generation.borrowed.empty() || !generation.successor.empty())
    return done(ErrorCode::policy_violation,
                "This cluster is not the sole owner of the bucket, so it deletes nothing there; see `edgelog status`.");
  bool is_left = false;
  for (const std::string& id : ids) {
    const auto found = world_.controller.asides().find(id);
    if (found == world_.controller.asides().end()) continue;
    is_left = true;
    if (!found->second.purged && !record_purged(id))
      return done(ErrorCode::kafka_storage_error, "The cluster metadata could not be written.");
  }
  if (!is_left) return world_.metadata.perform({}, at_.wall, std::move(done));
  const std::string& problem = problem_.empty() ? sweeper_.problem() : problem_;
  if (!problem.empty()) return done(ErrorCode::kafka_storage_error, problem + " The brokers keep trying.");
  done(ErrorCode::request_timed_out, backups_.may_delete()
                                         ? "The controller is deleting the objects."
                                         : "The controller is making sure that no other cluster uses the bucket.");
}

bool DeletedTopics::has_expired_objects(const Aside& aside) const {
  const std::int64_t retention_ms = retention_ms_of(aside);
  return retention_ms >= 0 && std::ranges::any_of(aside.parts, [&](const Aside::Part& part) {
           return !part.tier.empty() && counted_age_ms(world_, part.tier.oldest.append_ms, at_.wall) > retention_ms;
         });
}

void DeletedTopics::apply_retention(const std::string& id, const Aside& aside) {
  resting_[id] = never;
  const auto next = std::make_shared<Aside>(aside);
  const auto has_expired = [this, retention_ms = retention_ms_of(aside)](std::int64_t stamp_ms) {
    return counted_age_ms(world_, stamp_ms, at_.wall) > retention_ms;
  };
  const auto shorten = [this, next, has_expired](std::size_t index, const tier::Bucket::Done<Ok>& done) {
    Tier& kept = next->parts[index].tier;
    if (kept.empty() || !has_expired(kept.oldest.append_ms)) return done(Ok{});
    const auto begins_expired = [has_expired](const tier::Entry& page) { return has_expired(page.first_append_ms); };
    tier::get_opened(bucket_, kept.manifest, begins_expired, [next, &kept, has_expired, done](const auto& manifest) {
      if (!manifest) return done(Ok{});  // It is tried again, and the other partitions need not wait for it.
      Offset start = kept.start;
      for (auto entry = manifest->entries.begin();
           entry != manifest->entries.end() && has_expired(entry->last_append_ms);)
        start = std::max(start, entry++->end);
      kept = tier::tier_from(kept, *manifest, start);
      done(Ok{});
    });
  };
  tier::for_each_index(next->parts.size(), shorten, [this, id, next](const Status&) {
    resting_[id] = at_.now + std::min(seconds(60), world_.settings.tier.upload_interval);
    const auto found = world_.controller.asides().find(id);
    if (generations_.in_charge() && found != world_.controller.asides().end() && !found->second.purged &&
        found->second != *next)
      std::ignore = world_.metadata.record(AsideRecord{id, *next}, at_.wall);
  });
}

bool DeletedTopics::is_swept(const std::string& id) const {
  const tier::Baseline* const swept = sweeper_.finished();
  const tier::Generation& generation = generations_.current();
  return swept != nullptr && swept->purged.contains(id) && swept->generation == generation.name &&
         generation.borrowed.empty() && swept->inherited == generation.owned;
}

// A bucket with versioning still has the objects that the sweep has deleted.
void DeletedTopics::forget(const std::string& id, const Aside& aside) {
  resting_[id] = never;
  std::vector<std::string> generations = generations_.current().owned;
  generations.push_back(generations_.current().name);
  std::vector<Uuid> topics = previous_ids(aside.config);
  topics.push_back(aside.topic);
  tier::Keys prefixes;
  for (const std::string& generation : generations)
    for (const Uuid& topic : topics) prefixes.push_back(tier::data_prefix(generation) + disklog::hex(topic));
  tier::for_each_index(
      prefixes.size(),
      [this, prefixes](std::size_t index, const auto& done) { bucket_.remove_old_versions(prefixes[index], done); },
      [this, id, name = aside.name](const Status& removed) {
        resting_[id] = at_.now + world_.settings.tier.retry_pause_max;
        problem_ = removed ? ""
                           : fmt::format("The bucket may keep old versions of the erased topic {}: {}.", name,
                                         removed.error().what);
        if (removed && generations_.in_charge())
          std::ignore = world_.metadata.record(AsideRecord{id, std::nullopt}, at_.wall);
      });
}

}  // namespace edgelog::broker
