#include "common/json/reader.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace edgelog::json {
namespace {

std::string read(std::string_view text) {
  Reader reader;
  reader.clear(text.size(), 1);
  std::vector<Field> fields;
  const auto status = reader.read(text, fields);
  if (!status) return "refused";
  std::string out;
  for (const auto& [name, value] : fields)
    out += fmt::format("{}={}:{};", name, static_cast<int>(value.kind), value.text);
  return out;
}

TEST(JsonReader, KeepsNumbersAndNestedValuesAsTheyAreWritten) {
  EXPECT_EQ(read(R"({"a": 21.50 , "b":[1, {"c":null}] ,"d":true,"e":null})"),
            R"(a=2:21.50;b=4:[1, {"c":null}];d=1:true;e=0:null;)");
  EXPECT_EQ(read(R"({"a":123456789012345678901234567890.5,"b":1e999})"),
            "a=2:123456789012345678901234567890.5;b=2:1e999;");
}

TEST(JsonReader, TakesEscapesOutOfNamesAndStrings) {
  EXPECT_EQ(read(R"({"\u0061\"":"x\n\ud83d\ude00", "b":"plain"})"), "a\"=3:x\n😀;b=3:plain;");
}

TEST(JsonReader, RefusesWhatIsNotOneObject) {
  for (const char* bad : {"", "null", "[1]", "1", "{", "{} x", "{}{}", R"({"a":01})", R"({"a":tru})", R"({"a":[1,]})",
                          R"({"a":{"b":nul}})", R"({"a":"\ud83d"})", "{\"a\":\"\xff\"}", R"({"a" 1})", R"({"a":1.})"})
    EXPECT_EQ(read(bad), "refused") << bad;
  EXPECT_EQ(read("{}"), "");
}

TEST(JsonReader, ValidatesNestedValuesWithoutExhaustingTheStack) {
  EXPECT_EQ(read(R"({"a":[01]})"), "refused");
  EXPECT_EQ(read(R"({"a":[1e999,2]})"), "a=4:[1e999,2];");
  EXPECT_EQ(read("{\"a\":" + std::string(400'000, '[') + std::string(400'000, ']') + "}"), "refused");
}

TEST(JsonReader, OpensAnArray) {
  Reader reader;
  std::vector<Value> values;
  ASSERT_TRUE(reader.read_array(R"([1, "a\n", {"b":[]}])", values));
  ASSERT_EQ(values.size(), 3U);
  EXPECT_EQ(values[1].text, "a\n");
  EXPECT_EQ(values[2].raw, R"({"b":[]})");
  for (const char* bad : {"{}", "[1", "[1] 2", "[1,]"}) EXPECT_FALSE(reader.read_array(bad, values)) << bad;
}

}  // namespace
}  // namespace edgelog::json
