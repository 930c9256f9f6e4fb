#include "tests/bench/fleet.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/record/builder.h"
#include "common/record/crc32c.h"
#include "common/uplink/names.h"

namespace edgelog::bench {
namespace {

constexpr std::uint32_t window_max = 5;
// Of a record batch, version 2.
constexpr std::size_t crc_at = 17, checked_from = 21, producer_at = 43, sequence_at = 53;

Buffer sample_batch(std::int32_t events) {
  record::BatchBuilder builder;
  for (std::int32_t i = 0; i < events; ++i)
    builder.append(1'766'000'000'000 + i * 1000, as_bytes(fmt::format("house/thermostat-{}", i % 20)),
                   as_bytes(fmt::format(R"({{"temperature":{}.{:02},"setpoint":21.0,"heating":{},"battery":{}}})",
                                        18 + i * 7 % 6, i * 37 % 100, i % 3 == 0, 60 + i / 50 % 40)));
  record::Compressor compressor;
  return builder.finish({.codec = record::Codec::gzip,
                         .producer_id = ProducerId{1},
                         .producer_epoch = uplink::event_epoch,
                         .base_sequence = Sequence{0}},
                        compressor);
}

}  // namespace

std::string SyntheticFleet::name_of(std::size_t agent) { return fmt::format("site-{:05}", agent); }

SyntheticFleet::Agent::Agent(std::uint64_t seed) : window(window::Backoff{}, seed) {}

SyntheticFleet::SyntheticFleet(FleetPlan plan, Send send)
    : plan_(std::move(plan)), send_(std::move(send)), batch_(sample_batch(plan_.events)) {
  for (std::size_t i = 0; i < plan_.agents; ++i) {
    agents_.emplace_back(plan_.seed + i);
    const std::string name = name_of(i);
    agents_[i].topic = uplink::up_topic(name, plan_.topic);
    agents_[i].id = uplink::make_producer_id(name, plan_.seed + static_cast<std::uint32_t>(i));
    by_name_[name] = i;
  }
}

void SyntheticFleet::begin(Instant now, std::int32_t partitions, Duration told) {
  began_ = true;
  const Duration spread = plan_.spread.value() < 0 ? told : plan_.spread;
  for (const auto& [name, i] : by_name_) {
    agents_[i].partition = uplink::partition_of(name, partitions).value();
    agents_[i].begins =
        now + Duration{spread.value() / static_cast<std::int64_t>(agents_.size()) * static_cast<std::int64_t>(i)};
    agents_[i].window.expect_delay(told);
    alarms_.push({agents_[i].begins, i});
  }
}

Instant SyntheticFleet::tick(Instant now) {
  while (!alarms_.empty() && alarms_.top().at <= now) {
    const std::size_t agent = alarms_.top().agent;
    alarms_.pop();
    go_on(now, agent);
  }
  return alarms_.empty() ? never : alarms_.top().at;
}

void SyntheticFleet::go_on(Instant now, std::size_t index) {
  Agent& agent = agents_[index];
  window::Window& window = agent.window;
  const auto batches = static_cast<std::uint64_t>(plan_.batches);
  while (window.has_room() && window.end() < batches && due_of(agent, window.end()) <= now) window.admit();
  while (const auto number = window.due(now)) {
    ++(window.sendings(*number) == 0 ? count_.sent : count_.sent_again);
    window.sent(*number, now);
    publish(agent, *number);
  }
  Instant wake = window.deadline();
  if (window.has_room() && window.end() < batches) wake = std::min(wake, due_of(agent, window.end()));
  if (wake != never) alarms_.push({std::max(wake, now + milliseconds(1)), index});
}

void SyntheticFleet::publish(const Agent& agent, std::uint64_t number) {
  store_big(batch_.data() + producer_at, agent.id.value());
  store_big(batch_.data() + sequence_at, static_cast<std::int32_t>(number) * plan_.events);
  store_big(batch_.data() + crc_at, record::crc32c(Bytes(batch_).subspan(checked_from)));
  send_(agent.topic, agent.partition, batch_);
}

void SyntheticFleet::answered(Instant now, const std::string& name, const uplink::Answers& answers) {
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return;
  Agent& agent = agents_[found->second];
  for (const uplink::BatchAnswer& answer : answers.batches) {
    const auto number = static_cast<std::uint64_t>(answer.batch.first.value() / plan_.events);
    if (answer.batch.producer_id != agent.id) continue;
    if (answer.error != 0) {
      ++count_.refused;
      continue;
    }
    if (!agent.window.answered(number, now)) continue;
    agent.window.set_limit(window_max);
    ++count_.answered;
    count_.latencies.push_back((now - due_of(agent, number)).value() / 1000);
  }
  go_on(now, found->second);
}

}  // namespace edgelog::bench
