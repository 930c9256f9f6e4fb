#pragma once
// Standard input, output and error, and the local time zone. Results go to stdout, everything else to stderr.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"

namespace edgelog::ops {

// Takes its text as it is: pass what others wrote through printable() first.
void print_line(std::string_view line);
// Fails if any output could not be written.
Status flush_output();
// A line for people, on stderr.
void tell(std::string_view line);
// Replaces the last such line, at most five times a second, and only on a terminal. Other output erases it.
void show_progress(std::string_view line);

using Cells = std::vector<std::string>;
// Aligned on a terminal, separated by tabs elsewhere.
void print_table(std::vector<Cells> rows);

// Tells the consequence and has the user type `name`.
Status confirm(const std::string& consequence, const std::string& name);

// What has arrived on stdin, waiting for the first byte. Empty at its end.
Result<std::string> read_input();

// 2026-12-17 09:41:07.112
std::string local_time_text(std::int64_t ms);
// The moment at which local clocks show what UTC clocks show at `ms`.
std::int64_t from_local_time(std::int64_t ms);

}  // namespace edgelog::ops
