#include "cli/commands/more_partitions.h"

#include <fmt/core.h>

#include <algorithm>

#include "ops/kafka/mirrors.h"
#include "ops/kafka/scan.h"

namespace edgelog::ops::cli {

Result<std::string> effect_of_more_partitions(Cluster& cluster, const std::string& topic,
                                              const std::vector<TopicSetting>& settings) {
  constexpr std::string_view remedy = "Create a topic with --partitions and --compact instead";
  // A source creates its topic compacted, so a short search will do, and may fail.
  if (const auto source = mirroring_source(cluster, topic, 10); source && !source->empty())
    return Error{Code::unsupported,
                 fmt::format("the source {} mirrors a table into {}. With more partitions, a row's old records would "
                             "stay in another partition than its new ones, so deleted rows would come back. {}, and "
                             "name it as the source's `topic`",
                             *source, topic, remedy)};
  if (is_compacted(settings)) {
    const auto ranges = TAKE(ranges_since(cluster, topic, at_start));
    if (std::ranges::any_of(ranges, [](const Range& range) { return range.size() > 0; }))
      return Error{
          Code::unsupported,
          fmt::format("{} is compacted, and has records. With more partitions, a key's old value would stay in "
                      "another partition than its new one, and readers could not tell which counts. {}, and "
                      "write the keys to it again",
                      topic, remedy)};
  }
  return std::string(
      "Existing sites keep their partition, so only new sites use the added ones. The keys of other writers may move.");
}

}  // namespace edgelog::ops::cli
