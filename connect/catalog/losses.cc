#include "connect/catalog/losses.h"

#include <algorithm>
#include <utility>

#include "common/text/numbers.h"

namespace edgelog::catalog {

void Losses::take(std::string_view agent, std::string_view record, WallMillis at, const fleet::AgentClaim& claim) {
  constexpr std::size_t text_max = 255;
  constexpr std::int64_t number_max = 253'402'300'800'000;  // The year 10000, and more events than any gap has.
  std::vector<json::Field> fields;
  reader_.clear(record.size(), 1);
  if (!reader_.read(record, fields)) fields.clear();  // It still counts as a gap of which nothing is known.
  const auto member = [&](std::string_view name) {
    const auto found = std::ranges::find(fields, name, &json::Field::name);
    return std::string(found == fields.end() || found->value.text.size() > text_max ? "" : found->value.text);
  };
  const auto number = [&](std::string_view name) {
    const auto value = text::to_number<std::int64_t>(member(name));
    return value && *value >= 0 && *value < number_max ? value : std::nullopt;
  };
  const std::string topic = member("stream") == "*" ? "" : member("stream");
  if (!topic.empty() && !topics_.contains(topic)) return;
  const WallMillis until{number("last_ts").value_or(std::clamp<std::int64_t>(at.value(), 0, number_max - 1))};
  lake::Gap gap{claim.site,     std::string(agent.size() > text_max ? "" : agent), topic, member("reason"), {}, until,
                number("count")};
  if (const auto first = number("first_ts"))
    gap.from = WallMillis{*first};
  else if (claim.until.value() > 0)
    gap.from = std::min(claim.until, until);
  if (const auto first = number("source_first"), last = number("source_last"); !gap.events && first && last)
    gap.events = std::max<std::int64_t>(0, *last - *first + 1);
  heard_.add(gap);
  has_news_ = true;
}

void Losses::start_again() { earlier_.merge(std::exchange(heard_, {})); }

void Losses::note_unread(const std::string& topic, WallMillis at) {
  if (std::exchange(unread_[topic], at) == at || at.value() == 0) return;
  lake::Gaps found;
  found.add({.topic = topic, .reason = "not_read", .until = at});
  earlier_.merge(found);
  has_news_ = true;
}

void Losses::set_unreadable(bool unreadable) {
  if (std::exchange(unreadable_, unreadable) != unreadable) has_news_ = true;
}

lake::Gaps Losses::rows() const {
  lake::Gaps all = earlier_;
  all.merge(heard_);
  if (unreadable_) all.add({.reason = lake::gaps_unreadable});
  return all;
}

}  // namespace edgelog::catalog
