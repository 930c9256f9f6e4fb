// Sparkplug B payloads as the specification's chapter 6 gives them, encoded here field by field.
#include "edge-agent/mapping/sparkplug.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <bit>

#include "edge-agent/adapters/json_parser.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

// Appends fields of a protobuf message.
struct Message {
  Message& varint(std::uint64_t value) {
    for (; value >= 0x80; value >>= 7) bytes += static_cast<char>(value | 0x80);
    bytes += static_cast<char>(value);
    return *this;
  }
  Message& number(unsigned field, std::uint64_t value) { return varint(field << 3).varint(value); }
  Message& text(unsigned field, std::string_view value) {
    varint(field << 3 | 2).varint(value.size());
    bytes += value;
    return *this;
  }
  Message& with(unsigned field, const Message& inner) { return text(field, inner.bytes); }
  Message& fixed(unsigned field, unsigned wire, std::uint64_t bits, int size) {
    varint(field << 3 | wire);
    for (int i = 0; i < size; ++i) bytes += static_cast<char>(bits >> (8 * i));
    return *this;
  }
  Message& real(unsigned field, float value) { return fixed(field, 5, std::bit_cast<std::uint32_t>(value), 4); }
  Message& real(unsigned field, double value) { return fixed(field, 1, std::bit_cast<std::uint64_t>(value), 8); }
  std::string bytes;
};

constexpr std::uint64_t born = 1486144502122;
enum Type : std::uint64_t { int8 = 1, int32 = 3, int64 = 4, float32 = 9, boolean = 11, string = 12 };

Message metric(std::string_view name, std::uint64_t alias, std::uint64_t type) {
  Message out;
  if (!name.empty()) out.text(1, name);
  if (alias != 0) out.number(2, alias);
  if (type != 0) out.number(4, type);
  return out;
}

struct Host {
  std::string decode(const std::string& topic, const Message& payload) {
    std::string json;
    reason = sparkplug.decode(topic, as_bytes(payload.bytes), json);
    if (!reason.empty()) return {};
    JsonParser parser{1 << 20};
    JsonObject object;
    EXPECT_EQ(parser.parse(as_bytes(json), object), "") << json;
    return json;
  }
  Message birth() const {
    return Message{}
        .number(1, born)
        .with(2, metric("bdSeq", 0, int64).number(11, 0))
        .with(2, metric("Supply Voltage", 7, float32).real(12, 12.1F))
        .with(2, metric("Offset", 8, int32).number(10, 0xfffffffb))
        .number(3, 0);
  }
  Sparkplug sparkplug;
  std::string_view reason;
};

TEST(Sparkplug, ABirthSaysAllThatItHolds) {
  Host host;
  EXPECT_EQ(host.decode("spBv1.0/Sparkplug B Devices/NBIRTH/Raspberry Pi", host.birth()),
            R"({"type":"NBIRTH","timestamp":1486144502122,"seq":0,"birth":1486144502122,"number":0,"metrics":[)"
            R"({"name":"bdSeq","dataType":"Int64","value":0},)"
            R"({"name":"Supply Voltage","alias":7,"dataType":"Float","value":12.1},)"
            R"({"name":"Offset","alias":8,"dataType":"Int32","value":-5}]})");
}

TEST(Sparkplug, DataByAliasGetNameAndTypeOfTheBirth) {
  Host host;
  host.decode("spBv1.0/g/NBIRTH/n", host.birth());
  host.decode("spBv1.0/g/DBIRTH/n/d",
              Message{}.number(1, born).with(2, metric("Inputs/A", 9, boolean).number(14, 0)).number(3, 1));
  EXPECT_EQ(host.decode("spBv1.0/g/NDATA/n",
                        Message{}.number(1, born + 5).with(2, metric("", 8, 0).number(10, 0xffffffff)).number(3, 2)),
            R"({"type":"NDATA","timestamp":1486144502127,"seq":2,"birth":1486144502122,"number":2,"metrics":[)"
            R"({"name":"Offset","alias":8,"dataType":"Int32","value":-1}]})");
  EXPECT_EQ(host.decode("spBv1.0/g/DDATA/n/d",
                        Message{}.with(2, metric("", 9, 0).number(3, born).number(14, 1)).number(3, 3)),
            R"({"type":"DDATA","seq":3,"birth":1486144502122,"number":3,"metrics":[)"
            R"({"name":"Inputs/A","alias":9,"dataType":"Boolean","timestamp":1486144502122,"value":true}]})");
}

