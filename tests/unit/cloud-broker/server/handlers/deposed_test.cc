// What ends when another broker takes over a partition: no answer may call it a success.
#include <gtest/gtest.h>

#include "cloud-broker/server/group_service.h"
#include "cloud-broker/server/handlers/list_groups.h"
#include "cloud-broker/server/metadata_log.h"
#include "tests/support/store_world.h"
#include "tests/unit/cloud-broker/group/fake_topics.h"

namespace edgelog::broker {
namespace {

using wire::ErrorCode;

class Deposed : public ::testing::Test {
 protected:
  void SetUp() override {
    world.open();
    ASSERT_TRUE(metadata
                    .emplace(
                        *world.store, waits, log, controller, prng, [](const Topic&) {},
                        [](const std::string&) { return Remains::nothing; })
                    .start(world.wall));
    settle();
  }
  void settle() {
    for (int i = 0; i < 4; ++i) {
      metadata->end_of_turn(world.wall);
      world.commit();
    }
  }
  ErrorCode ended(MetadataDecision decision, bool deposed) {
    std::optional<ErrorCode> told;
    metadata->perform(std::move(decision), world.wall, [&](ErrorCode error, const std::string&) { told = error; });
    EXPECT_FALSE(told) << "answered before it was committed";
    if (deposed) waits.deposed(metadata->partition().id());
    settle();
    waits.advanced(metadata->partition());
    return told.value_or(ErrorCode::unknown_server_error);
  }

  testing::StoreWorld world;
  CommitWaits waits;
  InternalLog log;
  Controller controller{ControllerSettings{}};
  Prng prng{1};
  std::optional<MetadataLog> metadata;
};

TEST_F(Deposed, AChangeOfMetadataIsNotReportedAsDone) {
  EXPECT_EQ(ended(controller.create({"a", 1, 1, {}}, metadata->fresh_id()), false), ErrorCode::none);
  EXPECT_EQ(ended(controller.create({"b", 1, 1, {}}, metadata->fresh_id()), true), ErrorCode::not_controller);
}

TEST_F(Deposed, ATopicWhoseDeletionIsNotCommittedKeepsItsData) {
  ASSERT_EQ(ended(controller.create({"a", 1, 1, {}}, metadata->fresh_id()), false), ErrorCode::none);
  const PartitionId id{controller.find("a")->id, PartitionIndex{0}};
  EXPECT_EQ(ended(controller.remove("a"), true), ErrorCode::not_controller);
  EXPECT_NE(world.store->find(id), nullptr);
}

TEST_F(Deposed, NoProducerIdIsGivenOut) {
  std::optional<ProducerId> id;
  metadata->producer_id(world.wall, [&](ErrorCode error, ProducerId given) {
    EXPECT_EQ(error, ErrorCode::not_controller);
    id = given;
  });
  waits.deposed(metadata->partition().id());
  EXPECT_EQ(id, no_producer);
}

class Coordinators : public Deposed {
 protected:
  void SetUp() override {
    Deposed::SetUp();
    made.emplace(*world.store, waits, log, controller, *metadata, metrics, prng, group::Settings{},
                 [this](const PartitionId&) { return epoch; });
    made->when_ready(at(), [](bool ready) { EXPECT_TRUE(ready); });
    settle();
  }
  group::At at() const { return {world.now, world.wall}; }
  void lead(std::optional<LeaderEpoch> now) {
    epoch = now;
    for (const Partition* const partition : made->partitions()) waits.deposed(partition->id());
    made->leading_changed(at());
  }
  // What the client is told; nothing: not answered yet.
  std::shared_ptr<std::optional<ErrorCode>> commit(std::int64_t offset) {
    group::CommitRequest request;
    request.group = "g";
    request.partitions.push_back({"a", PartitionIndex{0}, {.offset = Offset{offset}}});
    auto told = std::make_shared<std::optional<ErrorCode>>();
    made->write<std::vector<ErrorCode>>(
        at(), "g",
        [&](group::Coordinator& coordinator, group::Effects& effects) {
          return coordinator.commit(at(), request, effects);
        },
        [told](ErrorCode error, const std::vector<ErrorCode>&) { *told = error; });
    return told;
  }
  void committed() {
    settle();
    for (const Partition* const partition : made->partitions()) waits.advanced(*partition);
  }

  BrokerMetrics metrics;
  std::optional<LeaderEpoch> epoch{LeaderEpoch{1}};
  std::optional<GroupService> made;
};

TEST_F(Coordinators, TheNextLeaderHasWhatWasCommitted) {
  ASSERT_EQ(ended(controller.create({"a", 1, 1, {}}, metadata->fresh_id()), false), ErrorCode::none);
  const auto first = commit(5);
  committed();
  EXPECT_EQ(*first, ErrorCode::none);
  const auto second = commit(6);
  lead({});
  EXPECT_EQ(*second, ErrorCode::not_coordinator);
  EXPECT_EQ(made->refusal("g"), ErrorCode::not_coordinator);
  lead(LeaderEpoch{3});
  EXPECT_EQ(made->refusal("g"), ErrorCode::coordinator_load_in_progress);
  while (made->load_some(at())) {
  }
  ASSERT_EQ(made->refusal("g"), ErrorCode::none);
  std::optional<Offset> offset;
  made->read(
      "g",
      [&](const group::Coordinator& coordinator) {
        offset = coordinator.committed("g", "a", PartitionIndex{0})->offset;
      },
      [](ErrorCode) {});
  EXPECT_GE(offset, Offset{5});
}

TEST_F(Coordinators, NoListIsCompleteUntilEachLedPartitionIsLoaded) {
  const BrokerSettings settings{};
  const LoneBroker leads_all(settings, *world.store);
  const auto missing = [&] { return why_groups_are_missing(*made, controller, leads_all, *world.store); };
  EXPECT_EQ(missing(), ErrorCode::none);
  lead({});  // as while an elected leader does not know yet what is committed
  EXPECT_EQ(missing(), ErrorCode::coordinator_load_in_progress);
  lead(LeaderEpoch{3});
  do {
    EXPECT_EQ(missing(), ErrorCode::coordinator_load_in_progress);
  } while (made->load_some(at()));
  EXPECT_EQ(missing(), ErrorCode::none);
}

TEST_F(Coordinators, AMemberThatWaitsIsSentToTheNextCoordinator) {
  group::JoinRequest join;
  join.group = "g";
  join.protocol_type = "consumer";
  join.protocols.push_back({"range", {}});
  join.session_timeout = seconds(10);
  join.rebalance_timeout = seconds(30);
  join.knows_member_id_required = false;
  std::optional<ErrorCode> told;
  group::FakeTopics topics;
  made->join(at(), join, topics, [&](const group::JoinResponse& response) { told = response.error; });
  committed();
  EXPECT_FALSE(told);
  lead({});
  EXPECT_EQ(told, ErrorCode::not_coordinator);
}

}  // namespace
}  // namespace edgelog::broker
