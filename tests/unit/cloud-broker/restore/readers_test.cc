#include "cloud-broker/restore/readers.h"

#include <gtest/gtest.h>

#include "cloud-broker/group/hole_note.h"

namespace edgelog::restore {
namespace {

class ReaderNotes : public ::testing::Test {
 protected:
  static constexpr WallMillis file_at{1'000};
  static constexpr const char* of_query = R"({"v":1,"to":"passed","wrote":[1,2]})";

  void add_topic(const std::string& name, broker::TopicConfig config) {
    Uuid id{};
    id[0] = static_cast<std::byte>(metadata.topics().size() + 1);
    metadata.replay(broker::TopicRecord{name, broker::TopicRecord::Value{id, 1, std::move(config)}});
  }
  // `outcome` is that of its transaction.
  void commit(const std::string& group, const std::string& topic, std::int64_t at, std::optional<bool> outcome,
              const std::string& text = "") {
    const ProducerId producer = outcome ? ProducerId{5} : ProducerId{-1};
    readers.add({{group, topic, PartitionIndex{0}},
                 broker::group::CommittedOffset{Offset{9}, LeaderEpoch{-1}, text, WallMillis{at}, std::nullopt}},
                producer);
    if (outcome) readers.end_transaction(producer, *outcome);
  }
  std::vector<std::string> named(bool aborts_torn = true) const {
    std::vector<std::string> lists;
    for (const std::string& note : reader_notes(readers, {metadata, file_at, aborts_torn}))
      lists.push_back(note.substr(note.rfind(": ") + 2));
    return lists;
  }

  const broker::TopicConfig tiered{{"remote.storage.enable", "true"}};
  broker::Controller metadata{{}};
  broker::group::GroupReaders readers;
};

TEST_F(ReaderNotes, NameQueriesTheirSinksAndOtherGroupsApart) {
  add_topic("doors", tiered);
  add_topic("passed", {});
  commit("edgelog-streams.pass", "doors", 2'000, true, of_query);
  commit("edgelog-streams.old", "doors", 2'000, true, R"({"v":1,"to":"passed"})");
  commit("connect-table", "passed", 500, std::nullopt);
  commit("connect-raw", "doors", 2'000, std::nullopt);
  commit("copier", "doors", 2'000, true);
  commit("aborted", "doors", 2'000, false);
  commit("earlier", "doors", 900, true);
  commit("billing", "doors", 2'000, std::nullopt);
  EXPECT_EQ(named(), (std::vector<std::string>{"pass.", "connect-table.", "copier, edgelog-streams.old.", "billing."}));
}

TEST_F(ReaderNotes, ARestoreOfUploadedTopicsHasOneMoment) {
  add_topic("doors", tiered);
  add_topic("copy", broker::tiered_by_default("copy", {}));
  commit("copier", "doors", 2'000, true);
  EXPECT_TRUE(named().empty());
  EXPECT_EQ(named(false), std::vector<std::string>{"copier."});
  EXPECT_EQ(reader_notes(readers, {metadata, file_at, true, {"copy"}}).size(), 1u) << "--keep file";
}

TEST_F(ReaderNotes, WithoutTransactionsAnUploadedTopicMayBeBehindToo) {
  add_topic("doors", tiered);
  commit("copier", "doors", 2'000, std::nullopt);
  EXPECT_TRUE(named().empty()) << "there is nothing that it could have written";
  add_topic("copy", tiered);
  EXPECT_EQ(named(), std::vector<std::string>{"copier."});
}

TEST_F(ReaderNotes, AHoleOfAnEarlierRecoveryIsNamedAgain) {
  EXPECT_EQ(reader_notes(readers, {metadata, file_at, true, {}, {"copier"}}),
            std::vector<std::string>{"These groups may still have a hole from an earlier recovery: copier."});
}

TEST(HoleNote, IsReadBackAndIsNoRecordOfKafka) {
  namespace group = broker::group;
  const group::Hole hole{WallMillis{3}, WallMillis{1}, WallMillis{2},
                         true,          "copy",        {{"doors", PartitionIndex{1}, Offset{9}}}};
  for (const group::HoleNote& note : {group::HoleNote{"copier", hole}, group::HoleNote{"copier", std::nullopt}}) {
    const group::EncodedRecord stored = group::encode_hole(note);
    const auto value = stored.value ? std::optional<Bytes>(*stored.value) : std::nullopt;
    const char* why = "";
    ASSERT_TRUE(group::is_hole_key(stored.key));
    EXPECT_EQ(group::decode_hole(stored.key, value), note);
    EXPECT_FALSE(group::decode(stored.key, value, why));
  }
}

TEST(UndeletedEnd, IsKnownOnlyOfTheLastDeletedTopic) {
  const Uuid first{std::byte{1}}, second{std::byte{2}};
  broker::Aside aside{first, "doors", 3, {}, broker::Aside::Cause::deleted, WallMillis{1}};
  aside.parts.push_back({PartitionIndex{1}, {}});
  aside.parts[0].tier.end = Offset{70};
  const auto end = [](const broker::TopicConfig& config, const Uuid& id, int partition) {
    return broker::undeleted_end(config, id, PartitionIndex{partition}).value_or(Offset{-1}).value();
  };
  const broker::TopicConfig once = broker::undeleted_config(aside);
  EXPECT_EQ((std::vector{end(once, first, 0), end(once, first, 1), end(once, first, 2), end(once, first, 3)}),
            (std::vector<std::int64_t>{0, 70, 0, -1}));
  aside.topic = second;
  aside.config = once;
  const broker::TopicConfig twice = broker::undeleted_config(aside);
  EXPECT_EQ(broker::previous_ids(twice), (std::vector{first, second}));
  EXPECT_EQ((std::vector{end(twice, first, 1), end(twice, second, 1)}), (std::vector<std::int64_t>{-1, 70}));
  aside.cause = broker::Aside::Cause::recovery;
  EXPECT_EQ(end(broker::undeleted_config(aside), second, 1), -1);
}

TEST(TieredByDefault, LeavesCompactedAndOwnTopicsAndAChoiceAlone) {
  for (const broker::TopicConfig& config :
       {broker::TopicConfig{{"cleanup.policy", "compact,delete"}}, {{"remote.storage.enable", "false"}}})
    EXPECT_EQ(broker::tiered_by_default("doors", config), config);
  EXPECT_TRUE(broker::tiered_by_default("edgelog.questions", {}).empty());
}

}  // namespace
}  // namespace edgelog::restore
