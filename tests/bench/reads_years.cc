// Fills a topic's table for reads_years.py, through the lake's own writer and its merges. Each building has
// DEVICES thermometers or meters, which report every MINUTES, each at a moment of its own and in a batch of its own.
//
//   edgelog-reads-years LAKE TOPIC thermometers|meters BUILDINGS DEVICES MINUTES START_MS DAYS
#include <fmt/compile.h>
#include <fmt/format.h>

#include <algorithm>

#include "common/base/prng.h"
#include "common/bucket/open.h"
#include "common/text/numbers.h"
#include "lake/tables/topic_table.h"

namespace edgelog::lake {
namespace {

constexpr std::int64_t partitions = 3;
constexpr std::int64_t minute_ms = 60'000, jitter_ms = 200, day_ms = 86'400'000;
// A worker commits each minute. Its first two merges would give files of about this size.
constexpr std::size_t commit_rows = 400'000;

struct Filling {
  std::string lake, topic;
  bool has_meters = false;
  std::int64_t buildings = 0, devices = 0, interval_ms = 0, start_ms = 0, days = 0;
};

// Its values are random walks.
struct Device {
  std::string_view report(bool is_meter, Prng& random) {
    char* end = nullptr;
    if (is_meter) {
      power_w = std::clamp<std::int64_t>(power_w + random.between(-40, 40), 12, 3'000);
      energy_wh += power_w / 12;
      end = fmt::format_to(value.data(), FMT_COMPILE(R"({{"energy_wh":{},"power_w":{}}})"), energy_wh, power_w);
    } else {
      tenths = std::clamp<std::int64_t>(tenths + random.between(-2, 2), 150, 290);
      humidity = std::clamp<std::int64_t>(humidity + random.between(-1, 1), 25, 70);
      end = fmt::format_to(value.data(), FMT_COMPILE(R"({{"temperature_c":{}.{},"humidity_percent":{}}})"), tenths / 10,
                           tenths % 10, humidity);
    }
    return {value.data(), end};
  }

  std::int64_t building = 0, phase_ms = 0;
  std::string key;
  std::int64_t tenths = 210, humidity = 45, power_w = 500, energy_wh = 1'000'000;
  std::array<char, 80> value = {};
};

std::vector<Device> devices_of(const Filling& filling, Prng& random) {
  std::vector<Device> devices;
  for (std::int64_t building = 0; building < filling.buildings; ++building)
    for (std::int64_t number = 0; number < filling.devices; ++number)
      devices.push_back({building, random.between(0, filling.interval_ms - jitter_ms - 1),
                         fmt::format("s{}/device-{}", building, number)});
  std::ranges::sort(devices, {}, &Device::phase_ms);
  return devices;
}

Status commit_and_merge(TopicTable& table, WallMillis now) {
  TRY(table.commit(now));
  Result<bool> worked = true;
  while (worked && *worked) worked = table.tidy(now);
  return worked ? Status(Ok{}) : worked.error();
}

Status write_days(const Filling& filling, TopicTable& table) {
  Prng random(1);
  std::vector<Device> devices = devices_of(filling, random);
  const std::int64_t end_ms = filling.start_ms + filling.days * day_ms;
  for (std::int64_t round_ms = filling.start_ms; round_ms < end_ms; round_ms += filling.interval_ms) {
    for (Device& device : devices) {
      const auto partition = static_cast<std::int32_t>(device.building % partitions);
      Event event{partition, table.pending().positions[partition].next++,
                  round_ms + device.phase_ms + random.between(0, jitter_ms), device.key,
                  device.report(filling.has_meters, random)};
      event.producer = std::int64_t{1} << 62 | device.building << 32 | 1;
      table.add(event);
    }
    if (table.waiting_rows().count >= commit_rows) TRY(commit_and_merge(table, WallMillis{round_ms}));
  }
  TRY(commit_and_merge(table, WallMillis{end_ms}));
  // Without positions, a worker goes on with an empty topic. After a quiet day, the last month is merged too.
  table.pending().positions.clear();
  return commit_and_merge(table, WallMillis{end_ms + 2 * day_ms});
}

Status fill(const Filling& filling) {
  const bucket::Settings store{filling.lake};
  if (!bucket::prepare(store)) return Error{Code::io, "cannot create " + filling.lake};
  const auto opened = TAKE(bucket::open(store));
  const auto table = TopicTable::open({opened.get(), "topics/" + filling.topic}, {}, fresh_uuid(),
                                      WallMillis{filling.start_ms}, [] { return true; });
  return table ? write_days(filling, **table) : table.error();
}

}  // namespace
}  // namespace edgelog::lake

int main(int argc, char** argv) {
  if (argc != 9) return 2;
  const auto number = [argv](int i) { return edgelog::text::number_in<std::int64_t>(argv[i]); };
  const auto filled = edgelog::lake::fill({argv[1], argv[2], std::string_view(argv[3]) == "meters", number(4),
                                           number(5), number(6) * edgelog::lake::minute_ms, number(7), number(8)});
  if (!filled) fmt::print(stderr, "edgelog-reads-years: {}\n", filled.error().what);
  return filled ? 0 : 1;
}
