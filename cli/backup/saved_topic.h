#pragma once
// One topic of a backup file, with the history that the file has left to the bucket. It only reads them.
#include "cli/backup/restoration.h"
#include "cloud-broker/restore/committed.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/writer.h"
#include "ops/model/event.h"

namespace edgelog::backup {

class SavedTopic {
 public:
  // Of the options it uses the file, the root and those for the bucket.
  SavedTopic(RestoreOptions options, Restoration::Progress progress)
      : options_(std::move(options)), progress_(std::move(progress)) {}

  // Checks the whole file, and counts the topic's events.
  Status open(const std::string& name);

  struct Summary {
    WallMillis at;
    std::int64_t events = 0, bytes = 0, retention_ms = -1;
    std::int64_t aborted = 0;  // in transactions that were aborted or still open
    std::int64_t missing = 0;  // offsets that the topic had, and that neither the file nor the bucket has
  };
  const Summary& summary() const { return summary_; }
  // A topic that accepts each of the events as it is.
  ops::NewTopic new_topic(const std::string& name) const;
  // Each event goes to its partition, in order, with its timestamp, key and headers.
  Status copy_to(ops::Writer& writer);

 private:
  struct Part {
    Offset start, in_file;  // The bucket has what lies between them.
    std::optional<restore::History> history = {};
    restore::CommittedBatches committed = {};
  };
  using VisitBatch = std::function<Status(PartitionIndex, Bytes batch, const record::BatchHeader&)>;

  Status find_topic(const std::string& name);
  Status find_history();
  Status count();
  Status read_batches(std::string_view doing, const VisitBatch& visit);
  Status read_events(PartitionIndex index, Bytes batch, const record::BatchHeader& header,
                     const std::function<Status(const ops::EventView&)>& visit);

  const RestoreOptions options_;
  const Restoration::Progress progress_;
  std::int64_t file_bytes_ = 0, largest_bytes_ = 0, newest_ms_ = -1, lost_in_bucket_ = 0;
  ServerFiles files_;
  restore::Outline outline_;
  broker::Topic topic_;
  RemoteSettings remote_;
  std::shared_ptr<bucket::Bucket> bucket_;
  std::map<PartitionIndex, Part> parts_;
  Summary summary_;
  record::Scratch scratch_;
};

}  // namespace edgelog::backup
