// What a mapping makes of identifiers, lists and payloads that are not JSON.
#include <gmock/gmock.h>

#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

const std::string hub_topic = "[[topic]]\npattern = 'hub/{device}'\n", hub_event = "[[topic.event]]\nstream = 's'\n";

TEST(Values, TheMappingJsonChangesNothing) {
  Bench b("json");
  for (const std::string payload : {R"({"n":3})", R"({"n":3})", R"({"n":2.5,"boot":"cold","time":"noon","x":null})",
                                    R"({"a":[[[[[[[[[[1.0]]]]]]]]]]})"}) {
    b.deliver("events/people/lobby", payload);
    EXPECT_THAT(b.stored(), ElementsAre("site-a/lobby " + payload));
  }
  EXPECT_EQ(b.driver->core().counts().gaps, 0u);
}

TEST(Values, AnIndentedPayloadBecomesOneLine) {
  Bench b("json");
  b.deliver("events/s/d", "{\r\n \"a\": {\r\n  \"b\": [1,\n 2],\n  \"c\": \"x \\\" y\"\n }\n}");
  EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/d {"a":{"b":[1,2],"c":"x \" y"}})"));
}

TEST(Values, WhatAMappingCallsAStringStaysThatText) {
  const std::string event = hub_event + "has = ['card']\nvalue.card = { field = 'card', kind = 'string' }\n";
  Bench b(hub_topic + "bare = 'card'\n" + event + hub_topic + event);
  for (const std::string card : {"12345678", "0012", "12E345", "1.50", "-0", "NAN", "inf", "true", "null", "[A1", "[1]",
                                 "{4F-2A}", "123456789012345678901234567890"}) {
    b.deliver("hub/gate", card);
    EXPECT_THAT(b.stored(), ElementsAre("site-a/gate {\"card\":\"" + card + "\"}"));
  }
  for (const char* payload : {R"({"card":12E345})", R"({"card":"12E345"})", R"("12E345")"}) {
    b.deliver("hub/gate", payload);
    EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/gate {"card":"12E345"})")) << payload;
  }
}

TEST(Values, BinaryPayloadsAndColumnsBecomeJson) {
  Bench binary(hub_topic + "payload = 'binary'\n" + hub_event),
      columns(hub_topic + "columns = ['a', 'b', 'c']\n" + hub_event);
  binary.deliver("hub/camera", std::string("\xff\xd8\0", 3));
  EXPECT_THAT(binary.stored(), ElementsAre(R"(site-a/camera {"bytes":3,"base64":"/9gA"})"));
  columns.deliver("hub/lock", "1.0, 007,,x\n");
  EXPECT_THAT(columns.stored(), ElementsAre(R"(site-a/lock {"a":1.0,"b":"007","c":null,"column_4":"x"})"));
}

TEST(Lists, ARuleNamesAFieldOfAnElementAndTheListStaysWhole) {
  Bench b(hub_topic + "device = '{payload.rx[1].id}'\n" + hub_event + R"(rest = true
value.first = { field = 'rx.0.rssi' }
value.cell = { field = 'grid[1][2]' }
value.none = { field = 'rx[7].rssi' }
)");
  const std::string lists = R"("rx":[{"rssi":-97},{"id":"b"}],"grid":[[],[4,5,6]]})";
  b.deliver("hub/east", "{" + lists);
  EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/b {"first":-97,"cell":6,)" + lists));
}

TEST(Lists, EachElementIsAMessageThatSeesTheFieldsAroundIt) {
  Bench b(hub_topic + "each = 'data.all'\ncommon = ['unit']\ndevice = '{payload.hub}/{payload.id}'\n" + hub_event);
  b.deliver("hub/x", R"({"hub":"h","data":{"all":[{"id":"a,]"},{"t":2},{"id":"c","unit":"F"}]},"unit":"C"})");
  EXPECT_EQ(b.intake->tally(), (Tally{.stored = 2, .refused = 1}));
  EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/h/a,] {"id":"a,]","unit":"C"})", R"(site-a/h/c {"id":"c","unit":"F"})",
                                      HasSubstr(R"("bytes":47,"position":1,"payload":)"
                                                R"("{\"hub\":\"h\",\"data\":{\"all\":[{\"t\":2}]},\"unit\":\"C\"}")")));
  b.deliver("hub/x", R"({"data":{"all":[ ]}})");
  EXPECT_EQ(b.intake->tally(), Tally{.ignored = 1});
}

TEST(Lists, SplitNumbersTheElementsOfAPayloadThatIsAList) {
  Bench b(hub_topic + "split = 'place'\n" + hub_event);
  b.deliver("hub/x", R"([{"t":nan},21.0])");
  EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/x {"place":0,"t":null})", R"(site-a/x {"place":1,"value":21.0})"));
}

std::string list_of_ones(std::size_t count) {
  std::string list = "[1";
  while (--count > 0) list += ",1";
  return list + "]";
}

TEST(Lists, AFullStreamTakesAllElementsOrNone) {
  Config config;
  config.defaults = {.bytes_max = 16 << 10, .when_full = WhenFull::block};
  Bench b(hub_topic + "each = 'all'\n" + hub_event, config);
  EXPECT_EQ(b.deliver("hub/x", list_of_ones(1000)), agent::Outcome::taken)
      << "more than the stream holds, but it is empty";
  EXPECT_EQ(b.deliver("hub/x", list_of_ones(1000)), agent::Outcome::blocked);
  EXPECT_EQ(b.stored().size(), 1000u);
  EXPECT_EQ(b.driver->core().counts().events_dropped, 0u);
}

TEST(Lists, OneThatIsTooLongIsRefusedWhole) {
  Bench b(hub_topic + "each = 'all'\n" + hub_event);
  b.deliver("hub/x", list_of_ones(messages_per_delivery_max + 1));
  EXPECT_THAT(b.stored(), ElementsAre(HasSubstr("more than 10000 messages")));
}

TEST(Refusals, TooLargeNamesTheTrueSizeAndTheLimit) {
  Bench b("json");
  b.intake->deliver("events/s/d", as_bytes("{\"a\":"), false, 2'097'196);
  b.driver->settle();
  EXPECT_EQ(b.intake->refusal(), "too large (2097196 bytes; message_bytes_max is 65536)");
  EXPECT_THAT(b.stored(), ElementsAre(HasSubstr("\"bytes\":2097196")));
}

}  // namespace

}  // namespace edgelog::agent
