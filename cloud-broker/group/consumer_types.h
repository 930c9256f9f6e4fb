#pragma once
// What goes into the coordinator and comes out of it for groups of the consumer protocol (KIP-848).
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cloud-broker/group/types.h"

namespace edgelog::broker::group {

// The cluster's topics, as the driver knows them during one step.
class TopicDirectory {
 public:
  struct Entry {
    Uuid id;
    std::int32_t partitions = 0;
    std::string_view name;
  };
  using Names = std::shared_ptr<const std::vector<std::string>>;

  virtual ~TopicDirectory() = default;
  // Changes whenever one of the other answers may have.
  virtual std::uint64_t version() const = 0;
  virtual std::optional<Entry> find(const std::string& name) const = 0;
  virtual std::optional<Entry> find(const Uuid& id) const = 0;
  virtual bool may_describe(const std::string& name, const Reader& reader) const = 0;
  // The topics that match a valid pattern in full, and that `reader` may describe.
  virtual Names match(const std::string& pattern, const Reader& reader) = 0;
};

// What is absent is unchanged since the member's last heartbeat.
struct ConsumerRequest {
  std::string group;
  std::string member_id;  // empty only in a join, where the coordinator then chooses one
  std::int32_t epoch = joining_epoch;
  std::optional<std::string> instance_id = {}, rack = {};
  std::optional<std::int32_t> rebalance_timeout_ms = {};
  std::optional<std::vector<std::string>> topics = {};
  std::optional<std::string> pattern = {}, assignor = {};
  std::optional<Partitions> owned = {};
  std::string client_id = {}, client_host = {};
  Reader reader = {};
};

struct ConsumerResponse {
  ErrorCode error = ErrorCode::none;
  std::string message = {};
  std::optional<std::string> member_id = {};
  std::int32_t epoch = 0;
  Duration heartbeat_interval{};
  std::optional<Partitions> assignment = {};  // none: unchanged
};

// What is wrong with a request, whatever the state of its group. Nothing: it may go to the coordinator.
std::optional<ConsumerResponse> refuse_malformed(const ConsumerRequest& request);

}  // namespace edgelog::broker::group
