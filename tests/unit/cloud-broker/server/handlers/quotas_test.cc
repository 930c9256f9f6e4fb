// Quotas, and the shares of connections and groups, on a simulated clock.
#include <cmath>

#include "cloud-broker/access/records.h"
#include "tests/unit/cloud-broker/server/handlers/secured_world.h"

namespace edgelog::broker {
namespace {

constexpr const char *produce_rate = "producer_byte_rate", *fetch_rate = "consumer_byte_rate";

class Quota : public SecuredWorld {
 protected:
  void SetUp() override {
    SecuredWorld::SetUp();
    create_topic("t");
    for (batch = make_batch({.records = 100, .timestamp = at.wall.value()}); filled < 200; ++filled) write("filler");
  }
  ErrorCode set(wire::QuotaParts entity, const char* key, double value, bool remove = false, bool validate = false) {
    const wire::AlterClientQuotasRequest request{{{std::move(entity), {{key, value, remove}}}}, validate};
    return ask_as_admin<wire::AlterClientQuotasResponse>(request).entries.at(0).error_code;
  }
  std::size_t described(const wire::DescribeClientQuotasRequest& filter = {}) {
    return ask_as_admin<wire::DescribeClientQuotasResponse>(filter).entries.value().size();
  }
  wire::ProduceResponse write(const std::string& client_id) {
    const Ticket ticket = send(produce_request("t", batch), 9, client_id);
    settle();
    return response<wire::ProduceResponse>(ticket, 9);
  }
  wire::FetchResponse read(const std::string& client_id) {
    const Ticket ticket = send(fetch_request("t", 0), 11, client_id);
    settle();
    return response<wire::FetchResponse>(ticket, 11);
  }
  bool is_throttled(const std::string& client_id) {
    write(client_id);
    return write(client_id).throttle_time_ms.value() > 0;
  }
  double batches_a_second(double count) const { return count * static_cast<double>(batch.size()); }

