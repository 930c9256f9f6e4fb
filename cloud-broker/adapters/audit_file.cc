#include "cloud-broker/adapters/audit_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <tuple>
#include <utility>

#include "common/base/log.h"
#include "common/io/files.h"

namespace edgelog::broker {

AuditFile::AuditFile(const std::string& directory, Background background)
    : path_(directory + "/audit.pending"), background_(std::move(background)) {}

AuditFile::~AuditFile() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

bool AuditFile::open() {
  if (descriptor_ < 0) descriptor_ = ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  return descriptor_ >= 0;
}

std::string AuditFile::read() {
  auto text = io::read_file(path_);
  if (!text && text.error().code != Code::not_found)
    LOG(warning, "{}; its entries are missing from the audit trail", text.error().what);
  return text ? std::move(*text) : std::string();
}

// The leading line break ends a line that a crash or a full disk has cut short.
void AuditFile::append(std::string_view lines) {
  const Status written =
      open() ? io::write_all(descriptor_, std::string("\n").append(lines), path_) : io::system_error("open", path_);
  if (!written && !failing_) LOG(warning, "{}; entries of the audit trail wait in memory", written.error().what);
  failing_ = !written;
  if (written) sync();
}

// Entries that a crash brings back are sent again, and readers drop them by their ids.
void AuditFile::clear() {
  if (open()) std::ignore = ::ftruncate(descriptor_, 0);
}

void AuditFile::sync() {
  unsynced_ = syncing_;
  if (syncing_) return;
  syncing_ = background_([descriptor = descriptor_] { ::fdatasync(descriptor); },
                         [this] {
                           syncing_ = false;
                           if (unsynced_) sync();
                         });
}

}  // namespace edgelog::broker
