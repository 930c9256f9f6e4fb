#include "enrol/adapters/conf_check.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>

#include "common/io/child.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "enrol/core/mosquitto_conf.h"

namespace edgelog::enrol {
namespace {

// Mosquitto 2.0 has no flag that only checks, but it stops at the first line that it refuses, before it opens any port.
// If that is this line, then it has accepted all earlier ones.
constexpr std::string_view end_of_check = "edgelog_end_of_check";

// What Mosquitto prints when it reads this configuration. Code::not_found: it is not installed.
Result<std::string> output_of_mosquitto(const std::string& conf) {
  const io::OwnedDescriptor input(::memfd_create("conf", MFD_CLOEXEC)), output(::memfd_create("output", MFD_CLOEXEC));
  if (!input || !output) return io::system_error("create", "a file in memory");
  TRY(io::write_all(input.get(), conf, "a file in memory"));
  const io::SpawnOptions streams{.input = input.get(), .output = output.get(), .errors = output.get()};
  auto child = io::spawn({"mosquitto", "-c", "/proc/self/fd/0"}, streams);
  if (!child) child = io::spawn({"/usr/sbin/mosquitto", "-c", "/proc/self/fd/0"}, streams);
  TRY(child);
  io::wait_for_exit(*child);
  std::string printed(8 << 10, '\0');
  const ssize_t size = ::pread(output.get(), printed.data(), printed.size(), 0);
  if (size < 0) return io::system_error("read", "the output of mosquitto");
  printed.resize(static_cast<std::size_t>(size));
  return printed;
}

// From "TIME: Error: WHY" and "TIME: Error found at FILE:LINE."
Error refusal_in(const std::string& printed, const std::string& path) {
  std::string why, place = path;
  for (const std::string& line : text::split(printed, '\n')) {
    if (line.find("Error found at /proc/self/fd/0:") != std::string::npos)
      place = fmt::format("{}:{}", path, text::number_in<int>(line.substr(line.rfind(':') + 1)));
    else if (const std::size_t at = line.find("Error"); at != std::string::npos && why.empty())
      why = line.substr(at);
  }
  if (why.ends_with('.')) why.pop_back();
  return {Code::invalid, fmt::format("{}: Mosquitto says \"{}\"", place, why.empty() ? printed : why)};
}

}  // namespace

Status check_conf(const std::string& conf, const std::string& folder) {
  const std::string path = folder + "/mosquitto.conf";
  const auto printed = output_of_mosquitto(fmt::format("{}\n{}\n", conf, end_of_check));
  if (!printed && printed.error().code != Code::not_found) return printed.error();
  if (printed && printed->find(end_of_check) == std::string::npos) return refusal_in(*printed, path);
  return check_safeguards(conf, folder, path);
}

}  // namespace edgelog::enrol