  Buffer batch;
  int filled = 0;
};

TEST_F(Quota, AProducerThatWaitsAsToldGetsItsRate) {
  ASSERT_EQ(set({{"client-id", "greedy"}}, produce_rate, batches_a_second(5)), ErrorCode::none);
  int stored = 0;
  for (const Instant end = at.now + seconds(60); at.now < end && stored < 1000; ++stored) {
    const auto answer = write("greedy");
    ASSERT_EQ(answer.topics.at(0).partitions.at(0).error_code, ErrorCode::none);
    later(milliseconds(answer.throttle_time_ms.value()));
  }
  EXPECT_NEAR(stored, 300, 15);
  EXPECT_FALSE(is_throttled("other"));
}

TEST_F(Quota, AProducerThatNeverWaitsIsRefusedOnceItOwesTooMuch) {
  set({{"client-id", "greedy"}}, produce_rate, batches_a_second(1));
  int stored = 0;
  for (int i = 0; i < 100; ++i) stored += write("greedy").topics.at(0).partitions.at(0).error_code == ErrorCode::none;
  EXPECT_NEAR(stored, 21, 1);
  later(seconds(30));
  EXPECT_EQ(write("greedy").topics.at(0).partitions.at(0).error_code, ErrorCode::none);
}

TEST_F(Quota, AReaderThatNeverWaitsGetsItsRateAlsoInBatchesThatAreLarger) {
  for (const double rate : {10.0, 0.5}) {
    set({{"user", "ANONYMOUS"}}, fetch_rate, std::floor(batches_a_second(rate)));
    std::size_t bytes = 0;
    for (int tenth = 0; tenth < 600; ++tenth, later(milliseconds(100))) {
      const auto answer = read("any");
      if (answer.topics.empty())
        ASSERT_GT(answer.throttle_time_ms.value(), 0);
      else
        bytes += answer.topics[0].partitions.at(0).records->size();
    }
    EXPECT_NEAR(static_cast<double>(bytes) / batches_a_second(60 * rate), 1, 0.05) << rate;
  }
}

// librdkafka's next request is there when the pause ends. Java waits by itself, so its request comes a moment later.
TEST_F(Quota, ReadersOfOneUserTakeTurnsAlthoughOneIsAlwaysQuicker) {
  set({{"user", "ANONYMOUS"}}, fetch_rate, batches_a_second(10));
  struct Reader {
    ConnectionId connection;
    Duration slowness;
    Instant next{};
    double bytes = 0;
  };
  std::vector<Reader> readers{{connect(""), Duration{0}}, {connect(""), milliseconds(5)}};
  for (const Instant end = at.now + seconds(60); at.now < end;) {
    Reader& reader = *std::ranges::min_element(readers, {}, &Reader::next);
    if (reader.next > at.now) later(reader.next - at.now);
    sender = reader.connection;
    const auto answer = read("any");
    if (!answer.topics.empty()) reader.bytes += static_cast<double>(answer.topics[0].partitions.at(0).records->size());
    reader.next = at.now + milliseconds(answer.throttle_time_ms.value()) + reader.slowness;
  }
  for (const Reader& reader : readers) EXPECT_NEAR(reader.bytes / batches_a_second(600), 0.5, 0.05);
}

TEST_F(Quota, AReaderThatConnectsAgainIsTurnedAwayOnceItOwesTooMuch) {
  set({{"user", "ANONYMOUS"}}, fetch_rate, batches_a_second(1));
  int served = 0;
  for (int i = 0; i < 100; ++i) {
    connect("");
    served += read("any").topics.empty() ? 0 : 1;
  }
  EXPECT_NEAR(served, 21, 1);
}

TEST_F(Quota, ADefaultGivesEachClientItsOwnRateAndSparesOnlyARealGateway) {
  set({{"client-id", std::nullopt}}, produce_rate, std::floor(batches_a_second(1.5)));
  EXPECT_TRUE(is_throttled("one"));
  EXPECT_EQ(write("two").throttle_time_ms.value(), 0);
  EXPECT_FALSE(is_throttled("edgelog-gateway"));
  grant(Operation::write, Resource::topic, "t");
  connect("plaintext");
  EXPECT_TRUE(is_throttled("edgelog-gateway"));
}

TEST_F(Quota, ADefaultDoesNotTakeAWriterOfAllTopicsForAGateway) {
  set({{"user", std::nullopt}}, produce_rate, std::floor(batches_a_second(1.5)));
  grant(Operation::write, Resource::topic, "*");
  connect("plaintext");
  EXPECT_TRUE(is_throttled("edgelog-gateway"));
  grant(Operation::describe_configs, Resource::cluster, "kafka-cluster");
  EXPECT_FALSE(is_throttled("edgelog-gateway"));
}

TEST_F(Quota, ADefaultSparesMonitoringOnlyWithItsRightsAndANamedQuotaNever) {
  const auto slowed = [this](const std::string& client_id) { return read(client_id).throttle_time_ms.value() > 0; };
  set({{"user", std::nullopt}}, fetch_rate, 100);
  EXPECT_TRUE(slowed("edgelog"));
  EXPECT_FALSE(slowed("edgelog-monitor"));
  grant(Operation::read, Resource::topic, "*");
  connect("plaintext");
  EXPECT_TRUE(slowed("edgelog-monitor"));
  grant(Operation::describe, Resource::cluster, "kafka-cluster");
  EXPECT_FALSE(slowed("edgelog-monitor"));
  EXPECT_TRUE(slowed("report"));
  set({{"client-id", "edgelog-monitor"}}, fetch_rate, 100);
  EXPECT_TRUE(slowed("edgelog-monitor"));
}

TEST_F(Quota, ItOutlivesARestartAndARemovalForgivesTheDebt) {
  set({{"client-id", "greedy"}}, produce_rate, 100);
  restart();
  EXPECT_TRUE(is_throttled("greedy"));
  set({{"client-id", "greedy"}}, produce_rate, 0, true);
  EXPECT_FALSE(is_throttled("greedy"));
  EXPECT_EQ(described(), 0U);
}

TEST_F(Quota, WhatIsInvalidOrOnlyValidatedStoresNothing) {
  const Offset end = shard->store().find({metadata_topic_id, PartitionIndex{0}})->end();
  for (const double value : {0.0, -1.0, 1.5, 1e19, std::nan("")})
    EXPECT_EQ(set({{"user", "a"}}, produce_rate, value), ErrorCode::invalid_request) << value;
  for (const wire::QuotaParts& entity :
       std::vector<wire::QuotaParts>{{}, {{"ip", "10.0.0.1"}}, {{"user", ""}}, {{"user", "a"}, {"user", "b"}}})
    EXPECT_EQ(set(entity, produce_rate, 1), ErrorCode::invalid_request);
  EXPECT_EQ(set({{"user", "a"}}, "request_percentage", 1), ErrorCode::invalid_request);
  EXPECT_EQ(set({{"user", "a"}}, produce_rate, 9223372036854775807.0, false, true), ErrorCode::none);
  EXPECT_EQ(set({{"user", "a"}}, produce_rate, 0, true), ErrorCode::none);
  EXPECT_EQ(shard->store().find({metadata_topic_id, PartitionIndex{0}})->end(), end);  // nor the feature
}

TEST_F(Quota, FiltersMatchAsInKafka) {
  set({{"user", "a"}}, produce_rate, 1);
  set({{"user", "a"}, {"client-id", "x"}}, produce_rate, 1);
  set({{"user", std::nullopt}}, fetch_rate, 1);
  EXPECT_EQ(described(), 3U);
  EXPECT_EQ(described({{{"user", 0, "a"}}, false}), 2U);
  EXPECT_EQ(described({{{"user", 0, "a"}}, true}), 1U);
  EXPECT_EQ(described({{{"user", 1, std::nullopt}}, false}), 1U);
  EXPECT_EQ(described({{{"user", 2, std::nullopt}}, true}), 2U);
  EXPECT_EQ(described({{{"ip", 2, std::nullopt}}, false}), 0U);
}

TEST(QuotaOrder, IsKafkasAndEachRecordKeepsItsMeaning) {
  using enum access::QuotaName::Kind;
  const access::QuotaName user{named, "u"}, client{named, "c"}, any{fallback}, none{absent};
  const std::vector<access::QuotaEntity> last_first{{none, any},   {none, client}, {any, none}, {any, any},
                                                    {any, client}, {user, none},   {user, any}, {user, client}};
  access::Quotas quotas;
  std::int64_t rate = 0;
  for (const access::QuotaEntity& entity : last_first) {
    const access::QuotaRecord record{entity, access::Traffic::fetch, ++rate};
    const auto stored = access::encode(record);
    EXPECT_EQ(access::decode(stored.key, Bytes(*stored.value)), access::Record(record));
    quotas.apply(record);
    EXPECT_EQ(quotas.find(access::Traffic::fetch, "u", "c", false).value().bytes_per_second, rate);
    EXPECT_FALSE(quotas.find(access::Traffic::produce, "u", "c", false));
  }
}

class FairShares : public SecuredWorld {
 protected:
  void SetUp() override {
    settings.connections_max = 6;
    settings.groups.groups_max = 40;
    settings.controller.offsets_partitions = 1;
    SecuredWorld::SetUp();
  }
  bool gets_in(const std::string& host, const std::string& client_id) {
    sender = ConnectionId{++connections};
    shard->opened(sender, host);
    return answered(send(wire::ApiVersionsRequest{}, 0, client_id));
  }
  bool creates(const std::string& group, const std::string& client_id) {
    wire::OffsetCommitRequest request;
    request.group_id = group;
    request.topics.push_back({"t", {{PartitionIndex{0}, Offset{1}, LeaderEpoch{-1}, -1, ""}}});
    const Ticket ticket = send(request, 7, client_id);
    settle();
    return response<wire::OffsetCommitResponse>(ticket, 7).topics.at(0).partitions.at(0).error_code == ErrorCode::none;
  }
  std::string notes() const { return shard->limit_notes().empty() ? "" : shard->limit_notes().front(); }
};

TEST_F(FairShares, WhoHasMostConnectionsGivesWayAndIsNamedForAWhile) {
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(gets_in("10.0.0.2", "leaky"));
  EXPECT_EQ(notes(), "");
  EXPECT_FALSE(gets_in("10.0.0.2", "leaky"));
  EXPECT_NE(notes().find("leaky"), std::string::npos);
  EXPECT_TRUE(gets_in("10.0.0.2", "neighbour"));
  EXPECT_TRUE(gets_in("10.0.0.3", "leaky"));
  EXPECT_EQ(closed_, (std::vector{ConnectionId{7}, ConnectionId{6}, ConnectionId{5}}));
  later(seconds(301));
  EXPECT_EQ(notes(), "");
}

TEST_F(FairShares, OnlyAnAdministratorGetsInWhenEverybodyHasOneConnection) {
  set_password("alice", "secret");
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(gets_in(fmt::format("10.0.1.{}", i), "app"));
  EXPECT_FALSE(gets_in("10.0.0.2", "app"));
  log_in({"PLAIN", "alice", "secret"});
  EXPECT_TRUE(is_closed(sender));
  EXPECT_TRUE(gets_in("10.0.0.2", "edgelog"));
  EXPECT_EQ(log_in({"SCRAM-SHA-256", "admin", settings.superuser_password}), ErrorCode::none);
  EXPECT_FALSE(is_closed(sender));
}

TEST_F(FairShares, AnAddressHasALimitOfItsOwnIfOneIsSet) {
  settings.user_connections_max = 2;
  restart();
  EXPECT_TRUE(gets_in("10.0.0.2", "a") && gets_in("10.0.0.2", "b"));
  EXPECT_FALSE(gets_in("10.0.0.2", "c"));
  EXPECT_TRUE(notes().starts_with("user_connections_max"));
  EXPECT_TRUE(gets_in("10.0.0.2", "edgelog") && gets_in("10.0.0.3", "c"));
}

TEST_F(FairShares, NoClientOrAddressTakesAllGroupsAndDeletedOnesDoNotCount) {
  create_topic("t");
  int made = 0;
  while (creates(fmt::format("g{}", made), "flood")) ++made;
  EXPECT_EQ(made, 20);
  EXPECT_TRUE(notes().starts_with("group.groups_max"));
  EXPECT_TRUE(creates("g0", "flood"));
  ask<wire::DeleteGroupsResponse>(wire::DeleteGroupsRequest{{"g0"}});
  later(seconds(2));
  EXPECT_TRUE(creates("again", "flood"));
  while (creates(fmt::format("g{}", made), fmt::format("flood-{}", made))) ++made;
  EXPECT_EQ(made, 30);
  ASSERT_TRUE(gets_in("10.0.0.2", "flood"));
  EXPECT_TRUE(creates("billing", "flood"));
}

}  // namespace
}  // namespace edgelog::broker
