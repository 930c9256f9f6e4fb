#pragma once
// Which lines of /readyz go into the site's report, and when. A site that flaps, or whose reason holds a running
// count, must not pay for a report each second. Pure.
#include <map>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "common/fleet/records.h"

namespace edgelog::agent {

struct Remarks {
  std::vector<fleet::Remark> problems, notes;
  bool operator==(const Remarks&) const = default;
};

class Health {
 public:
  // Called about once a second. Without `connected`, nothing is learned of the uplink and the streams: the server sees
  // that the site is offline, and what was said then would be false by the time it arrived.
  void observe(Instant now, const Remarks& seen, bool connected);
  // False until the problems of the start have either ended or lasted. A restart must not look like a recovery.
  bool known() const { return known_; }
  const Remarks& reported() const { return reported_; }

 private:
  using Since = std::map<std::string, Instant>;  // by subject
  static std::vector<fleet::Remark> lasting(Instant now, const std::vector<fleet::Remark>& seen, Since& since);

  Since problems_since_, notes_since_;
  Remarks reported_;
  bool known_ = false;
  Instant started_ = never, subjects_free_at_{}, texts_free_at_{};
};

}  // namespace edgelog::agent