TEST(Sparkplug, IsNullOverridesAValueBesideIt) {
  const Message unit = Message{}.text(1, "limit").with(2, Message{}.number(1, int32).number(2, 1).number(3, 0));
  EXPECT_EQ(Host{}.decode("spBv1.0/g/NDATA/n",
                          Message{}.with(2, metric("t", 0, float32).number(7, 1).with(9, unit).real(12, 0.0F))),
            R"({"type":"NDATA","metrics":[{"name":"t","dataType":"Float","properties":{"limit":null},"value":null}]})");
}

TEST(Sparkplug, BodyAndMetadataAreKept) {
  const Message file = metric("f", 0, 18).with(8, Message{}.number(1, 1).number(4, 2).text(5, "a.jpg")).text(16, "x");
  EXPECT_EQ(Host{}.decode("spBv1.0/g/NDATA/n", Message{}.with(2, file).text(4, "acme").text(5, "x")),
            R"({"type":"NDATA","uuid":"acme","body":"eA==","metrics":[{"name":"f","dataType":"File",)"
            R"("metaData":{"isMultiPart":true,"seq":2,"fileName":"a.jpg"},"value":"eA=="}]})");
}

TEST(Sparkplug, AUInt32ThatWasWrittenAsASignedNumberKeepsItsBits) {
  EXPECT_THAT(Host{}.decode("spBv1.0/g/NDATA/n", Message{}.with(2, metric("n", 0, 7).number(10, ~std::uint64_t{4}))),
              ::testing::HasSubstr("\"value\":4294967291}"));
}

TEST(Sparkplug, WithoutABirthAnAliasStaysAndNothingIsCounted) {
  Host host;
  EXPECT_EQ(host.decode("spBv1.0/g/NDATA/n", Message{}.with(2, metric("", 8, 0).real(13, 0.5)).number(3, 255)),
            R"({"type":"NDATA","seq":255,"metrics":[{"alias":8,"value":0.5}]})");
}

TEST(Sparkplug, TheNumberCountsOnWhereSeqGoesRound) {
  Host host;
  host.decode("spBv1.0/g/NBIRTH/n", host.birth());
  for (const auto& [seq, number] : {std::pair{200, 200}, {255, 255}, {0, 256}, {0, 256}, {150, 406}, {100, 612}}) {
    const std::string json = host.decode("spBv1.0/g/NDATA/n", Message{}.number(3, static_cast<std::uint64_t>(seq)));
    EXPECT_NE(json.find("\"number\":" + std::to_string(number) + ","), std::string::npos) << json;
  }
  const std::string again = host.decode("spBv1.0/g/NBIRTH/n", host.birth());
  EXPECT_NE(again.find("\"number\":0,"), std::string::npos) << again;
}

