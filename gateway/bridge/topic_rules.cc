#include "gateway/bridge/topic_rules.h"

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/wildcard.h"
#include "common/uplink/names.h"

namespace edgelog::gateway {

Result<TopicRule> parse_topic_rule(std::string_view text) {
  TopicRule rule;
  const auto colon = text.find(':');
  rule.pattern = std::string(text.substr(0, colon));
  std::string plain = rule.pattern;
  std::replace(plain.begin(), plain.end(), '*', 'x');
  if (!uplink::valid_topic(plain)) return Error{Code::invalid, "expected a topic's name, with * for any characters"};
  if (colon == std::string_view::npos) return rule;
  rule.partitions = text::to_number<std::int32_t>(text.substr(colon + 1)).value_or(0);
  if (rule.partitions < 1 || rule.partitions > 10'000)
    return Error{Code::invalid, "expected a number of partitions, 1 to 10000, after the colon"};
  if (plain != rule.pattern) return Error{Code::invalid, "expected one topic's name before a number of partitions"};
  return rule;
}

bool matches(std::string_view pattern, std::string_view name) { return text::matches_wildcards(pattern, name); }

bool allows(const std::vector<TopicRule>& rules, std::string_view name) {
  return std::any_of(rules.begin(), rules.end(), [&](const TopicRule& rule) { return matches(rule.pattern, name); });
}

bool names(const std::vector<TopicRule>& rules, std::string_view name) {
  return std::any_of(rules.begin(), rules.end(),
                     [&](const TopicRule& rule) { return rule.pattern != any_topic && matches(rule.pattern, name); });
}

}  // namespace edgelog::gateway
