#pragma once
// A few different things that went wrong within the last hour, for a note on the site's page. One that keeps happening
// does not change the text, because each change costs a report to the server. Pure; owner's thread.
#include <map>
#include <string>

#include "common/base/time.h"

namespace edgelog::agent {

class RecentExamples {
 public:
  // True: it was not listed, and now is.
  bool add(const std::string& example, Instant now);
  void expire(Instant now);
  bool empty() const { return last_at_.empty(); }
  std::string text() const;

 private:
  std::map<std::string, Instant> last_at_;
};

}  // namespace edgelog::agent
