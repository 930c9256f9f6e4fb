#include "edge-agent/mapping/topic_pattern.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t levels_max = 32;

// MQTT 5, 4.7.1.1: a level may be empty, so "/a" has two.
std::size_t level_count(std::string_view topic) { return 1 + static_cast<std::size_t>(std::ranges::count(topic, '/')); }

}  // namespace

Result<TopicPattern> TopicPattern::parse(std::string_view text) {
  TopicPattern pattern;
  pattern.text_ = text;
  bool many = false;
  const std::size_t count = level_count(text);
  if (text.empty() || count > levels_max) return Error{Code::invalid, fmt::format("'{}': malformed", text)};
  for (std::string_view rest = text; pattern.levels_.size() < count;) {
    const std::string_view level = text::take_until(rest, '/');
    Level parsed{Level::Kind::literal, std::string(level)};
    if (level.size() >= 2 && level.front() == '{' && level.back() == '}') {
      parsed.text = level.substr(1, level.size() - 2);
      parsed.kind = Level::Kind::one;
      if (parsed.text.ends_with("...")) {
        parsed.text.resize(parsed.text.size() - 3);
        parsed.kind = Level::Kind::many;
        if (std::exchange(many, true)) return Error{Code::invalid, fmt::format("'{}': more than one '...'", text)};
      }
      if (parsed.text.empty()) return Error{Code::invalid, fmt::format("'{}': an empty name", text)};
      if (pattern.has(parsed.text)) return Error{Code::invalid, fmt::format("'{}': a name twice", text)};
    }
    if (parsed.text.find_first_of("+#{}") != std::string::npos)
      return Error{Code::invalid, fmt::format("'{}': '+', '#' and braces within a level have no meaning here", text)};
    pattern.levels_.push_back(std::move(parsed));
  }
  return pattern;
}

bool TopicPattern::has(std::string_view name) const {
  return std::any_of(levels_.begin(), levels_.end(),
                     [&](const Level& l) { return l.kind != Level::Kind::literal && l.text == name; });
}

bool TopicPattern::has_device_at(std::size_t level) const {
  return level < levels_.size() && levels_[level].kind == Level::Kind::one && levels_[level].text == "device";
}

std::optional<std::string_view> TopicPattern::text_before_device() const {
  const std::string_view text = text_, before = text.substr(0, text.find('{'));
  return text.substr(before.size()).starts_with("{device}") ? std::optional(before) : std::nullopt;
}

bool TopicPattern::match(std::string_view topic, Captures& captures, std::size_t device_levels) const {
  captures.values.clear();
  const std::size_t count = level_count(topic), needed = levels_.size() + device_levels - 1;
  if (count < needed) return false;
  std::string_view rest = topic;
  bool many = false;
  for (const Level& level : levels_) {
    const std::string_view before = rest;
    std::string_view value = text::take_until(rest, '/');
    if (level.kind == Level::Kind::literal) {
      if (value != level.text) return false;
      continue;
    }
    const bool is_many = level.kind == Level::Kind::many;
    many = many || is_many;
    // `...` takes what the levels after it leave over.
    for (std::size_t extra = is_many                  ? count - needed
                             : level.text == "device" ? device_levels - 1
                                                      : 0;
         extra > 0; --extra) {
      const std::string_view more = text::take_until(rest, '/');
      value = before.substr(0, static_cast<std::size_t>(more.data() + more.size() - before.data()));
    }
    if (!is_many && value.empty()) return false;
    captures.values.emplace_back(level.text, value);
  }
  return many || count == needed;
}

std::string TopicPattern::filter() const {
  std::string filter;
  for (const Level& level : levels_) {
    if (&level != &levels_.front()) filter += '/';
    if (level.kind == Level::Kind::many) return filter + "#";
    filter += level.kind == Level::Kind::one ? "+" : level.text;
  }
  return filter;
}

bool filters_meet(std::string_view one, std::string_view other) {
  for (bool one_ends = one.empty(), other_ends = other.empty();;) {
    const std::size_t one_size = one.size(), other_size = other.size();
    const std::string_view a = text::take_until(one, '/'), b = text::take_until(other, '/');
    if (a == "#" || b == "#") return true;
    if (one_ends || other_ends) return one_ends && other_ends;
    if (a != b && a != "+" && b != "+") return false;
    one_ends = a.size() == one_size;
    other_ends = b.size() == other_size;
  }
}

}  // namespace edgelog::agent
