// From a record to its row, through a Parquet file, and out of it again by a request to erase.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "common/base/prng.h"
#include "erase/request/versions.h"
#include "lake/parquet/writer.h"
#include "lake/values/exact_numbers.h"
#include "tests/unit/lake/tables/memory_bucket.h"

namespace edgelog::lake {
namespace {

using Texts = std::vector<std::string>;

// Each row as "column=value ...", from the column `first` on.
Texts shown(const Columns& columns, const Rows& rows, std::size_t first) {
  Texts lines(rows.count);
  for (std::size_t column = first; column < rows.columns.size(); ++column) {
    const Cells& cells = rows.columns[column];
    const Type type = columns[column].type;
    for (std::size_t i = 0; i < cells.rows.size(); ++i) {
      const std::int64_t value = cells.values[i];
      std::string& line = lines[cells.rows[i]];
      line += fmt::format("{}{}={}", line.empty() ? "" : " ", columns[column].name,
                          holds_bytes(type)      ? std::string(cells.text(value))
                          : type == Type::number ? fmt::format("{}", std::bit_cast<double>(value))
                                                 : std::to_string(value));
    }
  }
  return lines;
}

struct Sheet {
  explicit Sheet(const Texts& values, const std::map<std::string, Type>& declared = {})
      : schema(fixed_columns(), declared) {
    for (const std::string& value : values)
      maker.add({0, static_cast<std::int64_t>(rows.count), 1, "ams/7", value}, schema, rows);
  }
  Texts fields() const { return shown(schema.columns(), rows, fixed::misfits); }

