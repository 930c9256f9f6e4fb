#include "cloud-broker/tier/drivers/scrub.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/log.h"

namespace edgelog::broker::tier {

namespace {

constexpr std::size_t damaged_max = 1'000;  // of one partition

Status verify_object(const Entry& object, Buffer stored) {
  const auto reader = TAKE(ObjectReader::open(object, std::move(stored)));
  for (std::size_t block = 0; block < reader.blocks(); ++block) TRY(reader.run(block));
  return Ok{};
}

}  // namespace

// The pass over older objects begins anywhere, so that frequent elections leave none of them out.
Scrub::Cursors& Scrub::cursors_of(const Partition& partition, const Tier& tier) {
  const auto [found, is_new] = cursors_.try_emplace(partition.id());
  Cursors& cursors = found->second;
  if (is_new) {
    cursors.fresh = tier.version > 1 ? tier.end : tier.start;
    cursors.old = Offset{environment_.prng.between(tier.start.value(), tier.end.value())};
    cursors.old_at = environment_.now + environment_.settings.upload_interval;
  }
  const Offset start = std::max(partition.log_start(), tier.start);
  cursors.fresh = std::max({cursors.fresh, partition.local_start(), start});
  if (cursors.old < start || cursors.old >= tier.end) cursors.old = start;
  std::erase_if(cursors.damaged, [&](const auto& each) { return each.second.end <= start || each.first >= tier.end; });
  return cursors;
}

std::optional<Offset> Scrub::due(const Partition& partition, const Tier& tier) {
  Cursors& cursors = cursors_of(partition, tier);
  for (const auto& [base, damage] : cursors.damaged)
    if (damage.check_at <= environment_.now) return std::max({base, tier.start, partition.log_start()});
  if (cursors.old_at <= environment_.now && cursors.old < tier.end) return cursors.old;
  return cursors.fresh < tier.end ? std::optional(cursors.fresh) : std::nullopt;
}

void Scrub::tick() {
  std::erase_if(cursors_, [this](const auto& each) {
    return environment_.tier(each.first) == nullptr || environment_.led_replica(each.first) == nullptr;
  });
  std::size_t damaged = 0;
  for (const auto& [partition, cursors] : cursors_) damaged += cursors.damaged.size();
  environment_.metrics.damaged_objects.set(static_cast<std::int64_t>(damaged));
  if (environment_.settings.scrub_bytes_per_second == 0) return;
  const Tiers& tiers = environment_.tiers;
  auto at = tiers.upper_bound(last_);
  for (std::size_t left = tiers.size(); left > 0; --left, ++at) {
    if (at == tiers.end()) at = tiers.begin();
    const Partition* const partition = environment_.led_replica(id_of(at->first));
    const auto offset = partition != nullptr ? due(*partition, at->second) : std::nullopt;
    if (!offset || running_ || paced_until_ > environment_.now) continue;
    last_ = at->first;
    begin({partition->id(), *offset});
  }
}

void Scrub::begin(Probe probe) {
  const Tier* const tier = environment_.tier(probe.partition);
  running_ = tier != nullptr && !tier->empty();
  if (!running_) return;
  probe.entry = {tier->manifest, true, tier->start, tier->end, tier->bytes, 0};
  descend(std::move(probe));
}

void Scrub::descend(Probe probe) {
  if (!probe.entry.page) return verify(probe);
  const std::string key = probe.entry.key;
  get_manifest_copy(environment_.bucket, key, key, [this, key, probe = std::move(probe)](Result<Manifest> first) {
    get_manifest_copy(
        environment_.bucket, key, spare_key(key),
        [this, probe, first = std::move(first)](const Result<Manifest>& spare) { compare(probe, first, spare); });
  });
}

void Scrub::compare(Probe probe, const Result<Manifest>& first, const Result<Manifest>& spare) {
  const Result<Manifest>& better = first ? first : spare;
  if (const Result<Manifest>& worse = first ? spare : first; !worse) {
    if (!better && !is_damage(better.error())) return failed(probe, better.error());
    if (!better || !is_damage(worse.error()) || probe.attempts + 1 < damage_confirmations)
      return failed(probe, worse.error());
    LOG(warning, "{}: one of the two copies of a list of objects is damaged, and both are written again: {}",
        environment_.name(probe.partition), worse.error().what);
    uploads_.repair(probe.partition, probe.offset);
  }
  const auto holding = entry_holding(*better, probe.offset);
  running_ = holding.has_value();  // or it was deleted meanwhile
  if (!holding) return;
  const Offset end = probe.entry.end;
  probe.entry = better->entries[*holding];
  probe.entry.end = std::min(probe.entry.end, end);
  descend(std::move(probe));
}

void Scrub::verify(const Probe& probe) {
  environment_.bucket.get(probe.entry.key, std::nullopt, [this, probe](Result<Buffer> got) {
    if (!got) return failed(probe, got.error());
    environment_.metrics.scrubbed_bytes.add(got->size());
    const auto verdict = std::make_shared<Status>(Ok{});
    environment_.bucket.compute(
        [verdict, entry = probe.entry, stored = std::make_shared<Buffer>(std::move(*got))] {
          *verdict = verify_object(entry, std::move(*stored));
        },
        [this, probe, verdict] { *verdict ? ended(probe, {}) : failed(probe, verdict->error()); });
  });
}

void Scrub::failed(Probe probe, const Error& error) {
  if (!is_damage(error)) {
    running_ = false;
    paced_until_ = environment_.now + environment_.settings.retry_pause_max;
  } else if (++probe.attempts < damage_confirmations) {
    begin(std::move(probe));
  } else {
    ended(probe, error.what);
  }
}

void Scrub::ended(const Probe& probe, const std::string& damage) {
  running_ = false;
  const Settings& settings = environment_.settings;
  const Entry& entry = probe.entry;
  const Instant now = environment_.now;
  if (!entry.page)
    paced_until_ =
        now + milliseconds(static_cast<std::int64_t>(entry.stored_bytes * 1000 / settings.scrub_bytes_per_second));
  const Partition* const partition = environment_.led_replica(probe.partition);
  const Tier* const tier = environment_.tier(probe.partition);
  if (partition == nullptr || tier == nullptr) return;
  Cursors& cursors = cursors_of(*partition, *tier);
  if (cursors.fresh == probe.offset) cursors.fresh = entry.end;
  if (cursors.old == probe.offset && cursors.old_at <= now) {
    constexpr std::uint64_t shares = 1'000'000;
    const std::uint64_t share = std::clamp<std::uint64_t>(entry.bytes * 1000 / (tier->bytes / 1000 + 1), 1, shares);
    cursors.old = entry.end;
    cursors.old_at =
        now + Duration{settings.scrub_period.value() / std::int64_t{shares} * static_cast<std::int64_t>(share)};
  }
  const auto covers = [&](const auto& each) { return each.first <= probe.offset && probe.offset < each.second.end; };
  const bool known = std::erase_if(cursors.damaged, covers) > 0;
  if (damage.empty() || cursors.damaged.size() >= damaged_max) return;
  const Offset base = std::max(entry.base, partition->log_start());
  const bool is_here = base >= partition->local_start();
  const bool heals = is_here || (!known && entry.key == tier->manifest);
  cursors.damaged[base] = {entry.end, damage, now + (heals ? settings.retry_pause_max : settings.upload_interval)};
  if (!known)
    LOG(error, "{}: offsets {} to {} are damaged in the bucket{}: {}", environment_.name(probe.partition), base.value(),
        entry.end.value() - 1, is_here ? ", and are uploaded again" : "", damage);
  // A lost manifest is replaced, even if only a part of its records can be uploaded again.
  if (is_here || entry.key == tier->manifest) uploads_.repair(probe.partition, probe.offset);
}

std::vector<std::string> Scrub::problems() const {
  std::vector<std::string> texts;
  for (const auto& [partition, cursors] : cursors_)
    for (const auto& [base, damage] : cursors.damaged)
      texts.push_back(fmt::format(
          "Offsets {} to {} of {} are damaged in the bucket: {}. Unless they are still on disk, put the object back "
          "from a copy of the bucket, or move consumers past them.",
          base.value(), damage.end.value() - 1, environment_.name(partition), damage.why));
  return texts;
}

}  // namespace edgelog::broker::tier
