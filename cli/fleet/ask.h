#pragma once
// Asks sites, through edgelog.questions. Gateways pass a question on once, so it is asked again until it is answered.
#include <map>
#include <string>
#include <vector>

#include "cli/fleet/signer.h"
#include "cli/fleet/site_log.h"
#include "common/fleet/order.h"

namespace edgelog::ops::cli {

struct Asker {
  Cluster& cluster;
  SiteLog& log;
  const Signer& signer;
  Duration timeout;

  // By agent; one that has not answered in time is missing. Run, number and author are filled in here.
  Result<std::map<std::string, fleet::Answer>> ask_all(std::vector<fleet::Question> questions) const;
  // Says why if the site cannot be asked, or does not answer.
  Result<fleet::Answer> ask(fleet::Question question) const;
};

}  // namespace edgelog::ops::cli
