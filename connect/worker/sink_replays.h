#pragma once
// A sink's port to `edgelog replay`, on ops::ReplayList. One thread.
#include "connect/port/replays.h"
#include "ops/kafka/replays.h"

namespace edgelog::connect {

class SinkReplays final : public Replays {
 public:
  SinkReplays(std::string sink, const ops::ClusterOptions& login)
      : reader_{ops::ReplayReader::Kind::sink, std::move(sink)}, login_(login), list_(login) {}

  std::optional<Replay> next(std::int64_t mark) override;
  Status report(const Replay& replay) override;
  Result<std::int64_t> mark_in_group() override;

 private:
  const ops::ReplayReader reader_;
  const ops::ClusterOptions login_;
  ops::ReplayList list_;
  bool has_warned_ = false;
};

}  // namespace edgelog::connect
