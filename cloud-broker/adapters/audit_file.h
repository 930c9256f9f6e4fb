#pragma once
// The spool of the audit trail as the file audit.pending in the data directory, created on first use. Loop thread only.
#include <functional>
#include <string>

#include "cloud-broker/server/audit_spool.h"

namespace edgelog::broker {

class AuditFile final : public AuditSpool {
 public:
  // Runs `work` on another thread, then `done` on this one. That thread ends before this object does.
  using Background = std::function<bool(std::function<void()> work, std::function<void()> done)>;

  AuditFile(const std::string& directory, Background background);
  ~AuditFile() override;
  AuditFile(const AuditFile&) = delete;
  AuditFile& operator=(const AuditFile&) = delete;

  std::string read() override;
  void append(std::string_view lines) override;
  void clear() override;

 private:
  bool open();
  void sync();

  const std::string path_;
  const Background background_;
  int descriptor_ = -1;
  bool syncing_ = false, unsynced_ = false, failing_ = false;
};

}  // namespace edgelog::broker
