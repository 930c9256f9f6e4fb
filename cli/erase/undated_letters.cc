#include "cli/erase/undated_letters.h"

#include <fmt/core.h>

#include "ops/adapters/terminal.h"
#include "ops/erase/finder.h"
#include "ops/model/format.h"
#include "ops/model/losses.h"

namespace edgelog::ops::erasing {
namespace {

Result<std::int64_t> count_shown_letters(Cluster& cluster, const std::string& topic,
                                         const std::vector<lake::Request>& requests) {
  const auto erasures = TAKE(with_reach_in_log(cluster, topic, requests));
  auto ranges = TAKE(whole_log(cluster, topic));
  Finder finder(cluster.options(), topic, erasures);
  TRY(finder.search_log(cluster, ranges, [&] {
    show_progress(fmt::format("Searched {} of {}", plural(finder.found().searched, "dead letter"), topic));
    return true;
  }));
  return std::ssize(finder.found().shown);
}

}  // namespace

Result<Remainders> remainders_of_spared_letters(Cluster& cluster, std::vector<lake::Request> requests) {
  for (lake::Request& request : requests) request.from = request.to = std::nullopt;
  Remainders remainders;
  for (const Topic& topic : std::vector(cluster.topics())) {
    if (!is_dead_letter_topic(topic.name)) continue;
    const auto letters = TAKE(count_shown_letters(cluster, topic.name, requests));
    if (letters > 0)
      remainders.push_back(
          {fmt::format("{} in {} with the value, but a time that is unknown or outside the period",
                       plural(letters, "dead letter"), topic.name),
           Remainder::End::by_step,
           fmt::format("if `edgelog consume {0}` shows that they are this person's, repeat the command for {0} alone, "
                       "without --from and --to",
                       topic.name)});
  }
  return remainders;
}

}  // namespace edgelog::ops::erasing
