#include "cloud-broker/restore/drivers/verify.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cloud-broker/restore/drivers/histories.h"
#include "cloud-broker/restore/drivers/survey.h"

namespace edgelog::restore {
namespace {

constexpr int verify_rounds_max = 3;
constexpr std::size_t objects_read_at_once = 8;  // Each may take 16 MiB.

class Verifier {
 public:
  Verifier(const BucketAccess& access, const VerifyProgress& progress) : access_(access), progress_(progress) {}

  // Objects that were intact in an earlier round are not read again.
  Result<VerifyReport> check(const Findings& findings) {
    report_ = {findings.timeline.name};
    std::vector<std::pair<std::string, broker::Tier>> all;
    for (const Histories* const histories : {&findings.newest, &findings.unknown})
      for (const auto& [partition, history] : *histories) {
        all.emplace_back(partition_name(findings.metadata.controller, partition), history.tier);
        if (!history.producers_damage.empty()) report_.warnings.push_back(history.producers_damage);
      }
    for (const auto& [id, aside] : findings.metadata.controller.asides())
      for (const broker::Aside::Part& part : aside.parts)
        if (!aside.purged && !part.tier.empty())
          all.emplace_back(fmt::format("{}-{} (deleted, {})", aside.name, part.index.value(), id), part.tier);
    total_ = 0;
    for (const auto& [name, latest] : all) total_ += static_cast<std::int64_t>(latest.stored_bytes);
    for (const auto& [name, latest] : all) TRY(check_partition(name, latest));
    if (!findings.timeline.damage.empty()) report_.warnings.push_back(findings.timeline.damage);
    TRY(check_copies(findings.timeline.backup->key));
    return report_;
  }

 private:
  Status check_partition(const std::string& name, const broker::Tier& latest) {
    ++report_.partitions;
    report_.events += latest.end - latest.start;
    // The manifest is read like a page that has all offsets.
    tier::Manifest root;
    root.entries.push_back({latest.manifest, true, latest.start, latest.end});
    Losses losses;
    std::vector<tier::Entry> objects;
    TRY(visit_objects(access_.bucket, root, latest.start, losses, [&objects](const tier::Entry& entry) -> Status {
      objects.push_back(entry);
      return Ok{};
    }));
    if (losses.empty()) TRY(check_copies(latest.manifest));
    for (std::size_t first = 0; first < objects.size(); first += objects_read_at_once)
      TRY(check_objects(std::span(objects).subspan(first, std::min(objects_read_at_once, objects.size() - first)),
                        losses));
    std::ranges::sort(losses, {}, &Loss::base);
    for (Loss& loss : losses)
      report_.damaged.push_back({name, {std::max(loss.base, latest.start), loss.end, loss.why}});
    return Ok{};
  }

  Status check_objects(std::span<const tier::Entry> objects, Losses& losses) {
    std::vector<Losses> found(objects.size());
    TRY(access_.in_parallel(objects.size(), [&](std::size_t index) -> Status {
      if (intact_.contains(objects[index].key)) return Ok{};
      const auto object = fetch_batches(access_.bucket, objects[index]);
      return object ? Status(Ok{}) : note_loss(found[index], objects[index], object.error());
    }));
    for (std::size_t index = 0; index < objects.size(); ++index) {
      if (found[index].empty()) intact_.insert(objects[index].key);
      losses.insert(losses.end(), found[index].begin(), found[index].end());
      ++report_.objects;
      report_.bytes += static_cast<std::int64_t>(objects[index].stored_bytes);
    }
    progress_(report_.bytes, total_);
    return Ok{};
  }

  // A running cluster writes and deletes the two copies one after the other, so a missing one proves nothing.
  Status check_copies(const std::string& key) {
    const auto first = persistently([&] { return access_.bucket.get(key); });
    const auto spare = persistently([&] { return access_.bucket.get(tier::spare_key(key)); });
    if (first && spare && first->bytes != spare->bytes)
      report_.warnings.push_back(fmt::format("one of the two copies of {} is damaged", key));
    return Ok{};
  }

  const BucketAccess& access_;
  const VerifyProgress& progress_;
  VerifyReport report_;
  std::set<std::string> intact_;
  std::int64_t total_ = 0;
};

}  // namespace

Result<VerifyReport> verify(const BucketAccess& access, const std::string& generation, const VerifyProgress& progress) {
  Verifier verifier(access, progress);
  for (int round = 1;; ++round) {
    const auto findings = TAKE(survey(access, nullptr, generation));
    auto report = verifier.check(findings);
    if (!report || report->damaged.empty() || round == verify_rounds_max) return report;
    // A running cluster may have merged or expired what seems to be missing.
    const auto moved = TAKE(has_moved_on(access.bucket, findings));
    if (!moved) return report;
  }
}

}  // namespace edgelog::restore
