#include "cli/commands/call.h"

#include <fmt/core.h>

#include <cstdlib>

#include "common/config/quantity.h"
#include "common/text/iso8601.h"
#include "ops/kafka/options.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::cli {
namespace {

std::optional<std::int64_t> parse_time(const std::string& given, std::int64_t now_ms) {
  if (given == "start") return at_start;
  if (given == "end") return at_end;
  if (const auto age = config::parse_duration(given); age && given != "0")
    return std::max<std::int64_t>(0, now_ms - to_millis(*age));
  const std::size_t colon = given.find(':');
  const bool today = colon == 1 || colon == 2;
  const std::string written =
      today ? local_time_text(now_ms).substr(0, 11) + std::string(2 - colon, '0') + given : given;
  const auto moment = text::parse_iso8601(written);
  if (!moment) return std::nullopt;
  const std::int64_t ms = moment->wall().value();
  return std::max<std::int64_t>(0, moment->offset_minutes ? ms : from_local_time(ms));
}

}  // namespace

std::string Call::text(const std::string& flag, const std::string& fallback) const {
  return has(flag) ? std::prev(flags.upper_bound(flag))->second : fallback;
}

std::vector<std::string> Call::texts(const std::string& flag) const {
  std::vector<std::string> all;
  for (auto [given, end] = flags.equal_range(flag); given != end; ++given) all.push_back(given->second);
  return all;
}

Status Call::number(const std::string& flag, std::int64_t& target, std::pair<std::int64_t, std::int64_t> range) const {
  if (!has(flag)) return Ok{};
  const auto value = config::parse_integer(text(flag));
  if (!value || *value < range.first || *value > range.second)
    return Error{Code::invalid, fmt::format("--{}: expected a number from {} to {}, got \"{}\"", flag, range.first,
                                            range.second, text(flag))};
  target = *value;
  return Ok{};
}

Status Call::time(const std::string& flag, std::int64_t& target) const {
  if (!has(flag)) return Ok{};
  const auto moment = parse_time(text(flag), io::wall_now().value());
  if (!moment)
    return Error{Code::invalid, fmt::format("--{}: expected an age (15m, 2h, 7d), a time (09:30, 2026-12-17, "
                                            "2026-12-17T09:30:00Z), start or end, got \"{}\"",
                                            flag, text(flag))};
  target = *moment;
  return Ok{};
}

Status Call::connect(const std::string& topic) {
  const auto timeout = config::parse_duration(text("timeout", "10s"));
  if (!timeout || *timeout < milliseconds(100) || *timeout > seconds(3600))
    return Error{Code::invalid, fmt::format("--timeout: expected 100ms to 1h, got \"{}\"", text("timeout"))};
  const ClusterSettings settings{text("brokers"), *timeout, text("kafka-config"), true};
  auto options = TAKE(cluster_options(settings));
  options.bulk = bulk;
  options.warn = [](const std::string& line) { tell("edgelog: " + line); };
  for (const std::string& warning : options.security.warnings) tell("edgelog: " + warning);
  cluster_ = std::make_unique<Cluster>(options);
  if (const Status reached = cluster_->refresh(topic); !reached)
    return Error{Code::io, fmt::format("{} ({})", reached.error().what, connection_advice(settings))};
  if (!topic.empty()) TRY(cluster_->topic(topic));
  return Ok{};
}

Status Call::await_cluster() {
  Status status = connect();
  if (status || !cluster_ || !has("timeout")) return status;
  return cluster_->retrying([this] { return cluster_->refresh(); });
}

Result<Snapshot> Call::survey(SurveyParts parts, const std::string& topic) {
  if (!cluster_) TRY(connect(topic));
  const auto progress = [](const std::string& name, std::int64_t left) {
    show_progress(fmt::format("Reading {}: {} left", name, plural(left, "record")));
    return true;
  };
  parts.waits = true;
  auto snapshot = Survey(cluster(), parts, progress).take();
  if (!snapshot) return snapshot;
  if (!topic.empty()) TRY(cluster_->topic(topic));
  for (const std::string& reason : snapshot->unreadable) tell_incomplete(reason);
  return snapshot;
}

void Call::tell_incomplete(const std::string& reason) {
  tell("edgelog: the result is incomplete: " + reason);
  exit_code = 1;
}

Status Call::confirmed(const std::string& consequence) const {
  return has("yes") ? Ok{} : confirm(consequence, words.at(0));
}

Status Call::done(const std::string& sentence,
                  std::initializer_list<std::pair<const char*, std::int64_t>> figures) const {
  if (!has("json")) {
    print_line(printable(sentence));
    return Ok{};
  }
  return print_json([&](Document& out) {
    if (!words.empty()) out.put("name", words[0]);
    out.put("message", sentence);
    for (const auto& [name, value] : figures) out.put(name, value);
  });
}

Status print_json(const Members& members) {
  print_line(printable_json(document(members)));
  return Ok{};
}

}  // namespace edgelog::ops::cli