TEST(Sparkplug, ValuesOfEveryKind) {
  Host host;
  const Message columns = Message{}.number(1, 2).text(2, "a").text(2, "b").number(3, int8).number(3, string).with(
      4, Message{}.with(1, Message{}.number(1, 0xfe)).with(1, Message{}.text(6, "x")));
  const Message motor = Message{}
                            .text(4, "Motor")
                            .with(2, metric("RPM", 0, int32).number(10, 7))
                            .with(3, Message{}.text(1, "Index").number(2, int32).number(3, 4));
  const Message quality = Message{}.text(1, "Quality").with(2, Message{}.number(1, int32).number(3, 192));
  const std::string json = host.decode(
      "spBv1.0/g/NDATA/n", Message{}
                               .with(2, metric("null", 0, int32).number(7, 1))
                               .with(2, metric("nan", 0, float32).real(12, std::numeric_limits<float>::quiet_NaN()))
                               .with(2, metric("file", 0, 18).text(16, "abc"))
                               .with(2, metric("int16s", 0, 23).text(16, std::string("\xD0\x8A\x30\x75", 4)))
                               .with(2, metric("flags", 0, 32).text(16, std::string("\x0C\x00\x00\x00\x34\xD0", 6)))
                               .with(2, metric("words", 0, 33).text(16, std::string("ABC\0hello\0", 10)))
                               .with(2, metric("table", 0, 16).with(17, columns))
                               .with(2, metric("motor", 0, 19).with(18, motor))
                               .with(2, metric("good", 0, string).text(15, "x").with(9, quality).number(5, 1)));
  for (
      const char* part :
      {R"({"name":"null","dataType":"Int32","value":null})", R"({"name":"nan","dataType":"Float","value":null})",
       R"({"name":"file","dataType":"File","value":"YWJj"})",
       R"({"name":"int16s","dataType":"Int16Array","value":[-30000,30000]})",
       R"("value":[false,false,true,true,false,true,false,false,true,true,false,true]})", R"("value":["ABC","hello"]})",
       R"("value":{"columns":["a","b"],"rows":[[-2,"x"]]}})",
       R"("value":{"templateRef":"Motor","metrics":[{"name":"RPM","dataType":"Int32","value":7}],"parameters":{"Index":4}}})",
       R"({"name":"good","dataType":"String","properties":{"Quality":192},"isHistorical":true,"value":"x"})"})
    EXPECT_NE(json.find(part), std::string::npos) << part << "\n" << json;
}

using ::testing::HasSubstr;

Message holding(const Message& one_metric) { return Message{}.with(2, one_metric); }

TEST(Sparkplug, DevicesThatShareAMetricsNameKeepTheirOwnAliasAndType) {
  Host host;
  for (std::uint64_t i = 1; i <= 4; ++i)
    host.decode("spBv1.0/g/DBIRTH/n/" + std::to_string(i), holding(metric("Temp", i, int32)));
  host.decode("spBv1.0/g/DBIRTH/n/small", holding(metric("Temp", 1, int8)));
  for (std::uint64_t i = 1; i <= 4; ++i) {
    const std::string topic = "spBv1.0/g/DDATA/n/" + std::to_string(i);
    EXPECT_THAT(host.decode(topic, holding(metric("", i, 0).number(10, 0xfffffffb))),
                HasSubstr(R"("name":"Temp","alias":)" + std::to_string(i) + R"(,"dataType":"Int32","value":-5)"));
    EXPECT_THAT(host.decode(topic, holding(metric("Temp", 0, 0).number(10, 1000))), HasSubstr("\"value\":1000"));
  }
}

TEST(Sparkplug, MembersOfATemplateGetTheirTypeFromTheBirth) {
  Host host;
  host.decode("spBv1.0/g/NBIRTH/n", holding(metric("motor", 1, 19).with(18, holding(metric("RPM", 0, int8)))));
  EXPECT_THAT(host.decode("spBv1.0/g/NDATA/n",
                          holding(metric("", 1, 0).with(18, holding(metric("RPM", 0, 0).number(10, 251))))),
              HasSubstr("\"value\":-5"));
}

TEST(Sparkplug, AnIntegerOfUnknownSignIsNotPassedOffAsAValue) {
  Host host;
  EXPECT_THAT(host.decode("spBv1.0/g/NDATA/n", holding(metric("", 8, 0).number(10, 0xfffffffb))),
              HasSubstr(R"({"alias":8,"rawValue":4294967291,"value":null})"));
  EXPECT_THAT(host.decode("spBv1.0/g/NDATA/n", holding(metric("", 8, 0).number(10, 1000))),
              HasSubstr("\"value\":1000"));
}

