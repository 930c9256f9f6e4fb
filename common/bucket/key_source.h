#pragma once
// Gives each request its keys, from `credentials_file` or `credentials_command`. Thread-safe.
#include <mutex>

#include "common/bucket/credentials.h"
#include "common/bucket/open.h"

namespace edgelog::bucket {

class KeySource {
 public:
  explicit KeySource(const Settings& settings)
      : file_(settings.credentials_file), command_(settings.credentials_command) {}

  // The command runs again five minutes before its keys expire, or halfway if they live shorter. If the file or the
  // command fails, the last keys serve until they expire.
  Answer<Credentials> keys(const Limits& limits);
  // The store has refused the keys, so the command runs again soon.
  void refused();

 private:
  Answer<Credentials> from_file();
  bool has_valid_keys() const;
  bool renewal_is_due() const;
  void renew(const Limits& limits);

  const std::string file_, command_;
  std::mutex renewing_;  // Held while the command runs.
  std::mutex mutex_;     // Guards the members below.
  std::optional<ExpiringCredentials> last_;
  std::optional<WallMillis> renew_at_ = WallMillis{0};  // Keys without an expiry have none.
  Instant next_run_{};
  std::string failure_;
};

}  // namespace edgelog::bucket
