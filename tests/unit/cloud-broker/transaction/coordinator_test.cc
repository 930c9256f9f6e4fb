#include "cloud-broker/transaction/coordinator.h"

#include <gtest/gtest.h>

#include "tests/support/hex.h"

namespace edgelog::broker::transaction {
namespace {

using wire::ErrorCode;

constexpr WallMillis noon{1'700'000'000'000};
constexpr Instant boot{1'000};
constexpr ProducerId spare{99};

State ongoing(std::int16_t epoch = 3) {
  return {{ProducerId{7}, ProducerEpoch{epoch}}, {}, Phase::ongoing, 10'000, noon, noon, {{{}, PartitionIndex{5}}}};
}

TEST(TransactionRecords, KeepTheirBytes) {
  const Record record{"id", ongoing()};
  const Buffer key = testing::from_hex("0100026964");
  Buffer value = testing::from_hex(
      "0100000000000000070003ffffffffffffffffffff01000027100000018bcfe568000000018bcfe56800"
      "000000010000000000000000000000000000000000000005");
  EXPECT_EQ(encode_key(record), key);
  EXPECT_EQ(encode_value(record), value);
  EXPECT_EQ(decode(key, value), record);
  for (std::size_t size = 0; size < value.size(); ++size) EXPECT_FALSE(decode(key, Bytes(value).first(size)));
  value[0] = std::byte{2};
  EXPECT_FALSE(decode(key, value));
}

TEST(TransactionRules, TheLastEpochOnlyFencesAndThenTheIdChanges) {
  const State last = ongoing(INT16_MAX - 1);
  const Init resume{last.producer, 10'000};
  const State aborted = completed(decide(&last, resume, spare, noon).next.value());
  EXPECT_EQ(aborted.producer.epoch.value(), INT16_MAX);
  EXPECT_EQ(decide(&aborted, Add{aborted.producer, {}}, spare, noon).error, ErrorCode::producer_fenced);
  EXPECT_EQ(decide(&aborted, resume, no_producer, noon).error, needs_producer_id);
  const State renewed = decide(&aborted, resume, spare, noon).next.value();
  EXPECT_EQ(renewed.producer, (Producer{spare, ProducerEpoch{0}}));
  const Step repeated = decide(&renewed, resume, ProducerId{100}, noon);
  EXPECT_EQ(repeated.error, ErrorCode::none);
  EXPECT_FALSE(repeated.next);
}

TEST(TransactionRules, AFencedProducerCannotAbortItsSuccessor) {
  const State state = ongoing(5);
  const Step step = decide(&state, Init{ongoing(3).producer, 10'000}, spare, noon);
  EXPECT_EQ(step.error, ErrorCode::producer_fenced);
  EXPECT_FALSE(step.next);
}

TEST(TransactionCoordinator, ATimeoutContinuesAfterLoadingWhateverTheClocksSay) {
  for (const auto& [elapsed, left] : {std::pair{4, 6}, {60, 0}, {-3600, 10}}) {
    Coordinator coordinator({});
    coordinator.replay({"id", ongoing()}, Offset{0}, boot, noon + seconds(elapsed));
    EXPECT_EQ(coordinator.deadline(), boot + seconds(left));
    EXPECT_EQ(coordinator.due(boot + seconds(left)), (Record{"id", fenced(ongoing())}));
  }
}

// The time before and after the jump counts, so restarts do not keep the transaction open.
TEST(TransactionCoordinator, AJumpOfTheClockNeitherAbortsATransactionNorExpiresAnId) {
  const WallMillis ahead = noon + seconds(30 * 86'400);
  const ClockJumps jumps{{{noon + seconds(3), ahead}}};
  for (const auto& [since_jump, left] : {std::pair{0, 7}, {4, 3}, {8, 0}}) {
    Coordinator coordinator({.clock_jumps = &jumps});
    coordinator.replay({"idle", completed(fenced(ongoing()))}, Offset{0}, boot, ahead + seconds(since_jump));
    EXPECT_FALSE(coordinator.due(boot + seconds(86'400)));
    coordinator.replay({"open", ongoing()}, Offset{1}, boot, ahead + seconds(since_jump));
    EXPECT_EQ(coordinator.deadline(), boot + seconds(left));
  }
}

TEST(TransactionCoordinator, APreparedTransactionNeitherTimesOutNorExpires) {
  Coordinator coordinator({.bytes_max = 1});
  coordinator.replay({"id", fenced(ongoing())}, Offset{0}, boot, noon);
  EXPECT_EQ(coordinator.deadline(), never);
  EXPECT_TRUE(coordinator.full());
}

TEST(TransactionCoordinator, TheIdlestIdExpiresEarlyAboveTheMemoryLimit) {
  Coordinator coordinator({.bytes_max = 700});
  Instant now = boot;
  for (const char* const id : {"c", "b", "a"}) {
    EXPECT_FALSE(coordinator.due(now));
    coordinator.replay({id, completed(fenced(ongoing()))}, Offset{0}, now = now + seconds(1), noon);
  }
  ASSERT_EQ(coordinator.due(now), (Record{"c", std::nullopt}));
  coordinator.replay({"c", std::nullopt}, Offset{1}, now, noon);
  EXPECT_EQ(coordinator.deadline(), boot + seconds(2) + Settings().id_retention);
}

}  // namespace
}  // namespace edgelog::broker::transaction
