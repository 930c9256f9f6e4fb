#pragma once
// Which columns make up the time of a row, by what the first rows have in them.
#include <array>
#include <vector>

#include "cli/import/file/times.h"

namespace edgelog::ops::importing {

struct Profile {
  std::string name, example = {};
  std::size_t filled = 0, numbers = 0, digits_max = 0;
  std::array<std::size_t, 5> times = {};                                                     // by TimeKind
  std::array<std::size_t, static_cast<std::size_t>(TimeForm::month_or_day) + 1> forms = {};  // by TimeForm
  std::vector<std::uint32_t> cells = {};  // a hash for each row; 0: it has none
  bool has_gpio_pins = true;

  void add(std::size_t row, std::string_view cell);
  TimeKind kind() const;
  bool has(TimeForm form) const;
};
using Profiles = std::vector<Profile>;

// Empty if no column fits.
std::vector<std::string> guess_time(const Profiles& all);
// Replaces the guess by other times of the file if those tell the rows of a device apart much better. Code::invalid:
// the guess only says when a row was written, and other times do as well.
Status choose_among_times(const Profiles& all, const std::vector<std::string>& device, std::vector<std::string>& time);
// One for each of `columns`, or none if all are plain.
std::vector<TimeForm> forms_of_time(const Profiles& all, const std::vector<std::string>& columns);

}  // namespace edgelog::ops::importing
