#include "cloud-broker/tier/drivers/inheritance_survey.h"

#include <memory>
#include <utility>

#include "cloud-broker/tier/drivers/environment.h"
#include "cloud-broker/tier/drivers/lookups.h"
#include "cloud-broker/tier/inheritance.h"
#include "cloud-broker/tier/keys.h"

namespace edgelog::broker::tier {
namespace {

class InheritanceSurvey : public std::enable_shared_from_this<InheritanceSurvey> {
 public:
  InheritanceSurvey(HeirView heir, std::string earlier, WallMillis wall, Bucket::Done<std::vector<AsideRecord>> done)
      : heir_(heir), earlier_{std::move(earlier)}, wall_(wall), done_(std::move(done)) {}

  void start() {
    const auto take_backup = [self = shared_from_this()](const Result<std::optional<Backup>>& backup) {
      if (!backup) return self->done_(backup.error());
      if (Status taken = *backup ? self->take(**backup) : Ok{}; !taken) return self->done_(std::move(taken).error());
      self->list_folders();
    };
    list_all(heir_.bucket, {backups_prefix(earlier_.name)}, [self = shared_from_this(), take_backup](const auto& keys) {
      if (!keys) return self->done_(keys.error());
      get_newest_backup(self->heir_.bucket, parse_backup_listing(self->earlier_.name, *keys), take_backup);
    });
  }

 private:
  Status take(const Backup& backup) {
    auto metadata = TAKE(snapshot_of(backup));
    earlier_.metadata = std::move(metadata);
    earlier_.metadata_end = position_of_backup(backup.key)->end;
    return Ok{};
  }

  void list_folders() {
    list_all(heir_.bucket, {data_prefix(earlier_.name)}, [self = shared_from_this()](Result<Keys> keys) {
      if (!keys) return self->done_(keys.error());
      // A listing may lack the latest objects.
      for (const auto& [partition, tier] : self->earlier_.metadata.controller.tiers())
        if (tier.manifest.starts_with(tier.folder)) keys->push_back(tier.manifest);
      for (auto& [folder, manifests] : manifests_by_folder(*keys))
        if (!was_closed(self->earlier_, manifests.front())) self->folders_.push_back(std::move(manifests));
      self->found_.resize(self->folders_.size());
      for_each_index(
          self->folders_.size(), [self](std::size_t index, const auto& done) { self->read_folder(index, done); },
          [self](const Status& read) { self->finish(read); });
    });
  }

  void read_folder(std::size_t index, const Bucket::Done<Ok>& done) {
    const auto found = [self = shared_from_this(), index, done](Result<std::optional<Manifest>> newest) {
      if (!newest || !*newest) return done(newest ? Status(Ok{}) : newest.error());
      self->found_[index] = Inherited{std::move(**newest), Offset{0}};
      self->compare(*self->found_[index], done);
    };
    get_first_manifest(heir_.bucket, folders_[index], [](const Manifest&) { return true; }, found);
  }

  void compare(Inherited& theirs, const Bucket::Done<Ok>& done) {
    const TierKey partition = parse_key(theirs.manifest.key)->partition;
    const auto conclude = [self = shared_from_this(), &theirs, partition, done](Result<Manifest> own) {
      if (!own && !is_damage(own.error())) return done(own.error());
      Heir heir{own ? std::optional(std::move(*own)) : std::nullopt, std::nullopt, self->has_forked()};
      const Partition* const replica = self->heir_.store.find(id_of(partition));
      if (replica != nullptr && replica->damage().empty())
        heir.replica = Timeline{replica->epochs(), replica->committed()};
      theirs.unshared = first_unshared(theirs.manifest, heir);
      // What the heir has deleted before its take-over, perhaps in a rehearsal, the other cluster still has.
      const Offset own_start = heir.replica ? replica->log_start() : heir.manifest ? heir.manifest->start : Offset{0};
      if (const Offset unexpired = self->first_unexpired(theirs.manifest, partition); unexpired < own_start)
        theirs.unshared = std::min(theirs.unshared, unexpired);
      done(Ok{});
    };
    const Tiers& tiers = heir_.committed.controller.tiers();
    const auto tier = tiers.find(partition);
    if (tier == tiers.end() || tier->second.manifest.empty()) return conclude(Error{Code::not_found, {}});
    get_manifest(heir_.bucket, tier->second.manifest, conclude);
  }

  // By the earlier generation's own retention. An object that has begun to expire counts as expired, since a disk's
  // retention moves the log start into it.
  Offset first_unexpired(const Manifest& manifest, const TierKey& partition) const {
    const Topic* const topic = earlier_.metadata.controller.find(partition.first);
    const bool expires = topic != nullptr && config_holds(topic->config, "cleanup.policy", "delete");
    const std::int64_t retention_ms = expires ? config_number(topic->config, "retention.ms") : -1;
    Offset first = manifest.start;
    for (const Entry& entry : manifest.entries) {
      if (retention_ms < 0 ||
          wall_.value() - (entry.page ? entry.last_append_ms : entry.first_append_ms) <= retention_ms)
        break;
      first = entry.end;
    }
    return first;
  }

  bool has_forked() const {
    return earlier_.name.ends_with(fork_ending) || heir_.committed.generation.name.ends_with(fork_ending);
  }

  void finish(const Status& read) {
    if (!read) return done_(read.error());
    std::vector<Inherited> partitions;
    for (std::optional<Inherited>& each : found_)
      if (each) partitions.push_back(std::move(*each));
    done_(asides_of(earlier_, partitions, heir_.committed.controller, wall_));
  }

  const HeirView heir_;
  Earlier earlier_;
  const WallMillis wall_;
  const Bucket::Done<std::vector<AsideRecord>> done_;
  std::vector<Keys> folders_;  // the manifests of each, the newest first
  std::vector<std::optional<Inherited>> found_;
};

}  // namespace

void survey_inheritance(HeirView heir, const std::string& earlier, WallMillis wall,
                        Bucket::Done<std::vector<AsideRecord>> done) {
  std::make_shared<InheritanceSurvey>(heir, earlier, wall, std::move(done))->start();
}

}  // namespace edgelog::broker::tier
