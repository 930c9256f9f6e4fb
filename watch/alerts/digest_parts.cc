#include "watch/alerts/digest_parts.h"

#include <fmt/core.h>

#include "ops/model/format.h"
#include "watch/alerts/sensing.h"
#include "watch/alerts/wording.h"

namespace edgelog::ops::watch {
namespace {

// Empty for the alarm of a rule, whose field may raise a danger too.
std::string field_to_quiet(const Notice& alarm, std::string_view key, const DetectorTable& table) {
  if (alarm.alarm.channel <= 0) return std::string(alarm_row(alarm.subject).quiet_field);
  const auto found = table.by_key.find(key);
  if (found == table.by_key.end()) return "";
  for (const Detector& detector : found->second)
    if (detector.rule == 0 && signal_of(key, detector, Signal::Says::on).channel == alarm.alarm.channel)
      return detector.field;
  return "";
}

Digest::Noisy noisy_entry(const Series& series, const DetectorTable& table, std::int64_t wall_ms) {
  const Notice& alarm = series.newest;
  ASSERT(!alarm.is_urgent());  // A7
  const std::string key(detector_key(alarm.event ? alarm.event->key.value_or("") : ""));
  std::string where = key.empty() ? alarm.site : key;
  if (!alarm.device.empty()) where = fmt::format("{} ({})", alarm.device, where);
  if (const std::string building = building_label(alarm, "name"); !building.empty()) where += " in " + building;
  Digest::Noisy entry;
  entry.what = fmt::format("{} at {}: {} in {}", alarm.subject, where, plural(series.onsets, "time"),
                           duration_text(wall_ms - series.began_ms));
  const std::string field = field_to_quiet(alarm, key, table);
  // A star in a device's name would make the rule a pattern, and a stranger's key is that of another site's device.
  if (!key.empty() && !field.empty() && key.find('*') == std::string::npos && !alarm.alarm.stranger)
    entry.command = fmt::format("edgelog device set {} --field {} --alarm none", shell_word(key), shell_word(field));
  return entry;
}

void add_noisy(Digest& digest, const Audience& audience, const DigestSources& sources, std::int64_t wall_ms) {
  constexpr std::size_t named_max = 20;
  std::vector<const Series*> noisy;
  for (const auto& [key, series] : sources.repeats.all())
    if (series.is_for_digest(wall_ms) && audience.wants(series.newest) &&
        !sources.facts.mutes.would_hide_next(series.newest, wall_ms))
      noisy.push_back(&series);
  std::ranges::stable_sort(noisy, std::greater{}, [wall_ms](const Series* series) {
    return series->onsets / ((wall_ms - series->began_ms + Series::day_ms / 2) / Series::day_ms);
  });
  digest.noisy = std::ssize(noisy);
  noisy.resize(std::min(noisy.size(), named_max));
  for (const Series* series : noisy) digest.noisiest.push_back(noisy_entry(*series, sources.detectors, wall_ms));
}

void add_on_record(Digest& digest, const Audience& audience, const DigestSources& sources, std::int64_t wall_ms) {
  const auto add = [&](const std::string& title, const Finding& finding) {
    if (!audience.covers(finding.site, labels_of(sources.facts.sites, finding.site))) return;
    if (sources.facts.mutes.mutes(finding.site, Level::warning, wall_ms)) return;
    if (++digest.on_record <= std::int64_t{Digest::names_max})
      digest.record_lines.push_back(fmt::format("{}: {}", title, finding.text()));
  };
  // The id of a change is about its time. Programs have had the fault itself.
  for (const auto& [key, fault] : sources.faults.notices())
    if (audience.people && fault.open && wall_ms - fault.opened_id < Series::day_ms &&
        fault.alert_class() == AlertClass::record)
      add(fault.title(), {fault.kind, fault.subject, fault.note, unknown, "", fault.site});
  for (const Finding& mishap : sources.mishaps) add(label(mishap.kind), mishap);
}

// A site's devices become unheard in the order of their last events, so one time says which of them were listed.
std::string unheard_memo(const Audience& audience, const Digest::Unheard& device) {
  return fmt::format("{}/{}/unheard", audience.id, device.site);
}

// The oldest come first. Those with the same time stay together, since the memo could not tell them apart.
void choose_unheard(Digest& digest, const Audience& audience, Journal& faults) {
  std::vector<Digest::Unheard>& all = digest.unheard;
  std::erase_if(all,
                [&](const Digest::Unheard& one) { return one.last_ms <= faults.memo(unheard_memo(audience, one)); });
  std::ranges::stable_sort(all, {}, &Digest::Unheard::last_ms);
  if (all.size() <= Digest::names_max) return;
  const std::int64_t until_ms = all[Digest::names_max - 1].last_ms;
  digest.unheard_later = static_cast<std::int64_t>(
      std::erase_if(all, [until_ms](const Digest::Unheard& one) { return one.last_ms > until_ms; }));
}

}  // namespace

void complete_digest(Digest& digest, const Audience& audience, const DigestSources& sources, std::int64_t wall_ms) {
  choose_unheard(digest, audience, sources.faults);
  if (audience.people || audience.hears_all()) add_noisy(digest, audience, sources, wall_ms);
  // Notes ask for nothing, so people get them only along with something that does.
  if (audience.hears_all() && !(audience.people && digest.empty())) add_on_record(digest, audience, sources, wall_ms);
}

bool is_digest_due(Journal& faults, const Audience& audience, const Digest& digest, std::int64_t pause_ms, Now now) {
  const std::int64_t since_last_ms = std::abs(now.wall_ms - faults.memo(audience.id + "/digest"));
  if (digest.overdue == 0) faults.set_memo(audience.id + "/overdue", 0);
  const bool has_changed = digest.overdue != faults.memo(audience.id + "/overdue");
  return since_last_ms >= Series::day_ms || (has_changed && since_last_ms >= pause_ms);
}

void note_digest_sent(Journal& faults, const Audience& audience, const Digest& digest, std::int64_t wall_ms) {
  faults.set_memo(audience.id + "/digest", wall_ms);
  faults.set_memo(audience.id + "/overdue", digest.overdue);
  for (const Digest::Unheard& device : digest.unheard) {
    const std::string name = unheard_memo(audience, device);
    faults.set_memo(name, std::max(faults.memo(name), device.last_ms));
  }
}

}  // namespace edgelog::ops::watch
