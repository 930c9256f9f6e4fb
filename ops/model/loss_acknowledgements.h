#pragma once
// The losses that somebody has acknowledged, as records of edgelog.alerts (docs/internals/formats.md, "Watch"). An
// acknowledgement covers only the records that were there, so a further loss of the same cause alerts again.
#include "ops/model/losses.h"

namespace edgelog::ops {

class LossAcknowledgements {
 public:
  static std::string key_for(const LossCause& cause);
  static std::string value_for(const Loss& loss, const std::string& by);

  // Ignores the other records of edgelog.alerts.
  void add(json::Reader& reader, const EventView& record);
  // Sets `acknowledged` of each.
  void mark(std::vector<Loss>& losses) const;

 private:
  struct Covered {
    std::int64_t records, at_ms;
  };
  std::map<std::string, Covered> by_key_;
};

}  // namespace edgelog::ops