TEST(Sparkplug, BirthsSurviveARestartUntilTheNodeIsBornAgain) {
  Bench b("sparkplug");
  const auto after_restart = [&](std::uint64_t seed) {
    b.stored();
    b.open("sparkplug", {.agent = "edge-1"}, true, seed);
    b.deliver("spBv1.0/g/DDATA/n/d", holding(metric("", 3, 0).number(10, 0xfffffffb)).bytes);
    return fmt::format("{}", fmt::join(b.stored(), "\n"));
  };
  b.deliver("spBv1.0/g/NBIRTH/n", Host{}.birth().bytes);
  b.deliver("spBv1.0/g/DBIRTH/n/d", holding(metric("Temp", 3, int32)).bytes);
  EXPECT_THAT(after_restart(1), ::testing::AllOf(HasSubstr(R"("birthRestored":true)"),
                                                 HasSubstr(R"(metric/Temp {"state":"-5","value":-5)")));
  b.deliver("spBv1.0/g/NBIRTH/n", Host{}.birth().bytes);
  EXPECT_THAT(after_restart(2), HasSubstr("rawValue"));
}

// A birth, then data with these `seq` and a new value each.
void play_node(Bench& b, std::initializer_list<std::uint64_t> seqs) {
  b.deliver("spBv1.0/g/NBIRTH/n", Host{}.birth().bytes);
  std::uint64_t value = 0;
  for (const std::uint64_t seq : seqs)
    b.deliver("spBv1.0/g/NDATA/n", holding(metric("", 8, 0).number(10, ++value)).number(3, seq).bytes);
}

// Each metric is an event too.
std::ptrdiff_t stored_messages(Bench& b) {
  return std::ranges::count_if(b.stored(), [](const std::string& event) { return event.starts_with("site-a/g/n {"); });
}

TEST(Sparkplug, EveryBirthBeginsANewCountWhateverItsTimestamp) {
  Bench b("sparkplug");
  play_node(b, {1, 2, 3});
  play_node(b, {1, 2, 3});
  EXPECT_EQ(stored_messages(b), 8);
  EXPECT_EQ(b.driver->core().counts().gaps, 0u);
}

TEST(Sparkplug, SwappedMessagesAreStoredAndTheirHoleIsTakenBack) {
  Bench b("sparkplug");
  play_node(b, {1, 3, 2, 4});
  EXPECT_EQ(stored_messages(b), 5);
  const auto gaps = b.log->store->read_all()->gaps;
  ASSERT_EQ(gaps.size(), 2u);
  EXPECT_EQ(gaps[0].gap.count, 1);
  Gap arrival = gaps[0].gap;
  arrival.reason = "arrived_late";
  EXPECT_TRUE(gaps[1].gap == arrival);
}

TEST(Sparkplug, ANodeThatNeverCountsLosesNothing) {
  Bench b("sparkplug");
  play_node(b, {0, 0, 0});
  EXPECT_EQ(stored_messages(b), 4);
}

TEST(Sparkplug, WhatIsNoPayloadIsRefused) {
  Host host;
  const std::string whole = host.birth().bytes;
  host.decode("spBv1.0/g/NDATA/n", Message{"{\"temperature\":21.5}"});
  EXPECT_EQ(host.reason, "not a Sparkplug B payload");
  host.decode("spBv1.0/g/NDATA/n", Message{whole.substr(0, whole.size() - 12)});
  EXPECT_EQ(host.reason, "not a Sparkplug B payload");
  host.decode("spBv1.0/g/NDATA/n", Message{}.text(4, "SPBV1.0_COMPRESSED").text(5, "x"));
  EXPECT_EQ(host.reason, "compressed Sparkplug payload");
}

}  // namespace
}  // namespace edgelog::agent
