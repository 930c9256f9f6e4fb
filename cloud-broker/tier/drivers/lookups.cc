#include "cloud-broker/tier/drivers/lookups.h"

#include <memory>
#include <utility>

#include "cloud-broker/tier/drivers/environment.h"
#include "cloud-broker/tier/keys.h"
#include "cloud-broker/tier/timeline.h"

// NOLINTBEGIN(misc-no-recursion): each call comes from the bucket's completion, not from the one before.
namespace edgelog::broker::tier {
namespace {

struct Lister : std::enable_shared_from_this<Lister> {
  Bucket* bucket = nullptr;
  Keys prefixes, keys;
  Bucket::Done<Keys> done;

  void list(const std::string& after) {
    if (prefixes.empty()) return done(std::move(keys));
    bucket->list(prefixes.back(), after, [self = shared_from_this()](const Result<Listing>& page) {
      if (!page) return self->done(page.error());
      self->keys.insert(self->keys.end(), page->keys.begin(), page->keys.end());
      if (page->more && !page->keys.empty()) return self->list(page->keys.back());
      self->prefixes.pop_back();
      self->list("");
    });
  }
};

struct PageOpener : std::enable_shared_from_this<PageOpener> {
  Bucket* bucket = nullptr;
  std::function<bool(const Entry&)> wanted;
  Bucket::Done<Manifest> done;
  Manifest manifest;

  void open_from(std::size_t index) {
    const std::vector<Entry>& entries = manifest.entries;
    while (index < entries.size() && !(entries[index].page && wanted(entries[index]))) ++index;
    if (index == entries.size()) return done(std::move(manifest));
    get_manifest(*bucket, entries[index].key, [self = shared_from_this(), index](const Result<Manifest>& page) {
      if (!page) return is_damage(page.error()) ? self->open_from(index + 1) : self->done(page.error());
      open_page(self->manifest, index, *page);
      self->open_from(index);
    });
  }
};

struct StepRunner : std::enable_shared_from_this<StepRunner> {
  static constexpr std::size_t running_max = 8;
  std::size_t count = 0, next = 0, running = 0;
  IndexedStep step;
  Bucket::Done<Ok> done;
  Status outcome = Ok{};
  bool starting = false;  // A step may end at once, and must not begin the next from within.

  void advance() {
    if (std::exchange(starting, true)) return;
    while (outcome && next < count && running < running_max) {
      ++running;
      step(next++, [self = shared_from_this()](Status ended) {
        --self->running;
        if (!ended) self->outcome = std::move(ended);
        self->advance();
      });
    }
    starting = false;
    if (running == 0) done(outcome);
  }
};

void get_backup_copy(Bucket& bucket, std::vector<std::pair<std::string, std::string>> copies,
                     const Bucket::Done<std::optional<Backup>>& done) {
  if (copies.empty()) return done(std::optional<Backup>());
  const std::string copy = copies.back().second, key = copies.back().first;
  copies.pop_back();
  bucket.get(copy, std::nullopt, [&bucket, key, rest = std::move(copies), done](const Result<Buffer>& stored) {
    auto backup = stored ? decode_backup(*stored, key) : Result<Backup>(stored.error());
    if (backup) return done(std::optional(std::move(*backup)));
    is_damage(backup.error()) ? get_backup_copy(bucket, rest, done) : done(backup.error());
  });
}

}  // namespace

void list_all(Bucket& bucket, Keys prefixes, Bucket::Done<Keys> done) {
  const auto lister = std::make_shared<Lister>();
  lister->bucket = &bucket;
  lister->prefixes = std::move(prefixes);
  lister->done = std::move(done);
  lister->list("");
}

void remove_all(Bucket& bucket, Keys keys, Bucket::Done<Ok> done) {
  if (keys.empty()) return done(Ok{});
  const std::string first = std::move(keys.front());
  keys.erase(keys.begin());
  bucket.remove(first, [&bucket, rest = std::move(keys), done = std::move(done)](const Status& removed) {
    removed ? remove_all(bucket, rest, done) : done(removed);
  });
}

void get_opened(Bucket& bucket, const std::string& key, std::function<bool(const Entry&)> wanted,
                Bucket::Done<Manifest> done) {
  const auto opener = std::make_shared<PageOpener>();
  opener->bucket = &bucket;
  opener->wanted = std::move(wanted);
  opener->done = std::move(done);
  get_manifest(bucket, key, [opener](Result<Manifest> manifest) {
    if (!manifest) return opener->done(std::move(manifest));
    opener->manifest = std::move(*manifest);
    opener->open_from(0);
  });
}

void get_first_manifest(Bucket& bucket, Keys candidates, std::function<bool(const Manifest&)> suits,
                        Bucket::Done<std::optional<Manifest>> done) {
  if (candidates.empty()) return done(std::optional<Manifest>());
  const std::string key = std::move(candidates.front());
  candidates.erase(candidates.begin());
  get_manifest(bucket, key,
               [&bucket, rest = std::move(candidates), suits = std::move(suits),
                done = std::move(done)](Result<Manifest> manifest) {
                 if (manifest && suits(*manifest)) return done(std::optional(std::move(*manifest)));
                 if (!manifest && !is_damage(manifest.error())) return done(manifest.error());
                 get_first_manifest(bucket, rest, suits, done);
               });
}

void get_newest_backup(Bucket& bucket, const BackupListing& listing, Bucket::Done<std::optional<Backup>> done) {
  std::vector<std::pair<std::string, std::string>> copies;  // The last is tried first.
  for (const std::string& key : listing.backups) copies.insert(copies.end(), {{key, spare_key(key)}, {key, key}});
  const Bucket::Done<std::optional<Backup>> tell = std::move(done);
  get_backup_copy(bucket, std::move(copies), tell);
}

void for_each_index(std::size_t count, IndexedStep step, Bucket::Done<Ok> done) {
  const auto runner = std::make_shared<StepRunner>();
  runner->count = count;
  runner->step = std::move(step);
  runner->done = std::move(done);
  runner->advance();
}

Keys folders_to_search(const Tier& tier, const std::string& parent) {
  Keys folders{tier.folder};
  const auto own = parse_key(next_key(tier, 0, KeyKind::manifest));
  if (!tier.manifest.empty() && folder_of(tier.manifest) != tier.folder)
    folders.push_back(folder_of(tier.manifest));
  else if (tier.manifest.empty() && !parent.empty() && own && own->birth == Offset{0})  // It was moved from there.
    folders.push_back(partition_prefix(parent, own->partition));
  return folders;
}

}  // namespace edgelog::broker::tier
// NOLINTEND(misc-no-recursion)
