// Any bytes as a file for `edgelog import`. The first two choose its flags. Each event is a JSON object with a device
// and a past time, and the pass that writes gives exactly the events of the preview (I4).
#include <sys/mman.h>
#include <unistd.h>

#include "cli/import/file/event_file.h"
#include "common/base/assert.h"
#include "common/json/object.h"

namespace {

using namespace edgelog;
using namespace edgelog::ops::importing;

FileOptions options_of(int descriptor, std::uint8_t form, std::uint8_t roles) {
  constexpr const char *formats[] = {"", "influx-csv", "line-protocol", "json"},
                       *dates[] = {"", "day-first", "month-first", "year-first"},
                       *zones[] = {"Europe/Amsterdam", "UTC", "-03:30", ""};
  FileOptions options{"/proc/self/fd/" + std::to_string(descriptor)};
  options.format = formats[form & 3];
  options.dates = dates[form >> 2 & 3];
  options.zone = zones[form >> 4 & 3];
  if ((form & 64) != 0) options.encoding = "windows-1252";
  if ((form & 128) != 0) options.decimal = "comma";
  options.wide = (roles & 1) != 0;
  if ((roles & 2) != 0) options.name = "main";
  if ((roles & 4) != 0) options.fields = {"x=energy_wh*1000"};
  if ((roles & 8) != 0) {
    options.fields = {"x=temperature_c"};
    options.fahrenheit = {"x"};
  }
  if ((roles & 16) != 0) options.columns = "time,device,x";
  return options;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::int64_t now_ms = 1'800'000'000'000;
  static const int descriptor = ::memfd_create("import", 0);
  if (size < 2) return 0;
  ASSERT(::ftruncate(descriptor, 0) == 0);
  ASSERT(::pwrite(descriptor, data + 2, size - 2, 0) == static_cast<ssize_t>(size - 2));
  EventFile file(options_of(descriptor, data[0], data[1]), now_ms);
  if (!file.survey({}) || !file.check_counters()) return 0;
  std::int64_t events = 0;
  const Status read = file.read([&events](const FileEvent& event) -> Status {
    ASSERT(!event.device.empty() && event.time_ms >= 0 && event.time_ms < now_ms + day_ms);
    ASSERT(json::Object::parse(event.value));
    ++events;
    return Ok{};
  });
  ASSERT(read && events == file.findings().events);
  return 0;
}
