#include "streams/trial/expectation.h"

#include <fmt/format.h>

#include <cstdlib>

namespace edgelog::streams {

Status Expectation::count(const std::string& text, int change) {
  const auto canonical = lines_.canonical(text);
  if (!canonical) return Error{Code::invalid, "--expect: expected a line of JSON, got " + text.substr(0, 100)};
  const auto balance = balances_.try_emplace(*canonical, Balance{text}).first;
  if ((balance->second.missing += change) == 0) balances_.erase(balance);
  return Ok{};
}

Status Expectation::read(const std::string& path) {
  std::map<std::pair<std::string, Millis>, std::vector<std::string>> windows;
  TRY(lines_.open());
  TRY(lines_.read(path, [&](const LineRecord& record) -> Status {
    const Output result{record.key, record.value.value_or(""), record.timestamp};
    if (!record.wrapped) return count(result.value, 1);
    const auto window = window_of(result.value);
    if (!window) return count(flat_json(result), 1);
    auto& current = windows[{record.key, *window}];
    if (record.row.empty()) current.clear();
    if (!is_retraction(result.value)) current.push_back(flat_json(result));
    return Ok{};
  }));
  for (const auto& [key, texts] : windows)
    for (const std::string& text : texts) TRY(count(text, 1));
  return Ok{};
}

Status Expectation::check(const Output& result) { return count(flat_json(result), -1); }

bool Expectation::report() const {
  std::int64_t differences = 0;
  for (const auto& [canonical, balance] : balances_) {
    if (differences < 20) fmt::print(stderr, "{}: {}\n", balance.missing > 0 ? "missing" : "unexpected", balance.text);
    differences += std::abs(balance.missing);
  }
  fmt::print(stderr, "{} differences from the expected results\n", differences);
  return differences == 0;
}

}  // namespace edgelog::streams
