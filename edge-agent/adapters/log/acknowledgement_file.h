#pragma once
// Keeps the latest acknowledgements in shared memory, where they outlast the process and cost the disk no write.
// The database learns of an acknowledgement only with its next commit. Without this file, an agent that was killed
// before would send the batch again, perhaps to a new topic after the old one was purged. One thread.
#include <string>
#include <vector>

#include "edge-agent/core/rows.h"

namespace edgelog::agent {

class AcknowledgementFile {
 public:
  // The file of the agent that holds the folder `data`. If it cannot be used, this warns and keeps nothing.
  explicit AcknowledgementFile(const std::string& data, const std::string& memory_folder = "/dev/shm");
  AcknowledgementFile(const AcknowledgementFile&) = delete;
  AcknowledgementFile& operator=(const AcknowledgementFile&) = delete;
  ~AcknowledgementFile();

  std::vector<Acknowledgement> read() const;
  void write(const std::vector<Acknowledgement>& all) const;
  // For a stop at which the database has them all.
  void remove() const;

 private:
  std::string path_;
  int descriptor_ = -1;
};

}  // namespace edgelog::agent