  Schema schema;
  RowMaker maker;
  Rows rows;
};

TEST(LakeColumns, ASecondTypeGetsASiblingAndTheRestAreMisfits) {
  const Sheet sheet({R"({"t":21})", R"({"t":"unavailable","site":"x"})", R"({"t":[1],"T":2,"id":9007199254740993})",
                     R"({"u":1,"u":2,"t_text":true,"v":null})", "21"});
  EXPECT_THAT(sheet.fields(), testing::ElementsAre("t=21", "t_text=unavailable site_text=x",
                                                   R"(misfits={"T":2,"id":9007199254740993} t_json=[1])",
                                                   R"(misfits={"u":1} u=2 t_text_boolean=1)", "raw=21"));
}

TEST(LakeColumns, NoNameHasADot) {
  const Sheet sheet({R"({"a.b":1,"a_b":2,"A.B":3})", R"({"a.b":"x","event.time":4})"});
  EXPECT_THAT(sheet.fields(),
              testing::ElementsAre(R"(misfits={"A.B":3} a_b=1 a_b_number=2)", "a_b_text=x event_time_number=4"));
}

TEST(LakeColumns, ADeclaredTypeHasTheFieldsOwnName) {
  const Sheet sheet(
      {R"({"badge":"none","code":7.0})", R"({"badge":9007199254740993})", R"({"badge":2.5})", R"({"badge":3.0})"},
      {{"badge", Type::integer}, {"code", Type::text}});
  EXPECT_THAT(sheet.fields(), testing::ElementsAre("badge_text=none code=7.0", "badge=9007199254740993",
                                                   "badge_number=2.5", "badge=3"));
  EXPECT_THAT(Schema(sheet.schema.columns(), {{"code", Type::integer}}).undeclared(), testing::ElementsAre("code"));
}

TEST(LakeColumns, FieldsBeyondTheLimitAreMisfits) {
  Texts values;
  for (std::size_t n = 0; n <= field_columns_max; ++n) values.push_back(fmt::format(R"({{"f{}":1}})", n));
  const Texts rows = Sheet(values).fields();
  EXPECT_EQ(rows[499], "f499=1");
  EXPECT_EQ(rows[500], R"(misfits={"f500":1})");
}

TEST(LakeColumns, KeepEveryTimeAndHeader) {
  const auto cells = [](std::int64_t at_ms, const std::vector<EventHeader>& headers) {
    Sheet sheet({});
    sheet.maker.add({0, 0, at_ms, {}, {}, headers}, sheet.schema, sheet.rows);
    std::string row = shown(sheet.schema.columns(), sheet.rows, 0)[0];
    const std::string_view places = "kafka_partition=0 kafka_offset=0 kafka_tombstone=1";
    return row.replace(row.find(places), places.size(), "|");
  };
  EXPECT_EQ(cells(9, {{"edgelog.clock", "ok"}, {"edgelog.time", "5"}, {"edgelog.origin", "\xff"}}),
            "event_time=5000 arrival_time=9000 edgelog_clock=ok | device_time=5000");
  EXPECT_EQ(
      cells(9, {{"edgelog.clock", "local"}, {"edgelog.time", "5"}, {"edgelog.taken", "7"}}),
      R"(event_time=7000 arrival_time=7000 edgelog_clock=local | device_time=5000 kafka_headers={"edgelog.taken":"7"})");
  EXPECT_EQ(
      cells(9, {{"edgelog.time", "soon"}, {"a", std::nullopt}, {"a", "\xff"}}),
      R"(event_time=9000 arrival_time=9000 | kafka_headers={"edgelog.time":"soon","a":null,"a":{"base64":"/w=="}})");
  EXPECT_EQ(cells(INT64_MAX, {}), R"(| misfits={"kafka_timestamp":9223372036854775807})");
}

TEST(LakeColumns, SayWhichTimesAreUncertain) {
  const auto is_marked = [](const std::vector<EventHeader>& headers) {
    Sheet sheet({});
    sheet.maker.add({0, 0, 9, {}, "{}", headers}, sheet.schema, sheet.rows);
    return shown(sheet.schema.columns(), sheet.rows, 0)[0].find("time_uncertain=1") != std::string::npos;
  };
  EXPECT_FALSE(is_marked({}));
  EXPECT_TRUE(is_marked({{"edgelog.uncertain", "clock"}}));
  EXPECT_FALSE(is_marked({{"edgelog.uncertain", "clock"}, {"edgelog.clock", "ok"}, {"edgelog.time", "5"}}));
}

TEST(LakeColumns, AnOlderTableKeepsItsFieldsNames) {
  Columns columns = fixed_columns();
  columns.push_back({"device_time", Type::text, "device_time"});
  const Schema schema(columns, {});
  EXPECT_EQ(schema.columns()[schema.device_time_column()].name, "edgelog_device_time");
  EXPECT_TRUE(Schema(schema.columns(), {}).columns() == schema.columns());
}

TEST(LakeColumns, NestedReadingsAreRepeatedInColumns) {
  const Sheet sheet({R"({"f":{"t":1,"t":2,"on":true,"in":{"x":3},"s":"a","l":[4]},"f_t":5})"});
  EXPECT_THAT(sheet.fields()[0], testing::EndsWith("} f_t=2 f_on=1 f_in_x=3 f_t_number=5"));
}

TEST(LakeColumns, ATextThatStandsForNoReadingLeavesTheNameFree) {
  const Sheet sheet({R"({"t_c":"offline","level":"Unavailable","mode":"unknown"})",
                     R"({"t_c":1,"level":2,"mode":"eco"})", R"({"level":"high","mode":"unknown"})"});
  EXPECT_THAT(sheet.fields(), testing::ElementsAre("t_c_text=offline level_text=Unavailable mode_text=unknown",
                                                   "t_c=1 level=2 mode=eco", "level_text=high mode=unknown"));
}

TEST(LakeColumns, AnEmptyTextTakesTheNameUnlessThatEndsInAUnit) {
  EXPECT_THAT(Sheet({R"({"unit":"","t_c":""})"}).fields(), testing::ElementsAre("unit= t_c_text="));
}

TEST(LakeColumns, ADoubleLosesNoDigit) {
  for (const char* kept :
       {"0.1", "21.100000000000001", "9007199254740992", "1e22", "5e-324", "1.5000000000000000000000", "0e5"})
    EXPECT_TRUE(exact_double(kept)) << kept;
  for (const char* lost :
       {"9007199254740993", "12345678901234567000", "1e999", "1e-999", "0.12345678901234567890123", "1.23456e-323"})
    EXPECT_FALSE(exact_double(lost)) << lost;
}

Texts left_by(const Texts& values, const Request& request) {
  Sheet sheet(values);
  Eraser({{request, {.all_rows = true}}}).erase(sheet.schema.columns(), sheet.rows);
  Texts left;
  for (const std::int64_t offset : sheet.rows.cells(fixed::offset).values)
    left.push_back(values[static_cast<std::size_t>(offset)]);
  return left;
}

// By a request of version 1.
Texts left_after(const Texts& values, const std::string& field, const std::string& value, bool anywhere = false) {
  Request request = erasure_of("01", field, value, anywhere, 0).request;
  request.version = 1;
  return left_by(values, *decode_request("01", encode(request)));
}

void expect_exactly(const std::map<std::string, std::string>& conditions, const Texts& named, const Texts& others) {
  Request request{"01", "t", "salt", {}};
  for (const auto& [field, value] : conditions) request.conditions.push_back({field, digests_of("salt", value)});
  Texts all = named;
  all.insert(all.end(), others.begin(), others.end());
  EXPECT_EQ(left_by(all, *decode_request("01", encode(request))), others) << conditions.begin()->first;
}

Texts keys_left_by(const std::string& field, const std::string& value, bool has_keys_below) {
  Request request{"01", "t", "salt", {{field, digests_of("salt", value)}}};
  request.version = everywhere_version;
  request.has_keys_below = has_keys_below;
  Sheet sheet({});
  const Texts keys{"ams/flat-2", "ams/flat-2/bath", "ams/flat-20", "rot/ams"};
  for (const std::string& key : keys)
    sheet.maker.add({0, static_cast<std::int64_t>(sheet.rows.count), 1, key, "{}"}, sheet.schema, sheet.rows);
  Eraser({{*decode_request("01", encode(request)), {.all_rows = true}}}).erase(sheet.schema.columns(), sheet.rows);
  Texts left;
  for (const std::int64_t offset : sheet.rows.cells(fixed::offset).values)
    left.push_back(keys[static_cast<std::size_t>(offset)]);
  return left;
}

TEST(LakeEraser, AKeyIncludesThoseBelowItUnlessTheRequestIsOlder) {
  const Texts neighbours{"ams/flat-20", "rot/ams"};
  EXPECT_EQ(keys_left_by("key", "ams/flat-2", true), neighbours);
  EXPECT_EQ(keys_left_by("device", "flat-2", true), neighbours);
  EXPECT_EQ(keys_left_by("key=key,flat", "ams/flat-2", true), neighbours);
  EXPECT_EQ(keys_left_by("key", "ams", true), Texts{"rot/ams"});
  EXPECT_EQ(keys_left_by("device", "ams", true), (Texts{"ams/flat-2", "ams/flat-2/bath", "ams/flat-20"}));
  EXPECT_EQ(keys_left_by("key", "ams/flat-2", false), (Texts{"ams/flat-2/bath", "ams/flat-20", "rot/ams"}));
}

TEST(LakeEraser, AReplacementKeepsARowThatMayBeItsOwn) {
  constexpr std::int64_t made_ms = 1'800'000'000'000, happened_ms = 1'700'000'000'000;
  Request request{"01", "t", "salt", {{"key", digests_of("salt", "ams/hall")}}};
  request.version = everywhere_version;
  request.made = WallMillis{made_ms};
  request.replaced.emplace().periods.emplace_back(WallMillis{happened_ms}, WallMillis{happened_ms + 1});
  const std::string time = std::to_string(happened_ms);
  const std::vector<EventHeader> headers{{"edgelog.clock", "ok"}, {"edgelog.time", time}};
  Sheet sheet({});
  for (const std::int64_t arrival_ms : {made_ms, made_ms + 1, std::int64_t{-1}})
    sheet.maker.add({0, static_cast<std::int64_t>(sheet.rows.count), arrival_ms, "ams/hall", "{}", headers},
                    sheet.schema, sheet.rows);
  Eraser({{request, {.arrived_by = request.made}}}).erase(sheet.schema.columns(), sheet.rows);
  EXPECT_THAT(sheet.rows.cells(fixed::offset).values, testing::ElementsAre(1, 2));
}

TEST(LakeEraser, TakesOnlyTheNamedPathAndComparesTextAsText) {
  expect_exactly({{"person", "7"}},
                 {R"({"person":7})", R"({"person":"7"})", R"({"Person":7.0})", R"({"person":[1,7]})"},
                 {R"({"person":{"id":12,"floor":7}})", "21.7", "7", R"({"a":{"person":7}})", R"({"person":"7.0"})",
                  R"({"person":"07"})"});
  expect_exactly({{"flat", "2.10"}}, {R"({"flat":"2.10"})", R"({"flat":2.10})"}, {R"({"flat":"2.1"})"});
  expect_exactly({{"card", "8412E003"}}, {R"({"card":"8412E003"})"}, {R"({"card":"8412000"})", R"({"card":8412000})"});
  expect_exactly({{"site", "utr"}}, {}, {R"({"visitor":{"site":"utr"}})", R"({"site":"utr"})"});
  expect_exactly({{"site_text", "utr"}}, {R"({"site":"utr"})"}, {"{}"});
  expect_exactly({{"who_id", "7"}}, {R"({"who":{"id":7}})", R"({"who":{"id":"7"}})"}, {R"({"who":{"id":8}})"});
  for (const char* field : {"key", "device"}) expect_exactly({{field, "ams/7"}}, {"{}", "21"}, {});
}

TEST(LakeEraser, NeedsEveryConditionInTheSameObjectOfAList) {
  expect_exactly({{"site", "ams"}, {"p", "1"}}, {R"({"p":1})"}, {R"({"p":2})"});
  expect_exactly({{"site", "utr"}, {"p", "1"}}, {}, {R"({"p":1})"});
  expect_exactly({{"p.id", "7"}, {"p.floor", "3"}}, {R"({"p":[{"id":1}, {"id":7,"floor":3}]})"},
                 {R"({"p":[{"id":7,"floor":1},{"id":12,"floor":3}]})"});
}

TEST(LakeEraser, Version1TakesTheFieldAtAnyDepth) {
  const Texts others{R"({"badge":77})",
                     R"({"badge":0.7})",
                     R"({"door":7})",
                     R"({"a":{"badge":1},"b":7})",
                     R"({"a":[{"badge":1},7]})",
                     R"({"badge_id":7})",
                     "{}"};
  Texts all{R"({"badge":7})", R"({"BADGE":"7"})", R"({"badge":7e0})", R"({"a":{"b":{"badge":[7]}}})",
            R"([{"badge":"\u0037"}])"};
  all.insert(all.end(), others.begin(), others.end());
  EXPECT_EQ(left_after(all, "badge", "7"), others);
  EXPECT_EQ(left_after(all, "device", "7"), Texts{});
  EXPECT_EQ(left_after({R"({"who":{"id":"Zoë B"}})", R"({"id":"Zoë B"})"}, "who.id", "Zoë B"),
            Texts{R"({"id":"Zoë B"})"});
  EXPECT_EQ(left_after({R"({"a":"to a@b.nl, soon"})", R"({"a":"ba@b.nl"})"}, "mail", "a@b.nl", true),
            Texts{R"({"a":"ba@b.nl"})"});
}

TEST(LakeEraser, FindsAWordInAnyScriptCaseOrName) {
  const Texts others{R"({"a":"é4711"})", R"({"a":"47110"})", R"({"47112":1})"};
  Texts all{R"({"a":"Karte „4711“"})", R"({"a":"card\u00a04711"})", R"({"a":"卡4711号"})",
            "\x81\xa4"
            "4711\xc3",
            R"({"4711":"in"})"};
  all.insert(all.end(), others.begin(), others.end());
  EXPECT_EQ(left_after(all, "badge", "4711", true), others);
  const Texts mails{R"({"mail":"ZOE@b.nl"})", R"({"mail":"zoe@b.nl"})"};
  EXPECT_EQ(left_after(mails, "mail", "zoe@b.nl"), Texts{mails[0]});
  EXPECT_EQ(left_after(mails, "mail", "zoe@b.nl", true), Texts{});
}

TEST(LakeEraser, FindsAValueInAnyEncoding) {
  const Texts others{R"({"name":"Jose"})", "Jos\xe9phine"},
      elsewhere{R"({"name":"JOSÉ"})", R"({"a":"[\"x\\nJosé\"]"})"};
  Texts all{R"({"name":"Jose\u0301"})", R"({"who":"{\"name\":\"Jos\\u00e9\"}"})",
            R"({"a":{"b":"{\"name\":\"Jos\\u00e9\"}"}})", "{\"name\":\"Jos\xe9\"}"};
  Texts stay = others;
  stay.insert(stay.end(), elsewhere.begin(), elsewhere.end());
  all.insert(all.end(), stay.begin(), stay.end());
  EXPECT_EQ(left_after(all, "name", "José"), stay);
  EXPECT_EQ(left_after(all, "name", "José", true), others);
}

