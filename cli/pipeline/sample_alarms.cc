#include "cli/pipeline/sample_alarms.h"

#include <fmt/format.h>

#include "cli/pipeline/plan.h"
#include "common/record/builder.h"
#include "ops/adapters/zones.h"
#include "watch/alerts/sensing.h"

namespace edgelog::ops::applying {
namespace {

class SampleWatcher {
 public:
  SampleWatcher(const Folder& folder, const DeviceRecords& rules) {
    sensing_.use_zones(minutes_in_zone);
    for (const auto& [key, value] : rules)
      if (value) sensing_.load({.record = {.key = as_bytes(key), .value = as_bytes(*value)}});
    for (const cli::PlannedSite& site : folder.sites)
      sites_[site.row.agent].labels = std::make_shared<const fleet::Labels>(site.row.labels);
  }

  // An event arrives at its own time, or together with a later one that came before it.
  void read(const SampleEvent& sample, bool from_agent) {
    now_ms_ = std::max(now_ms_, sample.time_ms);
    sites_.try_emplace(sample.key.substr(0, sample.key.find('/')));
    std::vector<record::HeaderView> headers;
    headers.reserve(sample.headers.size());
    for (const auto& [name, value] : sample.headers) headers.push_back({name, as_bytes(value)});
    record::BatchBuilder builder;
    builder.append(now_ms_, as_bytes(sample.key), as_bytes(sample.value), headers);
    const Buffer batch = builder.finish({}, compressor_);
    record::Scratch scratch;
    auto records = record::open_records(batch, *record::parse_header(batch), scratch, batch.size());
    EventView event{.offset = next_offset_++, .time_ms = now_ms_, .record = {}, .from_agent = from_agent};
    const bool is_read = records && records->next(event.record);
    ASSERT(is_read);
    const watch::Origin origin{sample.topic, 1};
    if (from_agent) sensing_.read(event, origin, sites_, {now_ms_, now_ms_}, emit_);
    if (!watch::SignalReader::may_raise(event)) return;
    for (const watch::Signal& signal : signals_.read(event))
      if (signal.from_query || !sensing_.table().rules.quiet(sample.key, sample.topic, signal.title))
        emit_(event, origin, signal);
  }

  // The first pass finds the waits that have ended, and the second one raises their alarms.
  std::set<std::string> finish() {
    constexpr std::int64_t year_ms = 366 * 86'400'000LL;
    for (const std::int64_t at_ms : {now_ms_ + year_ms, now_ms_ + 2 * year_ms})
      sensing_.pass(sites_, {at_ms, at_ms}, emit_);
    return std::move(alarms_);
  }

 private:
  watch::Sensing sensing_;
  watch::SignalReader signals_;
  Presences sites_;
  record::Compressor compressor_;
  std::int64_t now_ms_ = 0, next_offset_ = 0;
  std::set<std::string> alarms_;
  const watch::Sensing::Emit emit_ = [this](const EventView& cause, const watch::Origin&, const watch::Signal& signal) {
    if (signal.says == watch::Signal::Says::on || signal.says == watch::Signal::Says::happened)
      alarms_.insert(fmt::format("{}: {}", signal.key.empty() ? cause.key() : signal.key, signal.title));
  };
};

}  // namespace

Result<std::set<std::string>> alarms_of(const Folder& folder, const std::vector<SampleEvent>& events,
                                        const std::vector<SampleEvent>& results) {
  const auto rules = TAKE(records_of_rules(folder));
  SampleWatcher watcher(folder, rules);
  for (const SampleEvent& event : events) watcher.read(event, true);
  for (const SampleEvent& result : results) watcher.read(result, false);
  return watcher.finish();
}

}  // namespace edgelog::ops::applying
