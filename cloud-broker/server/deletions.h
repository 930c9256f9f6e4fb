#pragma once
// DeleteRecords requests that wait until a majority has the new log start on disk, or until their timeout. Shard thread
// only.
#include <list>
#include <optional>
#include <vector>

#include "cloud-broker/server/context.h"
#include "cloud-broker/server/replication.h"
#include "cloud-broker/server/replies.h"
#include "common/wire/delete_records.h"

namespace edgelog::broker {

class Deletions {
 public:
  // `cluster`: none where this broker is alone.
  Deletions(Replies& replies, const Replication* cluster) : replies_(replies), cluster_(cluster) {}

  struct Awaited {
    PartitionId partition;
    Offset start;
    std::size_t topic, index;  // of its answer in the response
  };
  struct Request {
    Context context;
    wire::DeleteRecordsResponse response;
    std::vector<Awaited> awaited;
    Instant deadline;
  };
  // The log starts are on this broker's own disk already.
  void hold(Request request);
  void end_of_turn(Instant now);
  Instant deadline() const;

 private:
  // Nothing: it has to wait.
  std::optional<wire::ErrorCode> outcome(const Awaited& awaited, bool late) const;
  bool answer(Request& request, bool late);

  Replies& replies_;
  const Replication* const cluster_;
  std::list<Request> held_;
};

}  // namespace edgelog::broker
