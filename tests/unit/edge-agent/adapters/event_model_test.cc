// What mappings can do for the event model: XML, secrets, types and units. What the shipped ones make of devices'
// messages is in tests/golden/edge-agent/event_model.txt.
#include <gtest/gtest.h>

#include "common/text/strings.h"
#include "edge-agent/mapping/mapping_file.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/mapping_types.h"
#include "edge-agent/mapping/payload_charset.h"
#include "edge-agent/mapping/payload_xml.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

std::string converted_xml(std::string_view xml, std::string_view list = {}) {
  std::string text, json;
  const std::string_view reason = xml_as_json(payload_text(xml, "", text), list, json);
  return reason.empty() ? json : std::string(reason);
}

TEST(Xml, BecomesAnObjectOfStrings) {
  EXPECT_EQ(converted_xml("\n<?xml version='1.0'?><p:e xmlns:p='x' v='2'>\n <p:card> 007 </p:card><!-- c --><n/>"
                          "<t unit='C'>21</t><a>&lt;&#235;</a><a><![CDATA[\"]]></a></p:e>\r\n"),
            R"({"@v":"2","card":"007","n":"","t":{"@unit":"C","#text":"21"},"a":["<ë","\""]})");
  EXPECT_EQ(converted_xml("<e><l><i><n>1</n></i></l><i>2</i></e>", "l.i"), R"({"l":{"i":[{"n":"1"}]},"i":"2"})");
  EXPECT_EQ(converted_xml("<e>21</e>"), R"({"#text":"21"})");
}

TEST(Xml, IsReadInItsEncoding) {
  using namespace std::string_view_literals;
  for (const std::string_view xml :
       {"\xef\xbb\xbf<e><n>ë</n></e>"sv, "<?xml version='1.0' encoding='utf-16'?><e><n>ë</n></e>"sv,
        "<?xml version='1.0' encoding='ISO-8859-1'?><e><n>\xeb</n></e>"sv,
        "<?xml version='1.0' encoding='windows-1252'?><e><n>\xeb</n></e>"sv,
        "\xff\xfe<\0e\0>\0<\0n\0>\0\xeb\0<\0/\0n\0>\0<\0/\0e\0>\0"sv}) {
    EXPECT_TRUE(looks_like_xml(xml)) << xml;
    EXPECT_EQ(converted_xml(xml), R"({"n":"ë"})") << xml;
  }
  EXPECT_EQ(converted_xml("<e>\xeb</e>"), "{\"#text\":\"\uFFFD\"}");
}

TEST(Xml, HasNoEntitiesAndKeepsWithinLimits) {
  EXPECT_EQ(converted_xml("<!DOCTYPE e [<!ENTITY a 'b'>]><e>&a;</e>"), "XML with a DTD");
  EXPECT_EQ(converted_xml("<!DOCTYPE e SYSTEM 'e.dtd'><e/>"), "XML with a DTD");
  for (const char* broken : {"<e>&a;</e>", "<e><a></e>", "<e/><e/>", "<e"})
    EXPECT_EQ(converted_xml(broken), "not valid XML");
  std::string deep, wide = "<e>";
  for (int i = 0; i < 50'000; ++i) {
    deep += "<a>";
    wide += "<a/>";
  }
  EXPECT_EQ(converted_xml(deep), "XML of more than 15 levels");
  EXPECT_EQ(converted_xml(wide + "</e>"), "XML of more than 50000 elements and attributes");
}

TEST(Secrets, LeaveValidJsonBehind) {
  const auto without = [](std::string_view json) {
    std::string out;
    Mapping mapping;
    mapping.secrets = {"pin#"};
    return remove_secrets(mapping, json, out) ? out : "unchanged";
  };
  EXPECT_EQ(without(R"({"@pin1":"1234"})"), "{}");
  EXPECT_EQ(without(R"({"Password":"a\",}"})"), "{}");
  EXPECT_EQ(without(R"({"a":1, "pin1" : {"x":[1,2]} , "wifiPassword":null})"), R"({"a":1})");
  EXPECT_EQ(without(R"([{"pin2":1,"a":2},{"a":{"pin3":4}}])"), R"([{"a":2},{"a":{}}])");
  EXPECT_EQ(without(R"({"Pin":230.5,"outdoor_code":7,"aggregate_code":8})"), "unchanged");
  EXPECT_EQ(without(R"({"mode":"password","pin":4,"note":"\"password\":"})"), "unchanged");
}

TEST(Secrets, EndADeadLetter) {
  Mapping mapping;
  mapping.secrets = {"pin"};
  const auto kept = [&](std::string_view payload) { return as_text(before_secrets(mapping, as_bytes(payload))); };
  EXPECT_EQ(kept("j=%7B%22pin%22%3A1234"), "j=%7B%");
  EXPECT_EQ(kept("user=7&PIN=1234"), "user=7&");
  EXPECT_EQ(kept("{'ping': 1, 'pin': 1234}"), "{'ping': 1, '");
  EXPECT_EQ(kept("\n$id\x12\x04key"), "\n$id");
}

TEST(EventModel, AnIdentifierIsNoMeasurement) {
  for (const char* id : {"4E123456", "123456E2", "1e5", "0012", "8931087654321098765", "1.0e999", "", "nan"})
    EXPECT_EQ(as_measurement(id), std::nullopt) << id;
  for (const char* number : {"21.50", "-3", "1e-05", "1.5e3", "21.299999999999997"})
    EXPECT_EQ(as_measurement(number), number);
  EXPECT_EQ(as_measurement("805.490000000000009094947017729282379150390625"), "805.49");
}

TEST(EventModel, UnitsAreConverted) {
  const auto in_model_unit = [](std::string_view number, std::string_view unit) {
    ValueRule rule;
    rule.kind = JsonKind::number;
    JsonField field{};
    field.text = number;
    const Converted result = as_model_type(rule, field, unit);
    return result.fits() ? std::optional(result.json) : std::nullopt;
  };
  EXPECT_EQ(in_model_unit("1.005", "kWh"), "1005");
  EXPECT_EQ(in_model_unit("-40", "F"), "-40");
  EXPECT_EQ(in_model_unit("760", "mmHg"), "1013.25");
  EXPECT_EQ(in_model_unit("21.50", "C"), "21.50");
  EXPECT_EQ(in_model_unit("290", "K"), std::nullopt);
  EXPECT_EQ(in_model_unit("1.7e308", "kWh"), std::nullopt);
}

TEST(EventModel, AMessageMayHoldHundredsOfReadings) {
  Bench b("[[topic]]\npattern = 'state/{device}'\nevent = [{ stream = 'plant', others = 'apart' }]");
  std::string state = "{";
  for (int i = 0; i < 200; ++i) state += fmt::format("{}\"r{}\":{}", i == 0 ? "" : ",", i, i);
  b.deliver("state/sensor.plant", state + "}");
  const auto events = b.stored();
  ASSERT_EQ(events.size(), 200u);
  for (std::size_t i = 0; i < events.size(); ++i)
    EXPECT_EQ(events[i], fmt::format(R"(site-a/sensor.plant/r{0} {{"state":"{0}","value":{0}}})", i));
}

TEST(EventModel, ARepeatedSparkplugMessageRepeatsNoMetric) {
  Bench b("sparkplug-2");
  // The metric `a` with the UInt8 value 7, then `seq`.
  const auto message = [](const char* seq) { return *text::from_hex(std::string("080112070a01612005500718") + seq); };
  b.deliver("spBv1.0/g/NBIRTH/n", message("00"));
  b.deliver("spBv1.0/g/NDATA/n", message("01"));
  EXPECT_EQ(b.stored().size(), 4u);
  b.deliver("spBv1.0/g/NDATA/n", message("01"));
  EXPECT_EQ(b.stored(), std::vector<std::string>{});
  b.deliver("spBv1.0/g/NDATA/n", message("02"));
  EXPECT_EQ(b.stored().size(), 2u);
}

TEST(EventModel, AListThatIsTooLargeIsToldItsOwnLimit) {
  Bench b("telegraf-2");
  b.deliver("telegraf", R"({"metrics":[)" + std::string(5 << 20, ' ') + "]}");
  EXPECT_NE(b.intake->refusal().find("a list may have"), std::string::npos) << b.intake->refusal();
}

TEST(EventModel, AMistakeInAFileIsNamed) {
  const auto mistake = [](const std::string& event) {
    const auto document = config::Document::from_text(
        "mapping = 1\nname = 'x'\n[[topic]]\npattern = 'a/{device}'\n[[topic.event]]\nstream = 's'\n" + event,
        "x.toml");
    const auto mapping = read_mapping(*document);
    return mapping ? std::string() : mapping.error().what;
  };
  for (const auto& [event, said] :
       {std::pair{"others = 'extra'\nuse = ['b']", "[values.b]"},
        {"others = 'extra'\nvalue.t = {field = 't', kind = 'number', from = 'K'}", "one of C, F"},
        {"value.t = {field = 't', kind = 'number', from = 'F'}", "in a rule with `use` or `from`"},
        {"sensor = ['{topic.b}']", "{topic.b}"},
        {"like = {'topic.b' = ['*']}", "topic.b"},
        {"[[topic]]\npattern = 'b/{device}'\nsame_as = 'c'", "an earlier [[topic]]"}})
    EXPECT_NE(mistake(event).find(said), std::string::npos) << event << ": " << mistake(event);
}

}  // namespace
}  // namespace edgelog::agent
