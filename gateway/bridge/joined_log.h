#pragma once
// Answers the questions of looks in the agents' offsets (generation.h): from the former log below the generation's
// first offset, and from the log above. Without a former log, what lies below is gone. Owner's thread only.
#include <optional>

#include "gateway/bridge/former_log.h"
#include "gateway/bridge/generation.h"
#include "gateway/bridge/reader.h"

namespace edgelog::gateway {

class JoinedLog {
 public:
  JoinedLog(Generation generation, client::Client& client, ReaderConfig config)
      : generation_(generation), config_(config), reader_(client, config) {}
  void add_former(const FormerLog& log, client::Client& client);

  void ask(const AskRange& what, std::function<void(RangeKnown)> done);
  void read(const Read& what, std::function<void(RangeRead)> done);

 private:
  const Generation generation_;
  const ReaderConfig config_;
  Reader reader_;
  const FormerLog* former_ = nullptr;
  std::optional<Reader> former_reader_;
};

}  // namespace edgelog::gateway
