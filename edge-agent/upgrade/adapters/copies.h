#pragma once
// U8: the launcher's files. No older program may replace the good version, so its files and its signed release lie in
// two folders, and each is repaired from the other. The launcher's thread.
#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "common/enrol/pki.h"
#include "edge-agent/upgrade/adapters/folder.h"
#include "edge-agent/upgrade/supervisor.h"

namespace edgelog::upgrade {

class Copies {
 public:
  // A rehearsal fetches this much again: two of the smallest parts.
  static constexpr std::int64_t rehearsed_bytes = 2 << 10;

  // `keys` are those of the Consent, and outlive this object.
  Copies(const std::string& data, std::span<const enrol::Key> keys)
      : first_(data), spare_(Folder::spare_in(data)), keys_(keys) {}

  const Folder& first() const { return first_; }

  // The first folder's, unless only the spare one names a good version that was signed.
  State state() const;
  Status save(const State& state) const;
  // Writes only what differs.
  Status repair_state(const State& state) const;

  // As in Supervisor::Ports. A good version may also run from the spare folder.
  Result<Files> check(Role role, const fleet::Version& version, const std::string& signed_release) const;
  // Makes the other copy like the one that `start` names, if that leaves the room that events need.
  Status repair_files(const Start& start, std::int64_t free_bytes) const;
  // U6. It keeps the spare copy unless the agent runs from the first, and that is still intact.
  void give_spare_back(const Start& running) const;
  void remove_versions_but(const std::function<bool(const fleet::Version&)>& is_needed) const;

  // Removes what a rehearsal has left, except the files of a version that has passed.
  void clear_rehearsal(const State& state) const;
  // Gives a rehearsal the download without its end. If that fails, the rehearsal fetches more.
  void prepare_rehearsal() const;
  Status check_rehearsal(const State& state) const;

 private:
  bool names_signed_version(const State& state) const;
  Status save_spare(const State& state) const;

  const Folder first_, spare_;
  const std::span<const enrol::Key> keys_;
};

}  // namespace edgelog::upgrade
