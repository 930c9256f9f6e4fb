#include "ops/kafka/undeleted.h"

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::ops {

// docs/internals/formats.md describes the setting.
Result<Undeletion> undeletion_of(Cluster& cluster, const std::string& topic) {
  const auto settings = topic_settings(cluster, topic);
  if (!settings && settings.error().code == Code::timeout) return settings.error();
  Undeletion undeletion;
  const TopicSetting* const setting = settings ? find_named(*settings, "edgelog.previous.ids") : nullptr;
  if (!setting) return undeletion;
  std::string_view rest = setting->value, item;
  while (!rest.empty()) {
    item = text::take_until(rest, ',');
    const std::string bytes = text::from_hex(text::take_until(item, ':')).value_or("");
    if (bytes.size() == sizeof(Uuid))
      std::ranges::copy(as_bytes(bytes), undeletion.previous_ids.emplace_back().begin());
  }
  while (!item.empty() && !undeletion.previous_ids.empty())
    undeletion.ends.push_back(text::number_in<std::int64_t>(text::take_until(item, ':')));
  return undeletion;
}

}  // namespace edgelog::ops
