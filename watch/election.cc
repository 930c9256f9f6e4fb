// The instances of `edgelog watch` form a group of Kafka's classic protocol, whose leader names the active one.
#include "common/base/log.h"
#include "common/wire/find_coordinator.h"
#include "common/wire/heartbeat.h"
#include "common/wire/join_group.h"
#include "common/wire/leave_group.h"
#include "common/wire/sync_group.h"
#include "watch/board.h"

namespace edgelog::ops::watch {
namespace {

constexpr wire::Millis session_ms{15'000};
constexpr std::string_view active_mark = "active", standby_mark = "standby";

class Election {
 public:
  Election(ClusterOptions options, Board& board) : cluster_(with_long_timeout(std::move(options))), board_(board) {}

  void run() {
    while (!board_.stopping) {
      const Status served = serve();
      if (served) continue;
      board_.readiness.set("election", served.error().what);
      board_.rest(cluster_, milliseconds(500));
    }
    board_.lease_end = 0;
    constexpr wire::Version last_with_one_member = 2;
    if (member_.empty()) return;
    std::ignore = cluster_.ask<wire::LeaveGroupResponse>(coordinator_, wire::LeaveGroupRequest{watch_group, member_},
                                                         last_with_one_member);
  }

 private:
  // A join waits until the session of a dead member has ended.
  static ClusterOptions with_long_timeout(ClusterOptions options) {
    options.timeout = milliseconds(session_ms.value() + 5000);
    return options;
  }

  Status check_response(wire::ErrorCode code) {
    if (code == wire::ErrorCode::unknown_member_id) member_.clear();
    return check(code, std::string("group ") + watch_group);
  }

  Status find_coordinator() {
    constexpr wire::Version last_with_one_key = 3;
    TRY(cluster_.refresh(watch_topic));
    const auto found = TAKE(cluster_.ask<wire::FindCoordinatorResponse>(
        Cluster::any_node, wire::FindCoordinatorRequest{watch_group}, last_with_one_key));
    coordinator_ = found.node_id;
    return check_response(found.error_code);
  }

  // Whoever is active stays so.
  static std::vector<wire::SyncGroupRequest::Assignment> assign(const wire::JoinGroupResponse& joined) {
    std::string chosen = joined.leader;
    for (const auto& member : joined.members)
      if (as_text(member.metadata) == active_mark) chosen = member.member_id;
    std::vector<wire::SyncGroupRequest::Assignment> all;
    all.reserve(joined.members.size());
    for (const auto& member : joined.members)
      all.push_back({member.member_id, as_bytes(member.member_id == chosen ? active_mark : standby_mark)});
    return all;
  }

  // False: the group has changed meanwhile, so join again.
  Result<bool> join() {
    wire::JoinGroupRequest request{watch_group, session_ms, session_ms, member_};
    request.protocol_type = watch_group;
    request.protocols.push_back({"one", as_bytes(board_.term() > 0 ? active_mark : standby_mark)});
    const auto joined = TAKE(cluster_.ask<wire::JoinGroupResponse>(coordinator_, request));
    const bool given_id = joined.error_code == wire::ErrorCode::member_id_required;
    if (!given_id) TRY(check_response(joined.error_code));
    member_ = joined.member_id;
    if (given_id) return false;
    generation_ = joined.generation_id;
    const Instant asked = io::boottime_now();
    const auto synced = TAKE(cluster_.ask<wire::SyncGroupResponse>(
        coordinator_,
        wire::SyncGroupRequest{watch_group, generation_, member_, {}, watch_group, "one", assign(joined)}));
    if (synced.error_code == wire::ErrorCode::rebalance_in_progress) return false;
    TRY(check_response(synced.error_code));
    active_ = as_text(synced.assignment) == active_mark;
    if (!active_) LOG(info, "standing by: another instance is active");
    renew(asked);
    return true;
  }

  void renew(Instant asked) {
    if (active_ && board_.term() == 0) {
      ++board_.elected;
      LOG(info, "this instance is active");
    }
    board_.lease_end = active_ ? (asked + milliseconds(session_ms.value())).value() : 0;
    board_.readiness.clear("election");
  }

  // Takes part in one generation of the group.
  Status serve() {
    TRY(find_coordinator());
    const auto joined = TAKE(join());
    for (bool member = joined; member && !board_.stopping;) {
      board_.rest(cluster_, seconds(2));
      const Instant asked = io::boottime_now();
      const auto beat = TAKE(cluster_.ask<wire::HeartbeatResponse>(
          coordinator_, wire::HeartbeatRequest{watch_group, generation_, member_}));
      member = beat.error_code != wire::ErrorCode::rebalance_in_progress;
      if (member) TRY(check_response(beat.error_code));
      renew(asked);
    }
    return Ok{};
  }

  Cluster cluster_;
  Board& board_;
  NodeId coordinator_;
  std::string member_;
  std::int32_t generation_ = 0;
  bool active_ = false;
};

}  // namespace

void stand_for_election(const WatchConfig& config, Board& board) { Election(config.cluster, board).run(); }

}  // namespace edgelog::ops::watch
