#pragma once
// Somebody's program that copies the site's topic to an untiered one, and commits its offset in the same transaction.
#include <optional>

#include "tests/sim/cluster/installation.h"

namespace edgelog::sim::cluster {

class Copier {
 public:
  static constexpr const char *group = "copier", *topic = "site-copy";

  explicit Copier(Installation& installation) : installation_(installation) {}

  // Starts, and copies all that is new in one transaction. Gives the events that it has seen and the copy lacks, or
  // nothing if a request kept failing.
  std::optional<EventNumbers> run();
  // What `edgelog group seek --to start` does.
  bool seek_to_start();

 private:
  bool start();
  bool copy(const std::map<Offset, std::int64_t>& events);
  template <class Response, class Request>
  bool ask(const Request& request, wire::Version version, const std::function<void(const Response&)>& take = {});

  Installation& installation_;
  ProducerId producer_;
  ProducerEpoch epoch_;
  Offset offset_{0};
};

}  // namespace edgelog::sim::cluster
