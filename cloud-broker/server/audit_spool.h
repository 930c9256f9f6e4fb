#pragma once
// The file in which a broker keeps its entries of the audit trail until they are committed. No call waits for the disk,
// and a failure only means that the entries do not survive a restart. Shard thread only.
#include <string>
#include <string_view>

namespace edgelog::broker {

class AuditSpool {
 public:
  virtual ~AuditSpool() = default;
  // Returns the lines that an earlier run has left. The last one may be incomplete.
  virtual std::string read() = 0;
  // Adds whole lines. They survive the end of this process at once, and a power cut a moment later.
  virtual void append(std::string_view lines) = 0;
  virtual void clear() = 0;
};

}  // namespace edgelog::broker
