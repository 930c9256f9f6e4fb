#pragma once
// The lakes that `edgelog setup` has made on servers that leave the cluster.
#include "lake/reader/offers.h"

namespace edgelog::ops::cli {

class LeavingLakes {
 public:
  static Result<LeavingLakes> read(Cluster& cluster, const std::vector<NodeId>& leavers);

  // Sentences on the history that no remaining lake has, each after a space.
  const std::string& losses_text() const { return losses_text_; }
  // Readers then stop asking these lakes, and name that history as missing.
  Status withdraw(Cluster& cluster) const;

 private:
  Status add(Cluster& cluster, const Offer& leaving, const std::vector<Offer>& staying);

  std::vector<Offer> withdrawn_;
  std::string losses_text_;
};

// Lets their workers announce them again.
Status readmit_lakes(Cluster& cluster, const std::vector<NodeId>& nodes);

}  // namespace edgelog::ops::cli
