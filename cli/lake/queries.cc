#include "cli/lake/queries.h"

#include <algorithm>

#include "common/config/quantity.h"
#include "common/json/object.h"
#include "common/text/strings.h"
#include "ops/kafka/groups.h"

namespace edgelog::ops::cli {
namespace {

// `grid` is a text such as "1h every 5m". Windows of weeks or months are no duration, but their results state their
// end.
std::int64_t window_ms_of(std::string_view grid) {
  const auto length = config::parse_duration(text::take_until(grid, ' '));
  return length ? to_millis(*length) : 0;
}

// `path` has the topics on the way, since queries may feed each other in a circle.
// NOLINTNEXTLINE(misc-no-recursion): `path` limits it.
std::optional<lake::ResultSpan> span_along(const std::vector<QueryLink>& links, std::vector<std::string> path) {
  std::optional<lake::ResultSpan> widest;
  for (const QueryLink& link : links) {
    if (link.to != path.back()) continue;
    std::int64_t earlier_ms = 0;
    for (const std::string& input : link.from) {
      if (std::ranges::find(path, input) != path.end()) continue;
      path.push_back(input);
      earlier_ms = std::max(earlier_ms, span_along(links, path).value_or(lake::ResultSpan{}).back_ms);
      path.pop_back();
    }
    const lake::ResultSpan known = widest.value_or(lake::ResultSpan{});
    widest = {std::max(known.back_ms, link.span.back_ms + earlier_ms), std::max(known.window_ms, link.span.window_ms)};
  }
  return widest;
}

// A request may name a path such as guest.mail, a sibling such as name_text, or a part of the key.
bool is_field_of(const std::string& field, const std::string& column) {
  if (column == "key" && field == "device") return true;
  return column == "*" || field == column || field.starts_with(column + '.') || field.starts_with(column + '_');
}

}  // namespace

Result<std::vector<QueryLink>> read_query_links(Cluster& cluster, const std::vector<Group>& groups) {
  std::vector<QueryLink> links;
  for (const Group& group : groups) {
    if (!group.name.starts_with(query_group_prefix)) continue;
    const auto texts = TAKE(read_offset_metadata(cluster, group.name));
    QueryLink link{group.name.substr(query_group_prefix.size()), group.topics};
    for (const auto& [topic, metadata] : texts)
      if (const auto stored = json::Object::parse(metadata); stored && stored->has("to")) {
        // Results that came from a former input may still be there.
        if (std::ranges::count(link.from, topic) == 0) link.from.push_back(topic);
        link.to = stored->text("to");
        link.carried = text::split(text::lower_case(stored->text("carried")), ',');
        link.grid = stored->text("windows");
        link.span = {std::clamp<std::int64_t>(stored->integer("back"), 0, lake::span_ms_max), window_ms_of(link.grid)};
      }
    if (!link.to.empty()) links.push_back(std::move(link));
  }
  return links;
}

std::optional<lake::ResultSpan> span_of_results(const std::vector<QueryLink>& links, const std::string& topic) {
  return span_along(links, {topic});
}

bool carries_field(const std::vector<QueryLink>& links, const std::string& topic,
                   std::optional<std::string_view> field) {
  const auto is_wanted = [&](const std::string& column) {
    return !field || is_field_of(text::lower_case(*field), column);
  };
  return std::ranges::any_of(links, [&](const QueryLink& link) {
    return std::ranges::any_of(link.carried, is_wanted) &&
           (link.to == topic || std::ranges::count(topics_downstream(links, {link.to}), topic) > 0);
  });
}

std::vector<std::string> topics_downstream(const std::vector<QueryLink>& links,
                                           const std::vector<std::string>& topics) {
  std::vector<std::string> reached = topics;
  for (std::size_t i = 0; i < reached.size(); ++i)
    for (const QueryLink& link : links)
      if (std::ranges::find(link.from, reached[i]) != link.from.end() &&
          std::ranges::find(reached, link.to) == reached.end())
        reached.push_back(link.to);
  return {reached.begin() + std::ssize(topics), reached.end()};
}

}  // namespace edgelog::ops::cli
