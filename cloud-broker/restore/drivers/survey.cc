#include "cloud-broker/restore/drivers/survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cloud-broker/partition/leaps.h"
#include "cloud-broker/restore/drivers/histories.h"
#include "cloud-broker/tier/edits.h"
#include "cloud-broker/tier/timeline.h"

namespace edgelog::restore {
namespace {

constexpr std::size_t generations_max = 1'000;
constexpr int surveys_max = 3;

// Where a partition's newest manifest may be.
struct Lead {
  broker::Tier committed;               // It has no manifest if no metadata names one.
  std::vector<std::string> newer = {};  // manifests, the newest first
  const Outline::Held* held = nullptr;
  std::optional<History> found = {};
  std::vector<std::string> all = {};  // manifests of its open folder, the newest first
};
using Leads = std::map<broker::TierKey, Lead>;

class FolderSurvey {
 public:
  FolderSurvey(const BucketAccess& access, const Outline* file) : access_(access), file_(file) {}

  // `metadata` is the newest that is known of the generation. It ended at `metadata_end`.
  Result<Histories> read(const std::string& generation, const tier::Snapshot& metadata, Offset metadata_end) {
    auto keys = TAKE(list_keys(access_.bucket, tier::data_prefix(generation)));
    Leads leads;
    for (const auto& [partition, latest] : metadata.controller.tiers()) leads[partition] = {latest};
    for (const auto& [folder, manifests] : tier::manifests_by_folder(keys))
      add_folder(leads, manifests, metadata, metadata_end);
    if (file_ != nullptr) add_asides(leads, metadata.controller.asides(), generation);
    listed_.insert(keys.begin(), keys.end());
    listed_generations_.insert(generation);
    for (const auto* const earlier : {&metadata.generation.owned, &metadata.generation.borrowed})
      for (const std::string& name : *earlier) TRY(add_listing(name));
    std::vector<Lead*> all;
    for (auto& [partition, lead] : leads) {
      if (file_ != nullptr && file_->held.contains(partition)) lead.held = &file_->held.at(partition);
      all.push_back(&lead);
    }
    TRY(access_.in_parallel(all.size(), [&](std::size_t index) { return follow(*all[index]); }));
    Histories histories;
    for (auto& [partition, lead] : leads)
      if (lead.found) histories.emplace(partition, std::move(*lead.found));
    return histories;
  }

 private:
  Status add_listing(const std::string& generation) {
    if (!listed_generations_.insert(generation).second) return Ok{};
    const auto keys = TAKE(list_keys(access_.bucket, tier::data_prefix(generation)));
    listed_.insert(keys.begin(), keys.end());
    return Ok{};
  }

  // A folder counts if it is the partition's open one, or was opened after the metadata was saved.
  void add_folder(Leads& leads, const std::vector<std::string>& manifests, const tier::Snapshot& metadata,
                  Offset metadata_end) const {
    const tier::ParsedKey key = *tier::parse_key(manifests.front());
    const auto known = leads.find(key.partition);
    if (known != leads.end() && known->second.committed.folder == key.folder) {
      known->second.all = manifests;
      known->second.newer = tier::manifests_after(manifests, known->second.committed.version);
      return;
    }
    if (key.birth < metadata_end) return;
    if (known != leads.end() && birth_of(known->second.committed) > key.birth) return;
    const broker::Topic* topic = metadata.controller.find(key.partition.first);
    if (topic == nullptr && file_ != nullptr) topic = file_->metadata.controller.find(key.partition.first);
    const bool whole = topic != nullptr && broker::config_holds(topic->config, "cleanup.policy", "compact");
    leads[key.partition] = {{key.folder, whole}, manifests};
  }

  static Offset birth_of(const broker::Tier& latest) {
    const auto key = tier::parse_key(tier::next_key(latest, 0, tier::KeyKind::manifest));
    return key ? key->birth : Offset{0};
  }

