#include "connect/core/event_columns.h"

#include <gmock/gmock.h>

namespace edgelog::connect {
namespace {

using testing::ElementsAre;

std::vector<std::string_view> new_event_columns(const TableRules& rules, const std::vector<std::string>& on_create) {
  std::vector<std::string_view> names;
  for (const EventColumn& column : event_columns_for(rules, on_create)) names.push_back(column.name);
  return names;
}

Row row_named_like_the_columns() {
  Row named{"ams/door", 5, false, {}};
  named.fields = {{"site", {Json::string, "Amsterdam", "\"Amsterdam\""}},
                  {"device", {Json::nested, "{}", "{}"}},
                  {"event_time", {Json::string, "1970-01-01T00:00:09Z", "\"1970-01-01T00:00:09Z\""}}};
  named.site = "ams";
  named.device = "door";
  named.event_ms = 5;
  return named;
}

std::vector<std::string_view> field_names(const Row& of) {
  std::vector<std::string_view> names;
  for (const Field& each : of.fields) names.push_back(each.name);
  return names;
}

TEST(EventColumns, LeaveTheirNamesToTheSettings) {
  EXPECT_THAT(new_event_columns({}, {"CREATE INDEX ON {table} (site, event_time)"}),
              ElementsAre("site", "device", "event_time"));
  EXPECT_THAT(new_event_columns({.key = "device", .at = "event_time"}, {}), ElementsAre("site"));
  EXPECT_THAT(new_event_columns({}, {"ALTER TABLE {table} ADD COLUMN\n\"site\" text, add device_id int"}),
              ElementsAre("device", "event_time"));
}

TEST(EventColumns, AreFoundByTheirNames) {
  TableRules rules{.ignores_case = true};
  find_event_columns({{"Site", Type::text}, {"device", Type::text}, {"event_time", Type::timestamp}, {"site_field"}},
                     {"event_time"}, rules);
  EXPECT_THAT(rules.event_columns, ElementsAre("site", "device", "event_time"));
  EXPECT_THAT(rules.shared_columns, ElementsAre("device"));
}

TEST(EventColumns, ThatHaveAnotherUseAreLeftAlone) {
  TableRules rules{.key = "device", .at = "Event_Time"};
  find_event_columns(
      {{.name = "site", .type = Type::text, .generated = true}, {"device", Type::text}, {"Event_Time", Type::int64}},
      {}, rules);
  EXPECT_THAT(rules.event_columns, ElementsAre());
}

Sheet event_in(const std::vector<Column>& columns, std::vector<Field> fields = {}) {
  TableRules rules;
  find_event_columns(columns, {}, rules);
  const std::vector<Row> events{
      {.key = "ams/door", .fields = std::move(fields), .site = "ams", .device = "door", .event_ms = 1'700'000'000'000}};
  return lay_out(events, columns, rules, false);
}

// Only the database knows whether a name fits `interval`, `money` or `other`, and it gets to see it.
TEST(EventColumns, OfAnyTypeAreFilledOrKeptAsMisfitsOrRefuseTheRow) {
  for (const char* name : {"site", "Device", "EVENT_TIME"})
    for (int type = 0; type <= static_cast<int>(Type::other); ++type) {
      const Sheet sheet = event_in({{name, static_cast<Type>(type)}, {"misfits", Type::json}});
      const bool is_refused = !sheet.refused.empty() && sheet.refused[0].by_type;
      const bool is_filled = sheet.cells.size() == 2 && sheet.cells[0].data != nullptr;
      EXPECT_EQ(is_refused + is_filled + sheet.misfits, 1U) << name << " of type " << type;
    }
}

TEST(EventColumns, ThatASinkMayHaveAddedForAFieldRefuseNoRow) {
  const Sheet sheet = event_in({{"site", Type::json}, {"device", Type::float64}, {"misfits", Type::json}});
  ASSERT_EQ(sheet.cells.size(), 3U);
  EXPECT_EQ(sheet.cells[0].text(), R"("ams")");
  EXPECT_EQ(sheet.cells[2].text(), R"({"device":"door"})");
}

TEST(EventColumns, ThatAreTooShortRefuseTheRowInsteadOfStayingEmpty) {
  for (const char* name : {"site", "device"}) {
    const Sheet sheet = event_in({{name, Type::text, "varchar", 2}, {"misfits", Type::json}});
    ASSERT_EQ(sheet.refused.size(), 1U) << name;
    EXPECT_THAT(sheet.refused[0].reason, testing::HasSubstr("make it longer"));
  }
}

TEST(EventColumns, OfNumbersTakeNoNameThatWouldBecomeAnother) {
  for (const Type type : {Type::int64, Type::numeric, Type::float64}) {
    const std::vector<Column> columns{{"device", type}, {"misfits", Type::json}};
    TableRules rules;
    find_event_columns(columns, {}, rules);
    for (const std::string_view name : {"7", "007", "7.0", "-0"}) {
      const Sheet sheet = lay_out(std::vector<Row>{{.device = name}}, columns, rules, false);
      EXPECT_EQ(sheet.refused.size() + sheet.misfits, name == "7" ? 0U : 1U) << name;
    }
  }
}

TEST(EventColumns, InAnotherCaseTakeOneFieldOfEitherSpelling) {
  const Sheet sheet = event_in({{"Site", Type::text}, {"misfits", Type::json}},
                               {{"site", {Json::number, "1", "1"}}, {"Site", {Json::number, "2", "2"}}});
  ASSERT_EQ(sheet.cells.size(), 2U);
  EXPECT_EQ(sheet.cells[0].text(), "1");
  EXPECT_EQ(sheet.cells[1].text(), R"({"Site":2})");
}

TEST(EventColumns, AFieldOfAnEventMovesAside) {
  Row event = row_named_like_the_columns();
  move_event_column_fields(event, {.event_columns = {"site", "event_time"}}, false);
  EXPECT_THAT(field_names(event), ElementsAre("site_field", "device", "event_time_field"));
  EXPECT_EQ(event.site, "ams");
}

TEST(EventColumns, AColumnOfAResultWins) {
  Row result = row_named_like_the_columns();
  move_event_column_fields(result, {.event_columns = {"site", "device", "event_time"}}, true);
  EXPECT_THAT(field_names(result), ElementsAre("device_field"));
  EXPECT_EQ(result.site, "Amsterdam");
  EXPECT_EQ(result.device, "door");
  EXPECT_EQ(result.event_ms, 9000);
}

}  // namespace
}  // namespace edgelog::connect
