#pragma once
// The copies of all streams, within one limit. A failure here never stops the agent: it is logged, and costs copies.
// The log's writer thread owns it.
#include <map>
#include <optional>
#include <string>

#include "edge-agent/adapters/log/refill_batch.h"

namespace edgelog::agent {

class CopyStore {
 public:
  CopyStore(std::string path, record::Codec codec) : path_(std::move(path)), codec_(codec) {}

  // Deletes the copies that cannot be of this database, and returns the streams that have some.
  std::vector<StreamId> open(const Persisted& database);

  void keep(const std::string& topic, const KeepCopy& op, Bytes batch);
  void perform(const std::string& topic, const NotePlace& op);
  void perform(const std::string& topic, const AgeCopies& op);
  void perform(const std::string& topic, const DropCopies& op);
  BatchRow seal(const std::string& topic, const SealRefill& op, uplink::OriginForm form);
  // The bytes of the stream's latest seal(), if that batch begins at `first`.
  std::optional<Buffer> sealed(StreamId stream, EventIndex first) const;

  // Deletes the oldest copies of the largest streams until the rest fits, so a busy stream cannot push out the alarms.
  void limit_to(std::int64_t bytes_max);
  std::int64_t bytes() const;

 private:
  CopyFolder& folder(const std::string& topic);
  void report(const Status& status);

  std::string path_;
  record::Codec codec_;
  std::map<std::string, CopyFolder> folders_;
  std::map<StreamId, RefillBatch> sealed_;
  std::int64_t bytes_max_ = 0;
  std::uint64_t failures_ = 0;
};

}  // namespace edgelog::agent
