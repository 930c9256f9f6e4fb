#include "streams/core/doubts.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>

#include "common/base/hash.h"

namespace edgelog::streams {
namespace {

constexpr Millis doubt_grows_for = 60'000, doubt_repeats_after = 3'600'000;
// A reader that has been stopped for so long has lost its offsets too.
constexpr Millis doubt_age_max = Millis{35} * 86'400'000;

std::string_view take_part(std::string_view& text, char end) {
  const std::string_view part = text.substr(0, text.find(end));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

Millis take_time(std::string_view& text, char end) {
  const std::string_view part = take_part(text, end);
  Millis time = 0;
  std::from_chars(part.data(), part.data() + part.size(), time);
  return std::clamp<Millis>(time, 0, end_of_time);
}

bool fits_checkpoint(std::string_view site) {
  return site.size() <= Doubts::site_bytes_max &&
         std::ranges::all_of(site, [](unsigned char c) { return c >= ' ' && c <= '~'; }) &&
         site.find_first_of("\"\\;") == std::string_view::npos;
}

}  // namespace

Doubts::Doubts(std::string_view doubts, std::string_view heard) {
  while (!doubts.empty() && own_.size() < count_max) {
    Doubt& doubt = own_.emplace_back();
    for (Millis* time : {&doubt.noted, &doubt.times.from, &doubt.times.to}) *time = take_time(doubts, ',');
    doubt.site = take_part(doubts, ';');
  }
  while (!heard.empty()) {
    const Millis noted = take_time(heard, ',');
    heard_[static_cast<std::uint32_t>(take_time(heard, ';'))] = noted;
  }
}

std::string Doubts::doubts_text() const {
  std::string text;
  for (const Doubt& each : own_)
    text += fmt::format("{},{},{},{};", each.noted, each.times.from, each.times.to,
                        fits_checkpoint(each.site) ? each.site : "");
  return text;
}

// The doubts of a writer that is left out are reported once more after a restart.
std::string Doubts::heard_text() const {
  std::vector<std::pair<Millis, std::uint32_t>> newest;
  for (const auto& [task, noted] : heard_) newest.emplace_back(noted, task);
  std::ranges::sort(newest, std::greater());
  newest.resize(std::min(newest.size(), writers_max));
  std::string text;
  for (const auto& [noted, task] : newest) text += fmt::format("{},{};", noted, task);
  return text;
}

bool Doubts::add(Doubt doubt, Millis now) {
  doubt.noted = own_.empty() ? now : std::max(now, own_.back().noted + 1);
  std::erase_if(own_, [&](const Doubt& each) { return now - each.noted > doubt_age_max; });
  // The first of a full list may include times that were never reported.
  for (auto each = own_.begin() + (own_.size() == count_max ? 1 : 0); each != own_.end(); ++each) {
    if (each->site != doubt.site || each->times.to < doubt.times.from || doubt.times.to < each->times.from) continue;
    const Range both = hull_of(each->times, doubt.times);
    if (both == each->times && now - each->noted < doubt_repeats_after) return false;
    if (now - each->noted >= doubt_grows_for) continue;
    doubt.times = both;
    own_.erase(each);
    break;
  }
  own_.push_back(std::move(doubt));
  if (own_.size() <= count_max) return true;
  own_[1].times = hull_of(own_[0].times, own_[1].times);
  if (own_[1].site != own_[0].site) own_[1].site.clear();
  own_.erase(own_.begin());
  return true;
}

std::vector<Doubt> Doubts::hear(std::string_view task, std::string_view doubts) {
  std::vector<Doubt> news = Doubts(doubts).own_;
  if (news.empty()) return news;
  Millis& heard = heard_[static_cast<std::uint32_t>(fnv1a(task))];
  std::erase_if(news, [&](const Doubt& each) { return each.noted <= heard; });
  if (!news.empty()) heard = news.back().noted;
  return news;
}

}  // namespace edgelog::streams
