#pragma once
// The replaced meters, as every reader may know them. Caretakers' marks are in edgelog.devices, which a reader's login
// cannot read, so `edgelog watch` copies the replacements into edgelog.undone, without the names of their meters.
#include "ops/kafka/cluster.h"
#include "ops/model/meter_marks.h"

namespace edgelog::ops {

// The value of one record: all replacements of one meter. A tombstone has neither member.
struct ListedReplacements {
  std::string topic;
  meter::Replacements replaced;
};

std::string replacements_key(const Meter& meter);
// Nothing if the record of edgelog.undone is of another kind.
std::optional<ListedReplacements> parse_replacements(std::string_view key, std::string_view value);

class ReplacementList {
 public:
  // It has a connection of its own.
  static Result<ReplacementList> read(const Cluster& like);
  // Makes the topic agree with the marks. The cluster knows all topics.
  static Status publish(Cluster& cluster, const MeterMarks& marks);

  // Any thread.
  std::span<const meter::Replacement> of(const Meter& meter) const;

 private:
  std::map<std::string, meter::Replacements> by_record_key_;
};

}  // namespace edgelog::ops
