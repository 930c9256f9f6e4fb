#include "lake/writer/disk_guard.h"

#include <fmt/format.h>

#include <filesystem>
#include <utility>

#include "ops/model/format.h"

namespace edgelog::lake {

// It goes on only with a tenth more, or the log's own ups and downs would raise the alert again and again.
bool DiskGuard::poll() {
  const std::int64_t kept = settings_.keep_free.value();
  if (kept == 0 || bucket::is_s3(settings_.store)) return false;
  std::error_code failure;
  const std::uintmax_t available = std::filesystem::space(url_, failure).available;
  if (failure) return false;  // The store reports a folder that is gone.
  if (!shortage_.empty()) {
    if (std::cmp_greater_equal(available - available / 11, kept)) shortage_.clear();
    return shortage_.empty();
  }
  if (std::cmp_greater_equal(available, kept)) return false;
  shortage_ = fmt::format(
      "paused, because the disk of {} has less than {} free. New events wait in the log only for its retention: add "
      "space, or lower `retention` or `keep_free` in [lake.{}]",
      url_, ops::size_text(kept), settings_.name);
  return true;
}

}  // namespace edgelog::lake
