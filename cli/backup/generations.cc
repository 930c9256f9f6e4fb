#include "cli/backup/generations.h"

#include <fmt/format.h>
#include <poll.h>

#include <algorithm>

#include "common/text/iso8601.h"

namespace edgelog::backup {
namespace {

namespace tier = broker::tier;

constexpr std::size_t generations_max = 1'000;

bool has_backup(const FoundGeneration& generation) { return generation.backup || !generation.damage.empty(); }

bool is_taken_over(const FoundGeneration& generation, const std::vector<FoundGeneration>& all) {
  return std::ranges::any_of(all, [&](const FoundGeneration& other) {
    return has_backup(other) &&
           (std::ranges::count(generation.successors, other.name) > 0 ||
            (other.backup && std::ranges::count(other.backup->generation.owned, generation.name) > 0));
  });
}

// It never took over, and the cluster from which it was restored has outlived it.
bool was_rehearsal(const FoundGeneration& generation, const std::vector<FoundGeneration>& all) {
  if (!generation.backup) return false;
  const tier::Backup& own = *generation.backup;
  return std::ranges::any_of(all, [&](const FoundGeneration& other) {
    const auto continues = [&](const std::string& name) { return other.backup->generation.descends_from(name); };
    return other.backup && other.backup->at > own.at && other.backup->generation.borrowed.empty() &&
           std::ranges::any_of(own.generation.borrowed, continues);
  });
}

std::string generation_text(const FoundGeneration& generation) {
  if (!generation.backup) return fmt::format("{} ({})", generation.name, generation.damage);
  const tier::Backup& backup = *generation.backup;
  return fmt::format("{} (cluster {}, backup of {}{})", generation.name, backup.cluster_id,
                     text::format_iso8601(backup.at),
                     backup.generation.borrowed.empty() ? "" : ", restored without --take-over");
}

}  // namespace

bool worth_repeating(const bucket::Failure& failure, int attempt) {
  constexpr int attempts_max = 8;
  if (failure.kind != bucket::Kind::transient && failure.kind != bucket::Kind::unknown_outcome) return false;
  if (attempt + 1 >= attempts_max) return false;
  ::poll(nullptr, 0, 50 << attempt);
  return true;
}

Result<FoundGeneration> read_generation(bucket::Bucket& bucket, const std::string& name) {
  // A running cluster removes a backup once it has uploaded the next.
  for (int attempt = 0;; ++attempt) {
    const auto listed = persistently([&] { return bucket::list_all(bucket, tier::backups_prefix(name)); });
    if (!listed) return listed.error();
    std::vector<std::string> keys;
    for (const bucket::Info& info : *listed) keys.push_back(info.key);
    const tier::BackupListing backups = tier::parse_backup_listing(name, std::move(keys));
    FoundGeneration found{name, std::nullopt, "", backups.successors};
    if (backups.backups.empty()) return found;
    const auto stored = persistently([&] { return bucket.get(backups.backups.back()); });
    if (stored.failed_with(bucket::Kind::missing) && attempt < 10) continue;
    if (!stored) return stored.error();
    if (auto backup = tier::decode_backup(as_bytes(stored->bytes), backups.backups.back()))
      found.backup = std::move(*backup);
    else
      found.damage = backup.error().what;
    return found;
  }
}

Result<std::vector<FoundGeneration>> read_generations(bucket::Bucket& bucket) {
  std::vector<FoundGeneration> all;
  // Each step jumps behind a top folder, since '0' follows '/'.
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
    const std::string name = nested->key.substr(0, nested->key.find('/'));
    auto found = read_generation(bucket, name);
    if (!found) return found.error();
    all.push_back(std::move(*found));
    after = name + "0";
  }
  return Error{Code::invalid, fmt::format("{} has more than {} folders; expected the url under [remote] in broker.toml",
                                          bucket.url(), generations_max)};
}

Result<FoundGeneration> choose_generation(const std::vector<FoundGeneration>& all, const std::string& wanted) {
  std::vector<const FoundGeneration*> candidates;
  std::string choices;
  for (const FoundGeneration& each : all) {
    if (!has_backup(each)) continue;
    choices += (choices.empty() ? "" : "; ") + generation_text(each);
    if (wanted.empty() ? !is_taken_over(each, all) && !was_rehearsal(each, all) : each.name == wanted)
      candidates.push_back(&each);
  }
  if (choices.empty())
    return Error{Code::not_found,
                 "there is no backup. Expected the url under [remote] of a cluster that had a tiered topic"};
  if (candidates.size() != 1)
    return Error{Code::invalid, "choose the cluster to restore with --generation: " + choices};
  if (!candidates.front()->backup) return Error{Code::corrupt, candidates.front()->damage};
  return *candidates.front();
}

const FoundGeneration* successor_of(const std::vector<FoundGeneration>& all, const std::string& name) {
  for (const FoundGeneration& each : all)
    if (each.backup && !is_taken_over(each, all) &&
        (each.name == name || std::ranges::count(each.backup->generation.owned, name) > 0))
      return &each;
  return nullptr;
}

void borrow_heirs(tier::Generation& generation, const std::vector<FoundGeneration>& all) {
  for (std::size_t known = 0; known < generation.borrowed.size(); ++known) {
    const auto ancestor = std::ranges::find(all, generation.borrowed[known], &FoundGeneration::name);
    if (ancestor == all.end()) continue;
    for (const std::string& successor : ancestor->successors)
      if (!generation.descends_from(successor) && bucket::is_valid_key(successor))
        generation.borrowed.push_back(successor);
  }
}

}  // namespace edgelog::backup