  // Copies of one disk use the same topic ids and epochs, so the other copy's records would pass for the file's.
  bool may_be_of_other_copy(const broker::Tier& kept, const std::string& timeline) const {
    const std::string writer = tier::generation_of(kept.manifest);
    const std::string& own = file_->metadata.generation.name;
    return own.ends_with(tier::fork_ending) && writer.ends_with(tier::fork_ending) && writer != own &&
           writer != timeline;
  }

  // A topic of the file that has been deleted since, or is no longer tiered, finds its history among the asides. What
  // was already set aside when the file was written is not part of its topics.
  void add_asides(Leads& leads, const broker::Asides& asides, const std::string& timeline) const {
    std::map<broker::TierKey, broker::Tier> kept;
    for (const auto& [id, aside] : asides) {
      if (aside.purged || aside.cause > broker::Aside::Cause::tiering_off) continue;
      if (file_->metadata.controller.asides().contains(id)) continue;
      for (const broker::Aside::Part& part : aside.parts) {
        if (may_be_of_other_copy(part.tier, timeline)) continue;
        broker::Tier& longest = kept[{aside.topic, part.index}];
        if (part.tier.end >= longest.end) longest = part.tier;
      }
    }
    for (const auto& [partition, latest] : kept)
      if (file_->metadata.controller.find(partition.first) != nullptr) leads.try_emplace(partition, Lead{latest});
  }

  // What one partition has lost must not prevent the restore of all others.
  Status follow(Lead& lead) const {
    std::vector<std::string> candidates = lead.newer;
    if (!lead.committed.manifest.empty()) candidates.push_back(lead.committed.manifest);
    std::string damage;
    for (const std::string& key : candidates) {
      auto manifest = fetch_manifest(access_.bucket, key);
      if (!manifest && !is_lost(manifest.error())) return manifest.error();
      if (manifest) return complete(lead, std::move(*manifest));
      damage = manifest.error().what;
    }
    if (lead.committed.manifest.empty()) return Ok{};
    TRY(follow_older(lead, damage));
    if (lead.found) return Ok{};
    lead.found = History{lead.committed, tier::stand_in(lead.committed, lead.committed.end), {}, damage};
    return Ok{};
  }

  // A bucket that was put back from a copy is older than the metadata, and still has the beginning of the history.
  Status follow_older(Lead& lead, const std::string& damage) const {
    for (const std::string& key : lead.all) {
      auto manifest = fetch_manifest(access_.bucket, key);
      if (!manifest && !is_lost(manifest.error())) return manifest.error();
      if (!manifest || manifest->end <= lead.committed.start) continue;
      const Offset end = manifest->end;
      tier::drop_below(*manifest, lead.committed.start);
      TRY(complete(lead, std::move(*manifest)));
      if (end < lead.committed.end) lead.found->losses.push_back({end, lead.committed.end, damage});
      break;
    }
    return Ok{};
  }

  Status complete(Lead& lead, tier::Manifest manifest) const {
    const broker::Tier latest =
        manifest.key == lead.committed.manifest ? lead.committed : tier::tier_of(manifest, lead.committed.whole);
    History& history = lead.found.emplace(History{latest, std::move(manifest)});
    TRY(visit_objects(access_.bucket, history.manifest, latest.start, history.losses, [&](const tier::Entry& entry) {
      const bool is_listed = listed_.contains(entry.key);  // Otherwise the listing may be stale.
      return is_listed && !needs_reading(lead, entry) ? Status(Ok{}) : check_object(history, entry);
    }));
    if (history.manifest.producers.empty()) return Ok{};
    auto producers = fetch_producers(access_.bucket, history.manifest.producers);
    if (!producers && !is_lost(producers.error())) return producers.error();
    if (producers)
      history.producers = std::move(*producers);
    else
      history.producers_damage = producers.error().what;
    return Ok{};
  }

  // Reading years of history would take too long. But the file's records give way only to objects that are intact.
  static bool needs_reading(const Lead& lead, const tier::Entry& entry) {
    return lead.held != nullptr && entry.base < lead.held->end && entry.end > lead.held->first();
  }

