#include "cloud-broker/group/readers.h"

#include <algorithm>

namespace edgelog::broker::group {
namespace {

// The offsets of queries: docs/internals/formats.md, "Queries".
constexpr std::string_view query_group_prefix = "edgelog-streams.", query_results_member = R"("to":")",
                           query_marks_member = R"("wrote":)";

std::string result_topic_in(const std::string& metadata) {
  const std::size_t member = metadata.find(query_results_member);
  if (member == std::string::npos) return {};
  const std::size_t begin = member + query_results_member.size();
  return metadata.substr(begin, metadata.find('"', begin) - begin);
}

}  // namespace

bool GroupReader::reads(const std::string& topic) const {
  const auto first = positions.lower_bound({topic, PartitionIndex{0}});
  return first != positions.end() && first->first.first == topic;
}

bool GroupReader::checks_results() const {
  return std::ranges::any_of(positions, [](const auto& each) { return each.second.checks_results; });
}

bool GroupReader::is_plain(const std::string& name) const {
  return committed_at > transacted_at && !name.starts_with("edgelog-") && !name.starts_with("connect-");
}

void GroupReaders::add(const OffsetRecord& record, ProducerId producer) {
  if (producer.value() < 0) return apply(record, false);
  open_[producer].push_back(record);
}

void GroupReaders::end_transaction(ProducerId producer, bool commit) {
  const auto ended = open_.extract(producer);
  if (ended.empty() || !commit) return;
  for (const OffsetRecord& record : ended.mapped()) apply(record, true);
}

void GroupReaders::apply(const OffsetRecord& record, bool in_transaction) {
  GroupReader& reader = readers_[record.key.group];
  const std::pair place(record.key.topic, record.key.partition);
  if (!record.value) {
    reader.positions.erase(place);
    if (reader.positions.empty()) readers_.erase(record.key.group);
    return;
  }
  const CommittedOffset& committed = *record.value;
  const bool is_query = record.key.group.starts_with(query_group_prefix);
  reader.positions[place] = {committed.offset,
                             is_query && committed.metadata.find(query_marks_member) != std::string::npos};
  reader.committed_at = committed.committed_at;
  if (in_transaction) reader.transacted_at = committed.committed_at;
  if (is_query) reader.results = result_topic_in(committed.metadata);
}

}  // namespace edgelog::broker::group
