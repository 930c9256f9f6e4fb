#include "gateway/bridge/former_log.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/record/check.h"
#include "common/uplink/names.h"
#include "common/wire/describe_groups.h"
#include "common/wire/find_coordinator.h"
#include "gateway/core/errors.h"

namespace edgelog::gateway {
using wire::ErrorCode;

namespace {

constexpr Duration pass_pause = seconds(1), closed_pass_pause = seconds(10), former_timeout = seconds(15);
constexpr Duration last_writes = seconds(2);  // a gateway leaves its group with requests still on their way
constexpr wire::Version find_one_key = 3;
// Compaction can leave nothing below the end, but a broker that throttles answers with nothing too.
constexpr int empty_fetches_max = 5;

}  // namespace

FormerLog::FormerLog(std::string group, std::vector<TopicRule> rules, Ports ports, Events events)
    : group_(std::move(group)), rules_(std::move(rules)), ports_(std::move(ports)), events_(std::move(events)) {}

void FormerLog::start() {
  events_.state("no broker of former_brokers has answered yet");
  awaits_metadata_ = true;
  ports_.client.on_metadata([this] {
    if (std::exchange(awaits_metadata_, false)) find_group();
  });
  ports_.client.start();
}

void FormerLog::tick() {
  if (ports_.timer.now() < next_) return;
  next_ = never;
  awaits_metadata_ = true;
  ports_.client.refresh_metadata();
}

std::optional<std::int32_t> FormerLog::partitions(const std::string& topic) const {
  const client::Metadata& metadata = ports_.client.metadata();
  if (!metadata.known()) return std::nullopt;
  const auto found = metadata.topics().find(topic);
  return found == metadata.topics().end() ? 0 : static_cast<std::int32_t>(found->second.partitions.size());
}

FormerLog::Range FormerLog::range(const Name& partition) const {
  const auto found = followed_.find(partition);
  return found == followed_.end() ? Range{} : found->second.range;
}

void FormerLog::find_group() {
  ports_.client.ask<wire::FindCoordinatorResponse>(
      std::nullopt, client::Way::control, wire::FindCoordinatorRequest{group_}, former_timeout,
      [this](ErrorCode error, wire::FindCoordinatorResponse& response) {
        if (error == ErrorCode::none) error = response.error_code;
        if (error != ErrorCode::none) return fail("find group " + group_, error);
        count_gateways(response.node_id);
      },
      find_one_key);
}

void FormerLog::count_gateways(NodeId coordinator) {
  ports_.client.ask<wire::DescribeGroupsResponse>(
      coordinator, client::Way::control, wire::DescribeGroupsRequest{{group_}}, former_timeout,
      [this](ErrorCode error, wire::DescribeGroupsResponse& response) {
        if (error == ErrorCode::none)
          error = response.groups.size() == 1 ? response.groups[0].error_code : ErrorCode::unknown_server_error;
        if (error != ErrorCode::none) return fail("describe group " + group_, error);
        gateways_ = response.groups[0].members.size();
        counted_at_ = ports_.timer.now();
        unattended_since_ = gateways_ > 0 ? never : std::min(unattended_since_, counted_at_);
        ask_ranges();
      });
}

void FormerLog::ask_ranges() {
  std::vector<Name> names;
  for (const auto& [topic, state] : ports_.client.metadata().topics()) {
    const bool ours = topic == uplink::gaps_topic || topic == uplink::dead_letter_topic;
    if (!ours && (!uplink::valid_event_topic(topic) || !allows(rules_, topic))) continue;
    for (std::int32_t i = 0; i < std::ssize(state.partitions); ++i) names.push_back({topic, PartitionIndex{i}});
  }
  if (names.empty()) return fail("find any topic", ErrorCode::topic_authorization_failed);
  const std::set<Name> present(names.begin(), names.end());
  std::erase_if(followed_, [&](const auto& entry) { return !present.contains(entry.first); });
  const auto take_start = [](Followed& followed, Offset start) { followed.range.start = start; };
  const auto take_end = [](Followed& followed, Offset end) { followed.range.end = end; };
  ask_offsets(names, client::earliest_offset, take_start, [this, names, take_end] {
    ask_offsets(names, client::latest_offset, take_end, [this] { ask_first_recent(); });
  });
}

void FormerLog::ask_offsets(const std::vector<Name>& names, std::int64_t at,
                            std::function<void(Followed&, Offset)> take, std::function<void()> then) {
  if (names.empty()) return then();
  ports_.client.list_offsets(
      names, at, [this, take = std::move(take), then = std::move(then)](const client::Client::Offsets& offsets) {
        for (const auto& [name, result] : offsets) {
          if (result.error != ErrorCode::none) return fail("list the offsets of topic " + name.topic, result.error);
          take(followed_[name], result.offset);
        }
        then();
      });
}

void FormerLog::ask_first_recent() {
  std::vector<Name> names;
  for (const auto& [name, followed] : followed_)
    if (followed.next.value() < 0) names.push_back(name);
  const auto take = [](Followed& followed, Offset first) {
    followed.next = first.value() < 0 ? followed.range.end : first;
  };
  ask_offsets(names, std::max<std::int64_t>(0, ports_.wall().value() - to_millis(memory)), take,
              [this] { read_on(followed_.begin()); });
}

void FormerLog::read_on(Partitions::iterator partition) {
  const auto unread = [](const auto& entry) {
    const Followed& followed = entry.second;
    return followed.range.end - std::max(followed.next, followed.range.start);
  };
  while (partition != followed_.end() && unread(*partition) <= 0) ++partition;
  if (partition == followed_.end()) return finish_pass();
  if (!closed_ && ports_.timer.now() - counted_at_ > pass_pause)
    events_.state(fmt::format("reading the former log's last day: {} records left in {}-{}", unread(*partition),
                              partition->first.topic, partition->first.partition.value()));
  Followed& followed = partition->second;
  followed.next = std::max(followed.next, followed.range.start);
  ports_.client.fetch(partition->first, followed.next, [this, partition](const client::FetchResult& fetched) {
    if (fetched.error != ErrorCode::none) return fail("read topic " + partition->first.topic, fetched.error);
    take_batches(partition->first, partition->second, fetched.records);
    read_on(partition);
  });
}

void FormerLog::take_batches(const Name& name, Followed& followed, Bytes records) {
  const Offset before = followed.next;
  while (const auto batch = record::next_batch(records)) {
    const auto header = record::parse_header(*batch);
    if (!header) break;
    followed.next = std::max(followed.next, header->next_offset());
    if (is_agent_producer_id(header->producer_id) && producers_.insert(header->producer_id).second)
      events_.used(name.topic);
  }
  followed.empty_fetches = followed.next == before ? followed.empty_fetches + 1 : 0;
  if (followed.empty_fetches >= empty_fetches_max) followed.next = followed.range.end;
}

void FormerLog::finish_pass() {
  const bool closes = !closed_ && gateways_ == 0 && counted_at_ - unattended_since_ >= last_writes;
  closed_ = closed_ || closes;
  next_ = ports_.timer.now() + (closed_ ? closed_pass_pause : pass_pause);
  if (gateways_ > 0)
    report(closed_ ? "a gateway writes to the former log again, which repeats events: stop it"
                   : "ready to take over: stop the gateways of the former log");
  else
    report(closed_ ? "" : "waiting for the last writes to the former log");
  if (!closes) return;
  LOG(info, "the former log is closed; agents will resolve {} producer ids against it", producers_.size());
  events_.closed();
}

// Once it is closed, only looks need it, and the bridge reports those that fail.
void FormerLog::fail(const std::string& action, ErrorCode error) {
  next_ = ports_.timer.now() + (closed_ ? closed_pass_pause : pass_pause);
  if (closed_) return;
  report(fmt::format(
      "cannot {} in the former log: {}; {}", action, wire::error_name(error),
      is_denied(error) ? "check former_brokers, and that the login has the role gateway there" : "retrying"));
}

void FormerLog::report(const std::string& reason) {
  if (reason != reported_ && !reason.empty()) LOG(info, "{}", reason);
  reported_ = reason;
  events_.state(reason);
}

}  // namespace edgelog::gateway