Rows random_rows(Prng& chance, const Columns& columns, std::size_t count) {
  Rows rows;
  for (std::size_t column = 0; column < columns.size(); ++column) {
    const std::uint64_t present = chance.below(4), range = std::uint64_t{1} << chance.below(64);
    std::int64_t value = 0;
    for (rows.count = 0; rows.count < count; rows.end_row()) {
      if (chance.chance(1, 1 + rows.count / 100 % 2 * 30))
        value = static_cast<std::int64_t>(chance.below(range) * 2 - range);
      if (column > 0 && !chance.chance(present, 3)) continue;
      switch (columns[column].type) {
        case Type::text: rows.set_text(column, std::to_string(value)); break;
        case Type::number: rows.set_number(column, static_cast<double>(value) / 8); break;
        default: rows.set_integer(column, columns[column].type == Type::boolean ? value / 2 & 1 : value);
      }
    }
  }
  return rows;
}

const Columns each_type{
    {"a", Type::integer}, {"b", Type::time}, {"c", Type::number}, {"d", Type::text}, {"e", Type::boolean}};

std::string file_of(const Rows& rows) {
  parquet::Writer writer(each_type);
  writer.add(rows, {0, rows.count / 3});
  writer.add(rows, {rows.count / 3, rows.count});
  return writer.finish();
}

