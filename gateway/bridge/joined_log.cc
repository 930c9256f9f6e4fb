#include "gateway/bridge/joined_log.h"

#include <algorithm>
#include <utility>

namespace edgelog::gateway {
namespace {

void read_generation(Reader& reader, Generation generation, Read what, std::function<void(RangeRead)> done) {
  what.from = generation.in_log(what.from);
  what.to = generation.in_log(what.to);
  reader.read(what, [generation, done = std::move(done)](RangeRead read) {
    read.next = generation.for_agents(read.next);
    for (BatchSeen& batch : read.batches) {
      batch.base = generation.for_agents(batch.base);
      batch.last = generation.for_agents(batch.last);
      batch.leader_epoch = generation.for_agents(batch.leader_epoch);
    }
    done(std::move(read));
  });
}

}  // namespace

void JoinedLog::add_former(const FormerLog& log, client::Client& client) {
  former_ = &log;
  former_reader_.emplace(client, config_);
}

void JoinedLog::ask(const AskRange& what, std::function<void(RangeKnown)> done) {
  reader_.ask(what, [this, what, done = std::move(done)](RangeKnown known) {
    // Once retention has cut the new log, the two no longer form one range.
    const bool joined = former_ != nullptr && known.log_start == Offset{0};
    known.log_start = joined ? generation_.former().for_agents(former_->range({what.topic, what.partition}).start)
                             : generation_.for_agents(known.log_start);
    known.end = generation_.for_agents(known.end);
    known.leader_epoch = generation_.for_agents(known.leader_epoch);
    done(known);
  });
}

void JoinedLog::read(const Read& what, std::function<void(RangeRead)> done) {
  const Offset seam = generation_.first_offset();
  if (what.from >= seam || former_ == nullptr) return read_generation(reader_, generation_, what, std::move(done));
  const Generation former = generation_.former();
  if (what.from < former.for_agents(former_->range({what.topic, what.partition}).end))
    return read_generation(*former_reader_, former, what, std::move(done));
  // Nothing lies between the former log's end and the seam. The question only keeps the answer out of this call.
  reader_.ask({what.id, what.topic, what.partition},
              [seam, done = std::move(done)](const RangeKnown& known) { done({known.id, known.error, seam, {}}); });
}

}  // namespace edgelog::gateway
