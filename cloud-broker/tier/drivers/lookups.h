#pragma once
// Questions to the bucket that take several requests. Each calls `done` once; the bucket must outlive it. Nothing is
// tried twice. Shard thread only.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/tier/backup.h"
#include "cloud-broker/tier/bucket.h"
#include "cloud-broker/tier/manifest.h"

namespace edgelog::broker::tier {

using Keys = std::vector<std::string>;

// All pages of the listings of these prefixes.
void list_all(Bucket& bucket, Keys prefixes, Bucket::Done<Keys> done);
// Removes one after the other, and stops at the first failure.
void remove_all(Bucket& bucket, Keys keys, Bucket::Done<Ok> done);

// A manifest with the objects of the wanted pages in their place. A page that is lost stays as it is.
void get_opened(Bucket& bucket, const std::string& key, std::function<bool(const Entry&)> wanted,
                Bucket::Done<Manifest> done);
// The first of the manifests that is intact and suits, or nothing.
void get_first_manifest(Bucket& bucket, Keys candidates, std::function<bool(const Manifest&)> suits,
                        Bucket::Done<std::optional<Manifest>> done);
// The newest backup of which a copy is intact, or nothing.
void get_newest_backup(Bucket& bucket, const BackupListing& listing, Bucket::Done<std::optional<Backup>> done);

// Runs `step` for the numbers below `count`, a few at a time. After a failure it begins no more.
using IndexedStep = std::function<void(std::size_t index, const Bucket::Done<Ok>& done)>;
void for_each_index(std::size_t count, IndexedStep step, Bucket::Done<Ok> done);

// Where a partition may have a newer manifest than `tier`, if the metadata went back. `parent` is the generation that
// the cluster wrote to before, unless it has taken that over.
Keys folders_to_search(const Tier& tier, const std::string& parent);

}  // namespace edgelog::broker::tier
