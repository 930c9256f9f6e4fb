#include "cloud-broker/server/tiering/take_overs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "cloud-broker/server/tiering/deleted_topics.h"
#include "cloud-broker/tier/drivers/inheritance_survey.h"
#include "cloud-broker/tier/forgotten.h"
#include "cloud-broker/tier/timeline.h"
#include "common/base/log.h"
#include "common/wire/features.h"

namespace edgelog::broker {
namespace {

constexpr Duration take_over_retry_pause = seconds(1), preview_lifetime = seconds(3600);
constexpr int take_over_failures_tolerated = 2;
constexpr std::size_t family_max = 1'000;

bool holds_forgotten_events(const Aside& aside, const Controller& heir) {
  const auto is_forgotten = [&](const Aside::Part& part) {
    return !part.tier.empty() && tier::is_forgotten(heir, {aside.topic, part.index});
  };
  return aside.cause == Aside::Cause::take_over && !heir.is_internal(aside.name) &&
         std::ranges::any_of(aside.parts, is_forgotten);
}

}  // namespace

// ---- Operators' requests

void TakeOvers::request(TakeOver what, MetadataLog::Done done) {
  using wire::ErrorCode;
  if (!world_.controller.features().contains(wire::tiered_feature)) return done(ErrorCode::none, {});
  if (!generations_.in_charge() || !term_ || term_->number != generations_.term())
    return done(ErrorCode::not_controller, "The controller has yet to begin a generation in the bucket.");
  const tier::Generation& generation = generations_.current();
  if (!generation.successor.empty()) return done(ErrorCode::policy_violation, generations_.obstacle(bucket_.name()));
  const auto family = std::make_shared<Family>(Family{generation.borrowed});
  if (generation.borrowed.empty()) family->generations = {generation.name};  // for the forks from it
  find_family(
      family, 0, [this, family, what, term = std::weak_ptr(term_), done = std::move(done)](const Status& found) {
        if (!found) return done(ErrorCode::kafka_storage_error, found.error().what);
        if (term.expired()) return done(ErrorCode::not_controller, {});
        std::erase(family->generations, generations_.current().name);
        if (family->generations.empty()) return done(ErrorCode::none, {});
        if (what == TakeOver::tell_claims) return done(ErrorCode::none, std::to_string(family->in_use_until.value()));
        if (what == TakeOver::preview) return preview(*family, done);
        if (what == TakeOver::from_running || family->in_use_until <= at_.wall)
          return commit(family->generations, done);
        done(ErrorCode::policy_violation,
             fmt::format(
                 "Another cluster uses this history, or did until a moment ago. Stop it, and repeat this in {} s.",
                 to_millis(family->in_use_until - at_.wall) / 1000 + 1));
      });
}

// NOLINTNEXTLINE(misc-no-recursion): each call comes from the bucket's completion, not from the one before.
void TakeOvers::find_family(const std::shared_ptr<Family>& family, std::size_t next,
                            const tier::Bucket::Done<Ok>& done) {
  if (next == std::min(family->generations.size(), family_max)) return done(Ok{});
  const std::string name = family->generations[next];
  tier::list_all(bucket_, {tier::backups_prefix(name)}, [this, family, next, name, done](const auto& keys) {
    if (!keys) return done(keys.error());
    tier::BackupListing listing = tier::parse_backup_listing(name, *keys);
    // This cluster's earlier controllers have left claims too.
    for (tier::Claim& claim : listing.claims)
      if (claim.writes_to == generations_.current().name) claim.until = WallMillis{0};
    if (name != generations_.current().name)
      family->in_use_until = std::max(family->in_use_until, tier::in_use_until(listing, backups_.holder(), at_.wall));
    std::vector<std::string> relatives = listing.successors;
    for (const tier::Claim& claim : listing.claims) relatives.push_back(claim.writes_to);
    for (const std::string& relative : relatives)
      if (!generations_.current().descends_from(relative) && std::ranges::count(family->generations, relative) == 0)
        family->generations.push_back(relative);
    find_family(family, next + 1, done);
  });
}

// The survey of a large bucket takes longer than a request may, so the operator's command asks until it is there.
void TakeOvers::preview(const Family& family, const MetadataLog::Done& done) {
  if (term_->preview_began && at_.now - *term_->preview_began > preview_lifetime) term_->preview.reset();
  if (const auto text = std::exchange(term_->preview, std::nullopt)) {
    term_->preview_began.reset();
    return *text ? done(wire::ErrorCode::none, **text) : done(wire::ErrorCode::kafka_storage_error, text->error().what);
  }
  done(wire::ErrorCode::request_timed_out, "The controller is reading the bucket.");
  if (term_->preview_began && at_.now - *term_->preview_began <= preview_lifetime) return;
  term_->preview_began = at_.now;
  const auto all = std::make_shared<Asides>();
  const auto survey = [this, all, names = family.generations](std::size_t index, const auto& surveyed) {
    if (generations_.committed().has_inherited(names[index])) return surveyed(Ok{});
    const tier::HeirView heir{bucket_, world_.store, generations_.committed()};
    tier::survey_inheritance(heir, names[index], at_.wall, [all, surveyed](const auto& asides) {
      if (!asides) return surveyed(asides.error());
      for (const AsideRecord& record : *asides)
        if (record.value->cause == Aside::Cause::take_over) all->emplace(record.id, *record.value);
      surveyed(Ok{});
    });
  };
  tier::for_each_index(family.generations.size(), survey, [this, all, term = std::weak_ptr(term_)](const Status& read) {
    if (!term.expired())
      term_->preview = read ? Result<std::string>(asides_text(world_, *all, {}, at_.wall)) : read.error();
  });
}

void TakeOvers::commit(const std::vector<std::string>& generations, MetadataLog::Done done) {
  using wire::ErrorCode;
  tier::Generation next = generations_.current();
  next.borrowed = generations;
  tier::take_over(next);
  if (!generations_.append(next)) return done(ErrorCode::not_controller, "The cluster metadata could not be written.");
  LOG(info, "taking over generations {} of {}", fmt::join(generations, ", "), bucket_.name());
  world_.waits.when(world_.metadata.partition(), generations_.appended(),
                    [done = std::move(done)](CommitResult outcome) {
                      done(outcome == CommitResult::committed ? ErrorCode::none : ErrorCode::not_controller, {});
                    });
}

// The broker that confirms it repeats itself until the take-over is committed. It may have been cut off, though, while
// others created a topic and then lost their disks. Only an operator may set such a topic aside (T9).
void TakeOvers::continuity_confirmed(const std::string& generation) {
  const tier::Generation& current = generations_.current();
  if (!generations_.in_charge() || !current.successor.empty() || current.name.ends_with(tier::fork_ending) ||
      std::ranges::count(current.borrowed, generation) == 0 || !term_ || term_->number != generations_.term() ||
      std::exchange(term_->continuity_examined, true))
    return;
  const auto forgotten = std::make_shared<std::set<std::string>>();
  const auto survey = [this, forgotten, names = current.borrowed](std::size_t index, const auto& surveyed) {
    const tier::HeirView heir{bucket_, world_.store, generations_.committed()};
    tier::survey_inheritance(heir, names[index], at_.wall, [this, forgotten, surveyed](const auto& asides) {
      if (!asides) return surveyed(asides.error());
      for (const AsideRecord& record : *asides)
        if (holds_forgotten_events(*record.value, generations_.committed().controller))
          forgotten->insert(record.value->name);
      surveyed(Ok{});
    });
  };
  const auto conclude = [this, forgotten, term = std::weak_ptr(term_)](const Status& read) {
    if (term.expired() || term_->number != generations_.term()) return;
    if (read && !forgotten->empty()) {
      LOG(warning,
          "only the bucket knows the history of {}. To bring it back, run `edgelog restore --take-over`, and then "
          "`edgelog topic undelete`",
          fmt::join(*forgotten, ", "));
      return;
    }
    term_->continuity_examined = false;
    if (read && generations_.in_charge())
      commit(generations_.current().borrowed, [](wire::ErrorCode, const std::string&) {});
  };
  tier::for_each_index(current.borrowed.size(), survey, conclude);
}

// ---- The controller's steps for each generation that it owns. Each ends in rest().

void TakeOvers::tick(At at) {
  at_ = at;
  if (!term_ || term_->number != generations_.term()) {
    term_ = std::make_shared<Term>(Term{generations_.term()});
    problem_.clear();
  }
  const tier::Generation& generation = generations_.current();
  const auto is_inherited = [this](const std::string& earlier) {
    return term_->marked.contains(earlier) && generations_.committed().has_inherited(earlier);
  };
  // One generation's manifests may name the objects of all earlier ones.
  inherited_ = std::ranges::all_of(generation.owned, is_inherited) ? generation.owned : std::vector<std::string>();
  if (!generations_.in_charge() || !backups_.is_backed_up() || !generation.successor.empty() || term_->busy ||
      at.now < term_->due)
    return;
  const auto next = std::ranges::find_if(generation.owned, [this](const std::string& earlier) {
    const auto marked = term_->marked.find(earlier);
    return marked == term_->marked.end() ||
           (marked->second && !inherited_.empty() && backups_.may_delete() && !is_kept(earlier));
  });
  if (next == generation.owned.end()) return;
  term_->busy = true;
  tier::list_all(bucket_, {tier::backups_prefix(*next)}, then<tier::Keys>([this, earlier = *next](tier::Keys keys) {
                   const tier::BackupListing listing = tier::parse_backup_listing(earlier, std::move(keys));
                   term_->marked.contains(earlier) ? clear_out(earlier, listing) : inherit(earlier, listing);
                 }));
}

void TakeOvers::rest(Duration time) {
  term_->busy = false;
  term_->due = at_.now + time;
}

template <class T>
tier::Bucket::Done<T> TakeOvers::then(std::function<void(T)> next) {
  return [this, term = std::weak_ptr(term_), next = std::move(next)](Result<T> result) {
    if (term.expired()) return;
    if (result) return next(std::move(*result));
    if (++term_->failures > take_over_failures_tolerated)
      problem_ = fmt::format("The take-over of the bucket is not complete: {}.", result.error().what);
    rest(take_over_retry_pause);
  };
}

// While its history is set aside, a generation keeps its backups, so that it can still be restored.
bool TakeOvers::is_kept(const std::string& earlier) const {
  return std::ranges::any_of(generations_.committed().controller.asides(), [&earlier](const auto& each) {
    const Aside& aside = each.second;
    return aside.cause == Aside::Cause::take_over && !aside.purged && !aside.parts.empty() &&
           tier::generation_of(aside.parts.front().tier.manifest) == earlier;
  });
}

void TakeOvers::inherit(const std::string& earlier, const tier::BackupListing& listing) {
  const tier::Generation& generation = generations_.current();
  for (const std::string& successor : listing.successors) {
    if (generation.descends_from(successor)) continue;
    problem_ = fmt::format(
        "generation {} took over the bucket's history before this cluster did, and may delete what this one needs. "
        "Stop one of the two, and restore again if you keep this one",
        successor);
    return rest(world_.settings.tier.upload_interval);
  }
  if (std::ranges::count(listing.successors, generation.name) == 0)
    return bucket_.put(tier::successor_key(earlier, generation.name), {}, then<Ok>([this](Ok) { rest({}); }));
  if (generations_.committed().has_inherited(earlier)) {
    term_->marked[earlier] = !listing.backups.empty() || !listing.claims.empty();
    problem_.clear();
    return rest({});
  }
  // A cluster that still runs uploads until it has seen the marker, and then stops renewing its claim.
  if (const WallMillis until = tier::in_use_until(listing, backups_.holder(), at_.wall); until > at_.wall)
    return rest(until - at_.wall);
  tier::survey_inheritance(
      {bucket_, world_.store, generations_.committed()}, earlier, at_.wall,
      then<std::vector<AsideRecord>>([this, earlier](const auto& asides) { set_aside(earlier, asides); }));
}

void TakeOvers::set_aside(const std::string& earlier, const std::vector<AsideRecord>& asides) {
  rest(take_over_retry_pause);
  for (const AsideRecord& record : asides) {
    if (world_.controller.asides().contains(record.id)) continue;
    if (!generations_.in_charge() || !world_.metadata.record(record, at_.wall)) return;
    if (record.value->events() > 0 && !world_.controller.is_internal(record.value->name))
      LOG(warning, "{} events of {} that only generation {} has are set aside; see `edgelog topic list --deleted`",
          record.value->events(), record.value->name, earlier);
  }
  if (!generations_.note_inherited(earlier)) return;  // T7: it follows the asides in the log.
  term_->marked[earlier] = true;
  term_->failures = 0;
  problem_.clear();
}

void TakeOvers::clear_out(const std::string& earlier, const tier::BackupListing& listing) {
  tier::Keys keys;
  for (const std::string& backup : listing.backups) keys.insert(keys.end(), {tier::spare_key(backup), backup});
  for (const tier::Claim& claim : listing.claims) keys.push_back(tier::claim_key(claim));
  tier::remove_all(bucket_, std::move(keys), then<Ok>([this, earlier](Ok) {
                     term_->marked[earlier] = false;
                     problem_.clear();
                     rest({});
                   }));
}

}  // namespace edgelog::broker
