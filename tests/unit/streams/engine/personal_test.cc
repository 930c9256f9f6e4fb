#include <gtest/gtest.h>

#include "streams/query/alarm.h"

namespace edgelog::streams {
namespace {

std::string personal_header_of(const std::string& sql, std::vector<Field> declared = {},
                               const std::string& topic = "doors") {
  Query query;
  query.text = query.alarm = "Freezer too warm, discard food";
  query.sql = sql;
  query.sources.push_back({"doors", topic, std::move(declared)});
  const auto headers = alarm_headers(query);
  return headers.size() > 1 ? headers[1].second : "";
}

TEST(PersonalResults, TitlesCommentsAndTextsAreNoFields) {
  EXPECT_EQ(personal_header_of("SELECT key, 'discard it' /* card */ FROM doors -- the user's\nWHERE event = 'badge'"),
            "");
}

TEST(PersonalResults, NoAliasHidesWhatAQueryReads) {
  EXPECT_EQ(personal_header_of("SELECT user AS who FROM doors", {{"user"}}), "1");
  EXPECT_EQ(personal_header_of("SELECT * FROM doors", {{"BadgeNo"}}), "1");
  EXPECT_EQ(personal_header_of("SELECT auth_id AS who FROM doors", {{"auth_id", Type::integer}}), "2");
  EXPECT_EQ(personal_header_of("SELECT CAST(card AS INTEGER) AS who FROM doors", {{"card"}}), "2");
  for (const std::string column : {"extra ->> 'employee'", "json_extract(extra, '$.rfid')", "staff.\"E-Mail\""})
    EXPECT_EQ(personal_header_of("SELECT " + column + " AS who FROM doors"), "2") << column;
}

TEST(PersonalResults, KeysThatArePeopleStayHidden) {
  EXPECT_NE(personal_header_of("SELECT key FROM doors WHERE key LIKE '%/person.%'"), "");
  EXPECT_NE(personal_header_of("SELECT key FROM doors", {}, "by-card"), "");
}

}  // namespace
}  // namespace edgelog::streams
