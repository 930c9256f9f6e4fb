#include "edge-agent/adapters/log/acknowledgement_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <system_error>
#include <tuple>

#include "common/base/hash.h"
#include "common/base/log.h"

namespace edgelog::agent {
namespace {

// docs/internals/formats.md, "The agent's log". No entry crosses a page, so a kill tears none.
struct StoredAcknowledgement {
  std::int64_t producer, offset;
  std::int32_t stream, leader_epoch, first_sequence, last_sequence;
};
static_assert(sizeof(StoredAcknowledgement) == 32);

constexpr std::size_t stored_acknowledgements_max = 4096;

// Everybody may create files in that folder, and an entry makes the agent delete events.
bool is_private_file(int descriptor) {
  struct stat about{};
  return ::fstat(descriptor, &about) == 0 && S_ISREG(about.st_mode) && about.st_uid == ::geteuid() &&
         about.st_nlink == 1 && (about.st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

}  // namespace

AcknowledgementFile::AcknowledgementFile(const std::string& data, const std::string& memory_folder) {
  std::error_code unresolved;
  const std::string folder = std::filesystem::canonical(data, unresolved).string();
  path_ = fmt::format("{}/edgelog-agent-1-{}-{:016x}", memory_folder, ::geteuid(), fnv1a(unresolved ? data : folder));
  descriptor_ = ::open(path_.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK, 0600);
  const int error = errno;
  if (descriptor_ >= 0 && is_private_file(descriptor_)) return;
  LOG(warning, "{}: {}; after a crash, the agent sends its last acknowledged events again", path_,
      descriptor_ < 0 ? std::generic_category().message(error) : "others can change this file, so remove it");
  if (descriptor_ >= 0) ::close(descriptor_);
  descriptor_ = -1;
}

AcknowledgementFile::~AcknowledgementFile() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

std::vector<Acknowledgement> AcknowledgementFile::read() const {
  std::vector<Acknowledgement> all;
  StoredAcknowledgement entry{};
  while (descriptor_ >= 0 && all.size() < stored_acknowledgements_max &&
         ::pread(descriptor_, &entry, sizeof entry, static_cast<off_t>(all.size() * sizeof entry)) == sizeof entry)
    all.push_back({StreamId{entry.stream}, LeaderEpoch{entry.leader_epoch}, ProducerId{entry.producer},
                   Sequence{entry.first_sequence}, Sequence{entry.last_sequence}, Offset{entry.offset}});
  return all;
}

// Older entries may remain behind these. They are still true, and so is the file if the write fails.
void AcknowledgementFile::write(const std::vector<Acknowledgement>& all) const {
  if (descriptor_ < 0) return;
  std::vector<StoredAcknowledgement> entries;
  entries.reserve(all.size());
  for (const Acknowledgement& each : all)
    entries.push_back({each.producer.value(), each.offset.value(), each.stream.value(), each.leader_epoch.value(),
                       each.first_sequence.value(), each.last_sequence.value()});
  std::ignore = ::pwrite(descriptor_, entries.data(), entries.size() * sizeof(StoredAcknowledgement), 0);
}

void AcknowledgementFile::remove() const {
  if (descriptor_ >= 0) ::unlink(path_.c_str());
}

}  // namespace edgelog::agent
