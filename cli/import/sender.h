#pragma once
// Writes the events of one import to its partition. Producer id and sequence numbers follow from the events, so the
// broker drops or refuses what a killed or a parallel run of the same import has sent too (I1).
//
// Another thread compresses and sends one batch while the next is filled. The cluster is that thread's until finish().
#include <future>

#include "cli/import/earlier.h"
#include "common/record/builder.h"

namespace edgelog::ops::importing {

class Sender {
 public:
  // `from` is what the log has. A batch ends with the event that takes it past `batch_bytes`.
  Sender(Cluster& cluster, const ImportRecord& record, ImportProgress from, std::size_t batch_bytes)
      : cluster_(cluster), record_(record), sequence_(from.stored), stored_(from.stored), batch_bytes_(batch_bytes) {}

  // `number` counts the file's events from 0. `more` are headers beside those of every import.
  using Headers = std::vector<std::pair<const char*, std::string>>;
  Status add(const FileEvent& event, std::int64_t number, Headers more = {});
  Status finish(std::int64_t events);
  std::int64_t stored() const { return stored_; }

 private:
  Status release(std::int64_t passed, bool is_last);
  Status await_batch();
  Status send_batch();
  Status produce(Bytes batch);

  Cluster& cluster_;
  const ImportRecord& record_;
  std::int64_t sequence_, stored_;  // the events before `batch_`, and those that the broker has acknowledged
  const std::size_t batch_bytes_;
  record::BatchBuilder batch_, in_flight_;
  record::Compressor compressor_;
  std::int64_t timestamp_ms_ = 0;
  // One event is held back, because only the next call tells whether it is the last.
  std::string key_, value_;
  std::int64_t time_ms_ = 0;
  Headers more_;
  std::vector<record::HeaderView> headers_;  // It keeps its memory.
  std::future<Status> sending_;              // It is last, so that its destructor waits before the others run.
};

}  // namespace edgelog::ops::importing
