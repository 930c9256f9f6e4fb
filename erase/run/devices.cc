// The list of devices as a store.
#include "erase/log/devices.h"

#include <fmt/core.h>

#include "erase/run/store.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

class DeviceStore final : public Store {
 public:
  explicit DeviceStore(const Act& act) : act_(act) {}

  Status obey(Outcome& outcome) override {
    const auto devices = TAKE(find_erased_devices(act_.cluster, act_.requests));
    TRY(forget_devices(act_.cluster, devices));
    if (!devices.keys.empty()) {
      outcome.done.push_back(
          fmt::format("Removed {} from the list of devices.", plural(std::ssize(devices.keys), "key")));
      outcome.remainders.push_back({"Their earlier records in edgelog.devices", Remainder::End::by_itself,
                                    "until the broker next compacts that topic"});
    }
    if (!devices.kept.empty())
      outcome.add_step(fmt::format("{} with other events in the list of devices, such as {}",
                                   plural(std::ssize(devices.kept), "key"), devices.kept.front()),
                       "`edgelog device forget SITE/DEVICE`, if they are gone");
    return Ok{};
  }

 private:
  const Act& act_;
};

}  // namespace

std::unique_ptr<Store> store_of_devices(const Act& act) { return std::make_unique<DeviceStore>(act); }

}  // namespace edgelog::ops::erasing