TEST(LakeParquet, ReadsWhatItWrote) {
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    Prng chance(seed);
    const Rows rows = random_rows(chance, each_type, seed == 0 ? 197'000 : 1 + chance.below(600));
    Rows back;
    ASSERT_TRUE(append_file(file_of(rows), each_type, back)) << seed;
    ASSERT_TRUE(shown(each_type, back, 0) == shown(each_type, rows, 0)) << seed;
  }
}

TEST(LakeParquet, AFooterTellsTheColumns) {
  const Sheet sheet({R"({"a.b":"x","site":true,"f":{"t":1}})"});
  parquet::Writer writer(sheet.schema.columns());
  writer.add(sheet.rows, {0, 1});
  EXPECT_TRUE(*parquet::read_columns(writer.finish()) == sheet.schema.columns());
}

TEST(LakeParquet, NoFlippedBitChangesAValue) {
  for (std::uint64_t seed = 0; seed < 3; ++seed) {
    Prng chance(seed);
    const Rows rows = random_rows(chance, each_type, 40);
    const std::string file = file_of(rows);
    for (std::size_t bit = 0; bit < 8 * file.size(); ++bit) {
      std::string damaged = file;
      damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
      Rows back;
      if (!append_file(damaged, each_type, back)) continue;
      ASSERT_EQ(shown(each_type, back, 0), shown(each_type, rows, 0)) << "seed " << seed << ", bit " << bit;
    }
  }
}

}  // namespace
}  // namespace edgelog::lake
