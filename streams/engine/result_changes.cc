#include "streams/engine/result_changes.h"

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t change_overhead_bytes = 140;

// The window is known anyway.
std::string without_window(std::string_view value) {
  for (const std::string_view member : {R"("window_start_ms":)", R"("window_end_ms":)"})
    if (value.substr(1).starts_with(member)) value.remove_prefix(value.find_first_of(",}", 1));
  return value.size() == 1 ? "{}" : '{' + std::string(value.substr(1));
}

}  // namespace

Status ResultChanges::take_row(std::string& rows, const Output& result) {
  bytes_ -= rows.size();
  if (result.row == 0) rows.clear();
  if (!is_retraction(result.value)) rows += without_window(result.value) + '\n';
  bytes_ += rows.size();
  if (bytes_ + changes_.size() * change_overhead_bytes <= query_.memory) return Ok{};
  return query_.out_of_memory("the results that would change", "recompute a shorter period at a time");
}

Status ResultChanges::take_correction(const Output& result) {
  return take_row(changes_[{result.time, result.key}].after, result);
}

Status ResultChanges::take_written(const Output& result) {
  const auto change = changes_.find({result.time, result.key});
  if (change == changes_.end() || !window_of(result.value) || !result.value.ends_with('}')) return Ok{};
  return take_row(change->second.before, result);
}

void ResultChanges::add_numbers(std::string_view rows, double sign, std::map<std::string, double>& sums) {
  while (!rows.empty()) {
    const auto members = decoder_.members(text::take_until(rows, '\n'));
    if (!members) continue;
    for (const json::Field& member : **members)
      if (member.value.kind == json::Kind::number)
        sums[std::string(member.name)] += sign * text::number_in<double>(member.value.raw);
  }
}

// Each change is summed alone, so that a column which stays as it is gives exactly 0.
std::map<std::string, double> ResultChanges::sums() {
  std::map<std::string, double> sums;
  for (const auto& [identity, change] : changes_) {
    std::map<std::string, double> before, after;
    add_numbers(change.before, -1, before);
    add_numbers(change.after, 1, after);
    for (const auto& [column, sum] : before) after[column] += sum;
    for (const auto& [column, sum] : after) sums[column] += sum;
  }
  return sums;
}

}  // namespace edgelog::streams