  Status check_object(History& history, const tier::Entry& entry) const {
    const auto object = fetch_batches(access_.bucket, entry);
    return object ? Status(Ok{}) : note_loss(history.losses, entry, object.error());
  }

  const BucketAccess& access_;
  const Outline* const file_;
  std::set<std::string> listed_, listed_generations_;
};

// A file from before the first tiered topic names no generation, but the bucket may continue its cluster.
Result<FoundGeneration> choose_timeline(const Findings& findings, const Outline* file, const std::string& wanted) {
  const std::vector<FoundGeneration>& all = findings.generations;
  if (file == nullptr) return choose_generation(all, wanted);
  std::string name = file->metadata.generation.name;
  for (const FoundGeneration& each : all)
    if (name.empty() && each.backup && each.backup->cluster_id == file->heading.cluster_id &&
        each.backup->generation.borrowed.empty())
      name = each.name;
  const FoundGeneration* const successor = successor_of(all, name);
  if (successor == nullptr) return Error{Code::not_found, "there is no generation " + name};
  if (wanted.empty()) return *successor;
  auto chosen = choose_generation(all, wanted);
  if (chosen && !chosen->backup->generation.descends_from(name))
    return Error{Code::invalid, fmt::format("generation {} does not continue {}, which wrote the file", wanted, name)};
  return chosen;
}

Result<Histories> read_folders(FolderSurvey& folders, const FoundGeneration& generation, const Outline* file,
                               tier::Snapshot& metadata) {
  if (generation.backup) {
    auto decoded = TAKE(tier::snapshot_of(*generation.backup));
    metadata = std::move(decoded);
  }
  const Offset backup_end = generation.backup ? tier::position_of_backup(generation.backup->key)->end : Offset{0};
  if (file == nullptr || file->metadata.generation.name != generation.name)
    return folders.read(generation.name, metadata, backup_end);
  const auto held = file->held.find({broker::metadata_topic_id, PartitionIndex{0}});
  const Offset file_end = held != file->held.end() ? held->second.end : Offset{0};
  return file_end > backup_end ? folders.read(generation.name, file->metadata, file_end)
                               : folders.read(generation.name, metadata, backup_end);
}

// An abandoned timeline may have been undeleted too. It lacks the leap of epochs with which the file's began.
bool has_epochs_of(const History& history, const broker::Tier& saved, LeaderEpoch newest) {
  return std::ranges::any_of(history.manifest.epochs, [&](const auto& each) {
    return each.epoch <= newest && each.epoch.value() > saved.epoch.value() - broker::leap_min;
  });
}

// A topic of the file that was deleted and undeleted since has its earlier history under its new id.
void add_undeleted(Findings& findings, const Outline& file) {
  for (const auto& [partition, saved] : file.metadata.controller.tiers()) {
    const broker::Topic* const topic = file.metadata.controller.find(partition.first);
    const broker::Topic* const successor = topic != nullptr ? findings.metadata.controller.find(topic->name) : nullptr;
    if (successor == nullptr || std::ranges::count(broker::previous_ids(successor->config), topic->id) == 0) continue;
    const auto found = findings.newest.find({successor->id, partition.second});
    if (found != findings.newest.end() && has_epochs_of(found->second, saved, file.heading.epoch))
      findings.of_file.emplace(partition, found->second);
  }
}

Result<Findings> survey_once(const BucketAccess& access, const Outline* file, const std::string& generation) {
  auto all = TAKE(read_generations(access.bucket));
  Findings findings{access.bucket.url(), std::move(all)};
  auto timeline = choose_timeline(findings, file, generation);
  if (!timeline) return Error{timeline.error().code, fmt::format("{}: {}", findings.url, timeline.error().what)};
  findings.timeline = std::move(*timeline);
  FolderSurvey folders(access, file);
  auto newest = TAKE(read_folders(folders, findings.timeline, file, findings.metadata));
  for (auto& [partition, history] : newest) {
    const bool is_known = findings.metadata.controller.find(partition.first) != nullptr ||
                          (file != nullptr && file->metadata.controller.find(partition.first) != nullptr);
    (is_known ? findings.newest : findings.unknown).emplace(partition, std::move(history));
  }
  if (file != nullptr) add_undeleted(findings, *file);
  if (file == nullptr || file->metadata.generation.name == findings.timeline.name) return findings;
  const auto own = std::ranges::find(findings.generations, file->metadata.generation.name, &FoundGeneration::name);
  if (own == findings.generations.end()) return findings;
  tier::Snapshot its_metadata;
  auto of_file = TAKE(read_folders(folders, *own, file, its_metadata));
  findings.of_file.merge(of_file);
  return findings;
}

Result<tier::BackupListing> list_backups(bucket::Bucket& bucket, const std::string& generation) {
  auto keys = TAKE(list_keys(bucket, tier::backups_prefix(generation)));
  return tier::parse_backup_listing(generation, std::move(keys));
}

}  // namespace

Result<FoundGeneration> read_generation(bucket::Bucket& bucket, const std::string& name) {
  auto listing = list_backups(bucket, name);
  if (!listing) return listing.error();
  FoundGeneration found{name, std::nullopt, "", std::move(*listing)};
  for (auto key = found.listing.backups.rbegin(); key != found.listing.backups.rend() && !found.backup; ++key) {
    auto backup = fetch_backup(bucket, *key);
    if (!backup && !is_lost(backup.error()) && backup.error().code != Code::unsupported) return backup.error();
    if (backup)
      found.backup = std::move(*backup);
    else if (found.damage.empty())
      found.damage = backup.error().what;
    if (!backup && backup.error().code == Code::unsupported) break;
  }
  return found;
}

Result<std::vector<FoundGeneration>> read_generations(bucket::Bucket& bucket) {
  std::vector<FoundGeneration> all;
  for (std::string after; all.size() < generations_max;) {
    const auto page = persistently([&] { return bucket.list("", after); });
    if (!page) return page.error();
    const auto nested = std::ranges::find_if(
        page->objects, [](const bucket::Info& info) { return info.key.find('/') != std::string::npos; });
    if (nested == page->objects.end()) {
      if (page->next.empty()) return all;
      after = page->next;
      continue;
    }
    const std::string name = tier::generation_of(nested->key);
    auto found = TAKE(read_generation(bucket, name));
    all.push_back(std::move(found));
    after = name + "0";  // This jumps behind the folder, since '0' follows '/'.
  }
  return Error{Code::invalid, fmt::format("{} has more than {} folders; expected the url under [remote] in broker.toml",
                                          bucket.url(), generations_max)};
}

Result<bool> has_moved_on(bucket::Bucket& bucket, const Findings& findings) {
  const auto listing = TAKE(list_backups(bucket, findings.timeline.name));
  const std::vector<std::string>& before = findings.timeline.listing.backups;
  return !listing.backups.empty() && (before.empty() || listing.backups.back() != before.back());
}

Result<Findings> survey(const BucketAccess& access, const Outline* file, const std::string& generation) {
  const auto has_losses = [](const auto& each) {
    return !each.second.damage.empty() || !each.second.producers_damage.empty() || !each.second.losses.empty();
  };
  for (int attempt = 1;; ++attempt) {
    auto findings = survey_once(access, file, generation);
    if (!findings || std::ranges::none_of(findings->newest, has_losses) || attempt == surveys_max) return findings;
    const auto moved = TAKE(has_moved_on(access.bucket, *findings));
    if (!moved) return findings;
  }
}

Result<WallMillis> in_use_until(bucket::Bucket& bucket, const std::vector<std::string>& generations, WallMillis wall) {
  WallMillis until{0};
  for (const std::string& generation : generations) {
    const auto listing = TAKE(list_backups(bucket, generation));
    until = std::max(until, tier::in_use_until(listing, {}, wall));
  }
  return until;
}

}  // namespace edgelog::restore
