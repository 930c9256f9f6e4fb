#include "ops/kafka/undone.h"

#include "common/text/numbers.h"
#include "common/uplink/imported.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops {

// Asking for the topic by name would be a refusal in the audit trail for as long as nothing is undone.
Result<std::set<ProducerId>> read_undone(const Cluster& like) {
  ClusterOptions options = like.options();
  options.shows = {};
  Cluster cluster(std::move(options));
  std::set<ProducerId> undone;
  Status read = cluster.refresh();
  if (read)
    read = Follower(cluster, undone_topic).read_on([&undone](const EventView& record) {
      if (const auto producer = text::to_number<std::int64_t>(record.key())) undone.emplace(*producer);
      return true;
    });
  if (!read) return Error{read.error().code, "cannot tell which imports were undone: " + read.error().what};
  return undone;
}

Status mark_undone(Cluster& cluster, ProducerId import) {
  ASSERT(uplink::is_import_producer_id(import));
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  writer.put(std::to_string(import.value()), R"({"v":1})");
  return writer.flush();
}

Result<bool> UndoneImports::has(const Cluster& cluster, ProducerId producer) {
  if (!uplink::is_import_producer_id(producer)) return false;
  if (!known_) {
    auto read = read_undone(cluster);
    TRY(read);
    known_ = std::move(*read);
  }
  return known_->contains(producer);
}

}  // namespace edgelog::ops
