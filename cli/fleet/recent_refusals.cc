#include "cli/fleet/recent_refusals.h"

#include <algorithm>

#include "common/uplink/names.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::cli {
namespace {

constexpr std::int64_t refusals_hour_ms = 3'600'000, refusals_span_ms_min = 10'000, letters_read_max = 200'000;
constexpr std::size_t refusing_inputs_max = 32, refusing_name_bytes_max = 128;

Status read_letters_since(Cluster& cluster, std::int64_t since_ms, const Reader::Visit& visit) {
  const std::string topic(uplink::dead_letter_topic);
  if (!cluster.topic(topic)) return Ok{};
  const auto firsts = offsets_at(cluster, topic, since_ms), ends = offsets_at(cluster, topic, at_end);
  TRY(firsts);
  TRY(ends);
  Reader reader(cluster);
  for (std::size_t i = 0; i < std::min(firsts->size(), ends->size()); ++i) {
    const std::int64_t end = (*ends)[i], first = std::max((*firsts)[i], end - letters_read_max);
    for (Range range{PartitionIndex{static_cast<std::int32_t>(i)}, first, end}; range.size() > 0;)
      TRY(reader.read_retrying(topic, range, visit));
  }
  return Ok{};
}

// The letters of a failed trial must not excuse the next one. The site's report is newer than that trial.
bool is_of_kept_version(const KnownSite& site, std::int64_t time_ms) {
  if (!site.record) return false;
  const fleet::UpgradeState state = site.record->report.upgrade.state;
  return state == fleet::UpgradeState::none ||
         (state != fleet::UpgradeState::trial && time_ms > site.record->received_ms);
}

}  // namespace

std::map<std::string, fleet::UsualRefusals> recent_refusals(Cluster& cluster, const SiteLog& log) {
  struct Letters {
    std::int64_t count = 0, first_ms = INT64_MAX;
  };
  std::map<std::string, std::map<std::string, Letters>> found;
  const std::int64_t now_ms = io::wall_now().value(), since_ms = now_ms - refusals_hour_ms;
  const Status read = read_letters_since(cluster, since_ms, [&](const EventView& letter) {
    const json::Object fields = json::Object::parse(letter.value()).value_or(json::Object());
    const std::string agent = fields.text("agent"), input = fields.text("input", refusing_name_bytes_max);
    if (input.empty() || letter.time_ms < since_ms || !is_of_kept_version(log.site(agent), letter.time_ms)) return true;
    auto& inputs = found[agent];
    if (inputs.size() >= refusing_inputs_max && !inputs.contains(input)) return true;
    Letters& letters = inputs[input];
    letters = {letters.count + 1, std::min(letters.first_ms, letter.time_ms)};
    return true;
  });
  if (!read)
    tell(read.error().what + "; at a site of 0.6, an input that has always refused everything will fail the trial");
  std::map<std::string, fleet::UsualRefusals> usual;
  for (const auto& [agent, inputs] : found)
    for (const auto& [input, letters] : inputs)
      if (letters.count > 2)  // Fewer are strays, and show no rate.
        usual[agent][input] =
            letters.count * refusals_hour_ms / std::max(now_ms - letters.first_ms, refusals_span_ms_min);
  return usual;
}

}  // namespace edgelog::ops::cli
