#include "connect/core/sheet.h"

#include <gtest/gtest.h>

namespace edgelog::connect {
namespace {

Field field(std::string_view name, Json kind, std::string_view text) { return {name, {kind, text, text}}; }

Row row(std::vector<Field> fields, std::string_view key = "k") {
  return {key, 1'665'346'388'123, false, std::move(fields)};
}

const std::vector<Column> table{
    {"key", Type::text}, {"at", Type::timestamptz}, {"misfits", Type::json}, {"t", Type::float64}};

std::string cell(const Sheet& sheet, std::size_t row, std::size_t column) {
  for (std::size_t i = 0; i < sheet.columns.size(); ++i)
    if (sheet.columns[i] == column)
      return sheet.row(row)[i].data == nullptr ? "NULL" : std::string(sheet.row(row)[i].text());
  return "not written";
}

TEST(Sheet, AFieldWithoutAColumnIsAskedForWithItsMostFrequentType) {
  const std::vector rows{row({field("h", Json::string, "unavailable")}), row({field("h", Json::number, "1")}),
                         row({field("h", Json::number, "2"), field("never", Json::null, "null")})};
  const Sheet sheet = lay_out(rows, table, {}, false);
  ASSERT_EQ(sheet.missing.size(), 1U);
  EXPECT_EQ(sheet.missing[0], (Column{"h", Type::float64}));
}

TEST(Sheet, EachRowHasItsOwnTime) {
  std::vector<Row> rows;
  for (const std::int64_t ms : {1'999, 1'007, 1'000, 2'040, 0, -1, -1'000}) rows.push_back({"k", ms, false, {}});
  const Sheet sheet = lay_out(rows, table, {}, false);
  for (std::size_t i = 0; i < rows.size(); ++i) EXPECT_EQ(cell(sheet, i, 1), write_time(rows[i].at_ms, true));
}

TEST(Sheet, WhatDoesNotFitIsKeptAsJson) {
  const std::vector rows{row({field("t", Json::nested, "[1]"), field("at", Json::number, "7")})};
  const Sheet sheet = lay_out(rows, table, {}, false);
  EXPECT_EQ(cell(sheet, 0, 2), R"({"t":[1],"at":7})");
  EXPECT_EQ(cell(sheet, 0, 3), "NULL");
  EXPECT_EQ(cell(sheet, 0, 1), "2022-10-09T20:13:08.123Z");
  EXPECT_EQ(sheet.misfits, 2U);
}

TEST(Sheet, AValueThatCouldPassForAnotherKeepsItsOriginalWhereErasuresSearch) {
  const std::vector<Column> mixed{
      {"misfits", Type::json}, {"n", Type::float64}, {"s", Type::text}, {"b", Type::boolean}};
  const std::vector rows{
      row({{"n", {Json::string, "2.10", R"("2.10")"}},
           field("s", Json::number, "2.10"),
           field("b", Json::number, "1")}),
      row({field("n", Json::string, "7"), field("s", Json::number, "7"), field("b", Json::string, "true")}),
      row({field("n", Json::number, "2.10"), field("s", Json::string, "2.10"), field("b", Json::null, "null")})};
  const Sheet sheet = lay_out(rows, mixed, {.keeps_kinds = true}, false);
  EXPECT_EQ(cell(sheet, 0, 0), R"({"n":"2.10","s":2.10,"b":1})");
  EXPECT_EQ(cell(sheet, 0, 1), "2.10");
  EXPECT_EQ(sheet.misfits, 3U);
  EXPECT_EQ(lay_out(rows, mixed, {}, false).misfits, 0U);
}

TEST(Sheet, WithoutAColumnForMisfitsTheRecordIsRefused) {
  const std::vector<Column> bare{{"key", Type::text}, {"t", Type::float64}};
  const std::vector rows{row({field("t", Json::string, "off")}), row({field("t", Json::number, "1")})};
  const Sheet sheet = lay_out(rows, bare, {}, false);
  ASSERT_EQ(sheet.refused.size(), 1U);
  EXPECT_EQ(sheet.refused[0].row, 0U);
  EXPECT_EQ(sheet.rows, (std::vector<std::size_t>{1}));
  EXPECT_EQ(cell(sheet, 0, 1), "1");
}

TEST(Sheet, AWholeRowClearsColumnsButLeavesThoseWithADefault) {
  std::vector<Column> more = table;
  more.push_back({"owner", Type::text, "text", 0, true});
  more.push_back({"sum", Type::float64, "double precision", 0, false, true});
  const std::vector rows{row({})};
  EXPECT_EQ(lay_out(rows, more, {}, true).columns, (std::vector<std::size_t>{0, 1, 2, 3}));
  EXPECT_EQ(lay_out(rows, more, {}, false).columns, (std::vector<std::size_t>{0, 1, 2}));
}

TEST(Sheet, NamesThatDifferInCaseOnlyLoseNothing) {
  TableRules rules;
  rules.ignores_case = true;
  const std::vector rows{row({field("T", Json::number, "1"), field("t", Json::number, "2")})};
  const Sheet sheet = lay_out(rows, table, rules, false);
  EXPECT_EQ(cell(sheet, 0, 3), "1");
  EXPECT_EQ(cell(sheet, 0, 2), R"({"t":2})");
}

TEST(Sheet, ALimitOfColumnsTurnsNewFieldsIntoMisfits) {
  TableRules rules;
  rules.columns_max = table.size();
  const std::vector rows{row({field("new", Json::number, "1")})};
  const Sheet sheet = lay_out(rows, table, rules, false);
  EXPECT_TRUE(sheet.missing.empty());
  EXPECT_EQ(cell(sheet, 0, 2), R"({"new":1})");
}

TEST(Sheet, TimesBeforeTheEpochAndInLeapYearsAreRight) {
  EXPECT_EQ(write_time(-1, true), "1969-12-31T23:59:59.999Z");
  EXPECT_EQ(write_time(951'782'400'000, false), "2000-02-29T00:00:00.000");
}

}  // namespace
}  // namespace edgelog::connect
