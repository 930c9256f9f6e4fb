#pragma once
// Transactions of a KafkaWriter that has a transactional.id, and the offsets of a group without members. After any
// error, destroy the writer and continue from the committed offsets. One thread.
#include <atomic>
#include <map>
#include <string>
#include <vector>

#include "common/rdkafka/reader.h"
#include "common/rdkafka/writer.h"

namespace edgelog::rdkafka {

struct GroupOffset {
  std::int64_t offset = 0;
  std::string metadata;
};
using GroupOffsets = std::map<Place, GroupOffset>;

// Both are for the group that the reader's group.id names. A partition without an offset is left out.
Result<GroupOffsets> read_offsets(KafkaReader& reader, const std::vector<Place>& places);
Status write_offsets(KafkaReader& reader, const GroupOffsets& offsets);

// Code::locked: a newer producer with the same id has fenced this one.
class Transactions {
 public:
  // Calls are retried for at most a minute, or until `stop` is set.
  Transactions(KafkaWriter& writer, const std::atomic<bool>& stop) : producer_(writer.handle()), stop_(stop) {}
  ~Transactions();  // tries to abort, so that consumers need not wait for the timeout
  Transactions(const Transactions&) = delete;
  Transactions& operator=(const Transactions&) = delete;

  // Fences earlier producers and completes their transaction. Code::unsupported: the log has no transactions.
  Status init();
  Status begin();  // unless one is open
  Status commit(const std::string& group, const GroupOffsets& offsets);

 private:
  template <class Call>
  Status retry(std::string_view what, Call call);

  rd_kafka_t* producer_;
  const std::atomic<bool>& stop_;
  bool open_ = false;
};

}  // namespace edgelog::rdkafka
