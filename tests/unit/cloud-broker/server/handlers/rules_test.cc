// What a client without rights, or with some, gets from each API. tests/compat compares the answers with Kafka's.
#include "common/base/prng.h"
#include "tests/fuzz/plausible.h"
#include "tests/unit/cloud-broker/server/handlers/secured_world.h"

namespace edgelog::broker {
namespace {

class Rules : public SecuredWorld {
 protected:
  // A topic with records, a group with an offset, an open transaction, a user and an ACL.
  void make_secrets() {
    sender = client;
    create_topic("secret-topic");
    produce("secret-topic");
    topic_id = ask<wire::MetadataResponse>(wire::MetadataRequest{}).topics.at(0).topic_id;
    commit_offset("secret-topic");
    ask<wire::FindCoordinatorResponse>(wire::FindCoordinatorRequest{"secret-id", 1, {}}, 3);
    const auto producer =
        ask<wire::InitProducerIdResponse>(wire::InitProducerIdRequest{"secret-id", wire::Millis{60'000}});
    const wire::AddPartitionsToTxnRequest add{
        "secret-id", producer.producer_id, producer.producer_epoch, {{"secret-topic", {PartitionIndex{0}}}}};
    ASSERT_EQ(ask<wire::AddPartitionsToTxnResponse>(add).topics.at(0).partitions.at(0).error_code, ErrorCode::none);
    set_password("secret-user", "password");
    grant(Operation::all, Resource::topic, "secret-topic", access::Permission::allow, "User:secret-user");
  }
  void commit_offset(const std::string& topic) {
    wire::OffsetCommitRequest request;
    request.group_id = "secret-group";
    request.topics.push_back({topic, {{PartitionIndex{0}, Offset{1}, LeaderEpoch{-1}, -1, ""}}});
    ASSERT_EQ(ask<wire::OffsetCommitResponse>(request).topics.at(0).partitions.at(0).error_code, ErrorCode::none);
  }

  // Requests of every API in every version, filled with the secrets' names and with `ids`.
  static std::vector<Buffer> every_request(std::deque<Uuid> ids) {
    const fuzz::Known known{{"secret-topic", "secret-group", "secret-id", "secret-user"}, {}, std::move(ids)};
    std::vector<Buffer> frames;
    Prng prng(7);
    wire::for_each_api([&]<class Request, class Response>() {
      for (wire::Version version = Request::api.first; version <= Request::api.last; ++version) {
        for (int variant = 0; variant < 20; ++variant) {
          Buffer choices(256);
          for (std::byte& each : choices) each = static_cast<std::byte>(prng.next());
          fuzz::Input input(choices);
          fuzz::Plausible plausible(version, input, known);
          Request request;
          Request::describe(plausible, request);
          wire::encode_request({Request::api.key, version, 7, "test"}, request, frames.emplace_back());
        }
      }
    });
    return frames;
  }
  // Of a client without rights.
  std::string answer_to(Buffer frame) {
    connect("plaintext");
    const Ticket ticket{next_ticket_++};
    shard->request(at, sender, ticket, MutableBytes(frame).subspan(wire::frame_size_bytes));
    if (!answered(ticket) && !is_closed(sender)) settle();
    shard->closed(sender);
    return answered(ticket) ? std::string(as_text(responses.extract(ticket).mapped())) : "no answer";
  }
  static std::string title_of(const Buffer& frame) {
    return fmt::format("{} v{}", wire::find_api(load_big<std::int16_t>(&frame[4]))->name,
                       load_big<std::int16_t>(&frame[6]));
  }
  std::vector<std::int64_t> stored() {
    settle();
    std::vector<std::int64_t> all{shard->metrics().groups.value(), shard->metrics().members.value(),
                                  static_cast<std::int64_t>(shard->metrics().group_steps.value())};
    for (const Partition* each : shard->store().all())
      all.insert(all.end(), {each->log_start().value(), each->end().value()});
    return all;
  }

  Uuid topic_id{};
};

TEST_F(Rules, WithoutRightsNoApiChangesAnythingOrAnswersDifferentlyForWhatExists) {
  EXPECT_EQ(handler_table().size(), wire::apis().size());
  const std::vector<Buffer> frames = every_request({});
  const auto empty = stored();
  std::vector<std::string> answers;
  for (const Buffer& frame : frames) answers.push_back(answer_to(frame));
  EXPECT_EQ(stored(), empty);
  make_secrets();
  const auto before = stored();
  for (std::size_t i = 0; i < frames.size(); ++i) ASSERT_EQ(answer_to(frames[i]), answers[i]) << title_of(frames[i]);
  EXPECT_EQ(stored(), before);
  EXPECT_GT(shard->metrics().denials.value(), frames.size());  // more than half of both rounds
}

TEST_F(Rules, WithoutRightsATopicIdRevealsNoName) {
  make_secrets();
  const auto before = stored();
  for (const Buffer& frame : every_request({topic_id})) {
    const bool named = as_text(frame).find("secret-topic") != std::string_view::npos;
    ASSERT_TRUE(answer_to(frame).find("secret-topic") == std::string::npos || named) << title_of(frame);
  }
  EXPECT_EQ(stored(), before);
}

TEST_F(Rules, AProduceWritesWhatIsAllowedAndWithoutAcksLosesItsConnection) {
  create_topic("mine");
  create_topic("theirs");
  grant(Operation::write, Resource::topic, "mine");
  connect("plaintext");
  const Buffer batch = make_batch({.timestamp = at.wall.value()});
  auto request = produce_request("theirs", batch);
  request.topics.push_back(produce_request("mine", batch).topics[0]);
  for (const auto& topic : ask<wire::ProduceResponse>(request).topics)
    EXPECT_EQ(topic.partitions.at(0).error_code,
              topic.name == "mine" ? ErrorCode::none : ErrorCode::topic_authorization_failed);
  request.acks = 0;
  send(request, 9);
  EXPECT_TRUE(is_closed(sender));
  EXPECT_EQ(shard->metrics().produced_batches.value(), 2U);
}

TEST_F(Rules, ATransactionalBatchNeedsItsId) {
  make_secrets();
  grant(Operation::write, Resource::topic, "secret-topic");
  connect("plaintext");
  const Buffer batch = make_batch({.producer = ProducerId{0}, .epoch = 0, .sequence = 0, .transactional = true});
  auto request = produce_request("secret-topic", batch);
  for (const auto& id : {std::optional<std::string>(), std::optional<std::string>("secret-id")}) {
    request.transactional_id = id;
    EXPECT_EQ(ask<wire::ProduceResponse>(request).topics.at(0).partitions.at(0).error_code,
              ErrorCode::transactional_id_authorization_failed);
  }
}

TEST_F(Rules, AWaitingFetchGetsNothingThatIsWrittenAfterItsRightIsGone) {
  create_topic("t");
  grant(Operation::read, Resource::topic, "t");
  const ConnectionId reader = connect("plaintext");
  const Ticket waiting = send(fetch_request("t", 0, 60'000), 11);
  EXPECT_FALSE(answered(waiting));
  grant(Operation::read, Resource::topic, "t", access::Permission::deny);
  sender = client;
  produce("t");
  EXPECT_TRUE(response<wire::FetchResponse>(waiting, 11).topics.at(0).partitions.at(0).records->empty());
  sender = reader;
  EXPECT_EQ(ask<wire::FetchResponse>(fetch_request("t", 0, 60'000), 11).topics.at(0).partitions.at(0).error_code,
            ErrorCode::topic_authorization_failed);
}

TEST_F(Rules, ListsShowWhatMayBeDescribedAndAnEmptiedListIsNotAll) {
  make_secrets();
  create_topic("mine");
  commit_offset("mine");
  grant(Operation::read, Resource::topic, "mine");
  grant(Operation::describe, Resource::group, "secret-group");
  connect("plaintext");
  wire::MetadataRequest metadata;
  metadata.include_topic_authorized_operations = true;
  const auto listed = ask<wire::MetadataResponse>(metadata).topics;
  ASSERT_EQ(listed.size(), 1U);
  EXPECT_EQ(listed[0].topic_authorized_operations, 1 << 3 | 1 << 8);  // Read, Describe
  metadata.topics = {{Uuid{}, "secret-topic"}};
  const auto named = ask<wire::MetadataResponse>(metadata, 0).topics;
  ASSERT_EQ(named.size(), 1U);
  EXPECT_EQ(named[0].error_code, ErrorCode::topic_authorization_failed);
  wire::OffsetFetchRequest offsets;
  offsets.group_id = "secret-group";
  const auto committed = ask<wire::OffsetFetchResponse>(offsets, 7).topics;
  ASSERT_EQ(committed.size(), 1U);
  EXPECT_EQ(committed[0].name, "mine");
}

TEST_F(Rules, CreatingATopicByAskingForItNeedsCreate) {
  grant(Operation::write, Resource::topic, "new");
  connect("plaintext");
  wire::MetadataRequest request;
  request.topics = {{Uuid{}, "new"}};
  EXPECT_EQ(ask<wire::MetadataResponse>(request).topics.at(0).error_code, ErrorCode::topic_authorization_failed);
  grant(Operation::create, Resource::topic, "new");
  EXPECT_EQ(ask<wire::MetadataResponse>(request).topics.at(0).error_code, ErrorCode::none);
}

TEST_F(Rules, ARightCountsOnlyOnceItIsDurable) {
  create_topic("t");
  log_in({"PLAIN", "admin", settings.superuser_password});
  const Ticket granted = send(wire::CreateAclsRequest{{{2, "t", 3, "User:ANONYMOUS", "*", 3, 3}}}, 3);
  shard->end_of_turn(at);
  connect("plaintext");
  const Ticket early = send(fetch_request("t", 0), 11);
  EXPECT_FALSE(answered(granted));
  EXPECT_EQ(response<wire::FetchResponse>(early, 11).topics.at(0).partitions.at(0).error_code,
            ErrorCode::topic_authorization_failed);
  settle();
  EXPECT_EQ(ask<wire::FetchResponse>(fetch_request("t", 0), 11).topics.at(0).partitions.at(0).error_code,
            ErrorCode::none);
}

}  // namespace
}  // namespace edgelog::broker
