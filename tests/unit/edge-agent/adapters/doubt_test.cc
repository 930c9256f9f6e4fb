// The bytes of corrected events and of events in doubt, and what the log's files keep of delivered ones.
#include <sstream>

#include "edge-agent/adapters/log/disk_budget.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

// "TIMESTAMP KEY VALUE NAME=VALUE..." of each record.
std::vector<std::string> lines_of_batch(Bytes batch) {
  const auto header = record::parse_header(batch);
  record::Scratch scratch;
  auto reader = record::open_records(batch, *header, scratch, 1 << 20);
  std::vector<std::string> lines;
  for (record::RecordView view; reader->next(view);) {
    std::string& line = lines.emplace_back(fmt::format("{} {} {}", header->base_timestamp + view.timestamp_delta,
                                                       as_text(*view.key), as_text(*view.value)));
    record::HeaderReader headers(view);
    for (record::HeaderView one; headers.next(one);)
      if (one.key != uplink::header_origin) line += fmt::format(" {}={}", one.key, as_text(*one.value));
  }
  return lines;
}

TEST(Dating, ACorrectionJudgesTheDevicesTimeAgain) {
  Buffer run;
  const EventHeader headers[] = {{"edgelog.time", "9000000"}, {"edgelog.clock", "ahead"}};
  append_event(run, 0, "k", "{}", headers);
  const RunPart parts[] = {{run, EventIndex{0}, WallMillis{1000}}};
  const auto sealed = [&](const Dating& dating) {
    return lines_of_batch(*Sealer().seal({}, parts, {.dating = dating})).at(0);
  };
  EXPECT_EQ(sealed({{9'000'000}}), "9001000 k {} edgelog.time=9000000 edgelog.clock=ok");
  EXPECT_EQ(sealed({{5'000}}), "6000 k {} edgelog.time=9000000 edgelog.clock=ahead");
  EXPECT_EQ(sealed({{}, true}), "1000 k {} edgelog.time=9000000 edgelog.clock=ahead edgelog.uncertain=clock");
  EXPECT_TRUE(sealed({{}, true, WallMillis{5}, WallMillis{9}}).ends_with("=clock edgelog.earliest=5 edgelog.latest=9"));
  EXPECT_TRUE(sealed({{}, true, WallMillis{5}}).ends_with("=clock"));
  EXPECT_TRUE(sealed({.skew_ms = -70'000}).ends_with("=ahead edgelog.skew=-70000"));
}

TEST(Driver, AnEventInDoubtBecomesAWholeDeadLetterBetweenOthers) {
  Bench b("plain-json");
  b.driver->connected();
  b.list_topics({"doors"});
  const WallMillis taken = b.moment.wall;
  b.deliver("events/doors/cellar", R"({"leak":true})");
  b.settle();
  const ProducerId origin = b.log->store->read_all()->batches.at(0).origin;
  b.driver->disconnected();
  b.uplink.sent.clear();
  b.handed = b.uplink.tickets;
  b.advance(seconds(10 * 86'400));
  b.driver->connected();
  b.list_topics({"doors"});
  ASSERT_EQ(b.answer_all(), 1) << "the fence";
  uplink::LookRequest look;
  ASSERT_TRUE(uplink::decode(b.uplink.sent.back().payload, look));

  b.deliver("events/doors/cellar", "{first");
  b.driver->hurry();  // The next two letters and the copy share the commit after this one.
  b.deliver("events/doors/cellar", "{second");
  uplink::Answers answers;
  answers.gateway_time = b.moment.wall;
  answers.looks.push_back({look.look_id,
                           "doors",
                           look.partition,
                           0,
                           look.from,
                           Offset{9},
                           Offset{9},
                           LeaderEpoch{1},
                           0,
                           LeaderEpoch{1},
                           {}});
  b.driver->uplink_message(uplink::encode(answers));
  b.deliver("events/doors/cellar", "{third");
  b.settle();

  const StreamId letters = *b.driver->stream(uplink::dead_letter_topic);
  EXPECT_EQ(lines_of_batch(*b.log->store->read_batch(letters, EventIndex{0})).size(), 2U);
  EXPECT_EQ(lines_of_batch(*b.log->store->read_batch(letters, EventIndex{2})).at(0),
            fmt::format(R"({} site-a/cellar {{"agent":"edge-1","reason":"unresolved","stream":"doors","origin":"{}",)"
                        R"("index":0,"bytes":13,"payload":"{{\"leak\":true}}"}} edgelog.taken={})",
                        answers.gateway_time.value(), origin.value(), taken.value()));
  EXPECT_EQ(b.log->store->read_all()->events.back().index, EventIndex{3});
}

// As version 0.10 does.
bool is_read_by_old_gateway(Bytes payload) {
  uplink::LookRequest look;
  wire::Decoder decoder(payload, 0, false);
  uplink::LookRequest::describe(decoder, look);
  return decoder.ok() && decoder.left() == 0;
}

TEST(Driver, OnceItHasWrittenTextNoOlderGatewayAnswersItsLooks) {
  for (const uplink::OriginForm first : {uplink::OriginForm::binary, uplink::OriginForm::text}) {
    Bench b("plain-json");
    const auto connect = [&](uplink::OriginForm form) {
      b.driver->connected();
      ASSERT_TRUE(b.driver->question_answered({.origin_form = form}));
      b.list_topics({"doors"});
    };
    connect(first);
    b.deliver("events/doors/cellar", "{}");
    b.settle();
    b.uplink.sent.clear();
    b.handed = b.uplink.tickets;
    b.advance(seconds(10 * 86'400));
    b.log->writer = std::move(*LogApply::create(*b.log->store));
    b.open("plain-json", {.agent = "edge-1"}, true, 43);
    connect(uplink::OriginForm::binary);
    b.settle(milliseconds(10));
    ASSERT_EQ(b.answer_all(), 1) << "the fence";

    const Buffer request = b.uplink.sent.back().payload;
    uplink::LookRequest look;
    ASSERT_TRUE(uplink::decode(request, look));
    EXPECT_EQ(is_read_by_old_gateway(request), first == uplink::OriginForm::binary);
    EXPECT_EQ(b.driver->gateway_problem().empty(), first == uplink::OriginForm::binary);
    connect(uplink::OriginForm::text);
    EXPECT_EQ(b.driver->gateway_problem(), "");
  }
}

TEST(Driver, AFullStreamTakesTheBeginningAndTheEndOfAnAlarm) {
  Config config;
  config.defaults.bytes_max = 1000;
  config.defaults.when_full = WhenFull::block;
  Bench b("json", config);
  const auto say = [&](const char* payload) { return b.deliver("events/zigbee/kitchen", payload); };
  while (say(R"({"smoke":false})") == Outcome::taken) b.settle();
  EXPECT_EQ(say(R"({"smoke":true})"), Outcome::taken);
  EXPECT_EQ(say(R"({"smoke":true})"), Outcome::blocked);
  EXPECT_EQ(say(R"({"smoke":false})"), Outcome::taken);
}

TEST(Driver, AFullStreamTakesTheEndOfAnAlarmThatBeganWhileItHadRoom) {
  Config config;
  config.defaults.bytes_max = 1000;
  config.defaults.when_full = WhenFull::block;
  Bench b("json", config);
  b.deliver("events/zigbee/kitchen", R"({"smoke":true})");
  while (b.deliver("events/zigbee/hall", "{}") == Outcome::taken) b.settle();
  EXPECT_EQ(b.deliver("events/zigbee/kitchen", R"({"smoke":false})"), Outcome::taken);
  EXPECT_EQ(b.deliver("events/zigbee/kitchen", R"({"smoke":false})"), Outcome::blocked);
}

TEST(Shrinking, LeavesNothingOfADeliveredEventInTheFiles) {
  Bench b("plain-json");
  const auto files_have_it = [&] {
    std::ostringstream all;
    for (const char* name : {"/agent.db", "/agent.db-wal"}) all << std::ifstream(b.folder + name).rdbuf();
    return all.str().find("badge-4711") != std::string::npos;
  };
  b.deliver("events/doors/front", R"({"who":"badge-4711"})");
  b.settle();
  ASSERT_TRUE(b.log->store->checkpoint());
  b.driver->connected();
  b.list_topics({"doors"});
  b.settle();
  ASSERT_EQ(b.answer_all(), 1);
  b.settle();
  EXPECT_TRUE(files_have_it());
  ASSERT_TRUE(b.log->store->shrink());
  EXPECT_FALSE(files_have_it());
  b.deliver("events/doors/front", "{}");
  b.settle();
  EXPECT_EQ(b.answer_all(), 1);
}

TEST(Shrinking, IsDueWithinADayOfACommitAndOnceABacklogHasLeft) {
  ShrinkSchedule schedule;
  const auto at = [](std::int64_t second) { return Instant{} + seconds(second); };
  schedule.written();
  EXPECT_FALSE(schedule.is_due(at(0), 0));
  EXPECT_TRUE(schedule.is_due(at(86'000), 0));
  EXPECT_FALSE(schedule.is_due(at(200'000), 0)) << "nothing was written since";
  EXPECT_FALSE(schedule.is_due(at(200'010), 9 << 20));
  EXPECT_TRUE(schedule.is_due(at(200'020), 9 << 20));
  EXPECT_FALSE(schedule.is_due(at(200'030), 9 << 20)) << "it found no room";
}

}  // namespace
}  // namespace edgelog::agent
