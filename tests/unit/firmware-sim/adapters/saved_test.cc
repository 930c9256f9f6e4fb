// One recording, written in every way that people and spreadsheets write it. Each file gives the same events, or a
// message that names file, line and cause; none is misread.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <vector>

#include "firmware-sim/adapters/replay.h"
#include "tests/support/saved.h"

namespace edgelog::firmware {
namespace {

using Row = std::vector<std::string>;
using Rows = std::vector<Row>;

const Rows clean{{"time", "room", "temperature", "note"},
                 {"2026-12-18T03:00:00Z", "Büro 1", "21.5", "ok"},
                 {"2026-12-18T03:01:00Z", "Büro 1", "1021.25", "a, b; c"},
                 {"2026-12-18T03:02:00Z", "Hall", "-3.5", "5\" pipe"},
                 {"2026-12-18T03:13:00Z", "Hall", "22", "two\nlines"}};

std::string written(const Rows& rows, char delimiter, bool quote_all = false) {
  std::string text;
  for (const Row& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      if (i > 0) text += delimiter;
      const bool quoted = quote_all || row[i].find_first_of(std::string("\"\n") + delimiter) != std::string::npos;
      text += quoted ? "\"" + replaced(row[i], "\"", "\"\"") + "\"" : row[i];
    }
    text += '\n';
  }
  return text;
}

// The clean rows with one column changed.
Rows with(std::size_t column, const std::function<std::string(std::string)>& change, std::size_t from = 1) {
  Rows rows = clean;
  for (std::size_t i = from; i < rows.size(); ++i) rows[i][column] = change(rows[i][column]);
  return rows;
}

Rows with_header(const std::function<std::string(std::string)>& change) {
  Rows rows = clean;
  for (auto& name : rows[0]) name = change(name);
  return rows;
}

std::string local(const std::string& iso, bool day_first) {
  const std::string year = iso.substr(0, 4), month = iso.substr(5, 2), day = iso.substr(8, 2), time = iso.substr(11, 8);
  return day_first ? fmt::format("{}.{}.{} {}", day, month, year, time)
                   : fmt::format("{}/{}/{} {} AM", month, day, year, time);
}

std::vector<Saved> written_in_every_way() {
  const std::string text = written(clean, ',');
  const auto decimal_comma = [](std::string number) { return replaced(std::move(number), ".", ","); };
  const auto grouped = [](const std::string& number) {
    return number == "1021.25" ? std::string("1.021,25") : replaced(number, ".", ",");
  };
  return {
      {"commas", text, false},
      {"semicolons", written(clean, ';'), false},
      {"tabs", written(clean, '\t'), false},
      {"all in quotes", written(clean, ',', true), false},
      {"sep=;", "sep=;\n" + written(clean, ';'), false},
      {"decimal commas", written(with(2, decimal_comma), ';'), false},
      {"decimal commas in quotes", written(with(2, decimal_comma), ','), false},
      {"points between thousands", written(with(2, grouped), ';'), false},
      {"a title above", "Report for Büro 1\n\n" + text, false},
      {"details above", "Exported by,Nina\nOn,2026-12-19\n,\n" + text, false},
      {"group names above", ",,Measured,\n" + text, false},
      {"rows of separators", replaced(text, "\n2026", "\n\n,,,\n2026"), false},
      {"capital column names",
       written(with_header([](std::string name) {
                 for (char& c : name) c = static_cast<char>(c - 0x20);
                 return name;
               }),
               ','),
       false},
      {"padded column names", written(with_header([](const std::string& name) { return " " + name + "  "; }), ','),
       false},
      {"padded cells", written(with(1, [](const std::string& name) { return " " + name + "  "; }), ','), false},
      {"an empty last column",
       replaced(written(Rows(clean.begin(), clean.end() - 1), ','), "\n", ",\n") +
           "2026-12-18T03:13:00Z,Hall,22,\"two\nlines\",\n",
       false},
      {"a day-first date", written(with(0, [](const std::string& t) { return local(t, true) + " UTC"; }), ';'), false},
      {"a month-first date", written(with(0, [](const std::string& t) { return local(t, false) + " UTC"; }), ','),
       false},
      {"a space in the time", written(with(0, [](const std::string& t) { return replaced(t, "T", " "); }), ','), false},
      {"a totals row", text + "Total,,1061.25,\n", true},
      {"a row of units", replaced(text, "note\n", "note\nUTC,,C,\n"), true},
      {"a code fence", "```csv\n" + text + "```\n", true}};
}

class SavedRecording : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string name = (std::filesystem::temp_directory_path() / "edgelog-saved-XXXXXX").string();
    ASSERT_NE(::mkdtemp(name.data()), nullptr);
    path_ = (std::filesystem::path(name) / "export.csv").string();
  }
  void TearDown() override { std::filesystem::remove_all(std::filesystem::path(path_).parent_path()); }

  // All events, each on a line; or what is wrong.
  std::string replay(const std::string& bytes, const std::function<void(ReplayConfig&)>& change = {}) {
    std::ofstream(path_, std::ios::binary | std::ios::trunc) << bytes;
    ReplayConfig config;
    config.inputs = {path_};
    config.delimiter = ',';
    config.device_column = "room";
    config.time = {"time"};
    config.time_format = TimeFormat::iso8601;
    config.fields = {{"t", "time", false}, {"temperature", "temperature", true}, {"note", "note", false}};
    if (change) change(config);
    auto replay = Replay::open(config);
    if (!replay) return replay.error().what;
    std::string all;
    for (; (*replay)->deadline() != never; (*replay)->pop())
      all += (*replay)->front().device + " " + (*replay)->front().fields + "\n";
    return (*replay)->failure() ? (*replay)->failure()->what : all;
  }
  std::string path_;
};

TEST_F(SavedRecording, GivesTheSameEventsOrNamesTheCause) {
  const std::string expected =
      "Büro 1 \"t\":\"2026-12-18T03:00:00Z\",\"temperature\":21.5,\"note\":\"ok\"\n"
      "Büro 1 \"t\":\"2026-12-18T03:01:00Z\",\"temperature\":1021.25,\"note\":\"a, b; c\"\n"
      "Hall \"t\":\"2026-12-18T03:02:00Z\",\"temperature\":-3.5,\"note\":\"5\\\" pipe\"\n"
      "Hall \"t\":\"2026-12-18T03:13:00Z\",\"temperature\":22,\"note\":\"two\\u000alines\"\n";
  for (const Saved& written : written_in_every_way())
    for (const Saved& saved : saved_in_every_way(written.bytes)) {
      const std::string got = replay(saved.bytes), how = written.how + ", " + saved.how;
      if (got == expected) continue;
      EXPECT_TRUE(written.may_be_refused || saved.may_be_refused) << how << ":\n" << got;
      EXPECT_TRUE(got.starts_with(path_ + ":")) << how << ":\n" << got;
    }
}

TEST_F(SavedRecording, RefusalsSayWhatToDo) {
  const auto after = [&](const std::string& bytes) { return replay(bytes).substr(path_.size()); };
  const std::string head = "time,room,temperature,note\n";
  EXPECT_EQ(after(head + "2026-12-18T03:00:00Z,B\xfcro,21,\n"),
            ":2:23: byte 0xFC is not UTF-8; save the file as UTF-8, or name its `encoding`");
  EXPECT_EQ(after(head + "2026-12-18T03:00:00Z,Hall,\"1,234\",\n"),
            ":2: column \"temperature\": \"1,234\" has two readings; set `decimal` to \".\" or \",\"");
  EXPECT_EQ(after(head + "03/04/2026 3:00,Hall,21,\n"),
            ":2: column \"time\": \"03/04/2026 3:00\" has two readings; set `day_first` to true or false");
  EXPECT_EQ(after("time,room,temp\n2026-12-18T03:00:00Z,Hall,21\n"),
            ":1: no column \"note\", \"temperature\"; this row has \"time\", \"room\", \"temp\"");
  EXPECT_EQ(after(head + "2026-12-18T03:00:00Z,,21,\n"),
            ":2: column \"room\": no device is named; bad_rows = \"skip\" leaves such rows out");
  EXPECT_EQ(after(head + "2026-12-18T03:00:00Z,Hall\n"),
            ":2: 2 cells, expected 4; bad_rows = \"skip\" leaves such rows out");
  EXPECT_EQ(after(head + "2026-12-18T03:00:00Z,Hall,about 21.5,\n"),
            ":2: column \"temperature\": \"about 21.5\" is not a number; bad_rows = \"skip\" leaves such rows out");
  EXPECT_EQ(after(head), ": no rows to replay");
  EXPECT_EQ(after(""), ": no header: the file is empty");
}

TEST_F(SavedRecording, TheProfileDecidesWhatTheFileLeavesOpen) {
  const std::string head = "time;room;temperature;note\n";
  EXPECT_EQ(replay(head + "03/04/2026 3:00;B\xfcro;1,234;\n",
                   [](ReplayConfig& config) {
                     config.encoding = "windows-1252";
                     config.decimal = Decimal::comma;
                     config.day_order = DayOrder::day_first;
                   }),
            "Büro \"t\":\"2026-04-03T03:00:00\",\"temperature\":1.234,\"note\":\"\"\n");
}

TEST_F(SavedRecording, ALaterRowDecidesForAllBeforeIt) {
  const std::string head = "time;room;temperature;note\n";
  EXPECT_EQ(replay(head + "03/04/2026;Hall;1.234;\n18/04/2026;Hall;21,5;\n"),
            "Hall \"t\":\"2026-04-03\",\"temperature\":1234,\"note\":\"\"\n"
            "Hall \"t\":\"2026-04-18\",\"temperature\":21.5,\"note\":\"\"\n");
}

TEST_F(SavedRecording, ComposedAndDecomposedAccentsNameOneDevice) {
  const std::string event = "B\u00fcro \"room\":\"B\u00fcro\"\n";
  EXPECT_EQ(replay("time,room\n2026-12-18T03:00:00Z,B\u00fcro\n2026-12-18T03:01:00Z,Bu\u0308ro\n",
                   [](ReplayConfig& config) { config.fields = {{"room", "room", false}}; }),
            event + event);
}

TEST_F(SavedRecording, BadRowsMayBeSkipped) {
  const std::string file =
      "time,room,temperature,note\nTotal,,1,\n2026-12-18T03:00:00Z,Hall,21,\n2026-12-18T03:00:00Z,B\xfcro,1,\n";
  const auto skip = [](ReplayConfig& config) { config.skip_bad_rows = true; };
  EXPECT_EQ(replay(file, skip), "Hall \"t\":\"2026-12-18T03:00:00Z\",\"temperature\":21,\"note\":\"\"\n");
  EXPECT_EQ(replay("time,room,temperature,note\nTotal,,1,\n", skip), path_ + ": no rows to replay");
}

TEST_F(SavedRecording, TabsMayComeWithQuotes) {
  const auto tabs = [](ReplayConfig& config) { config.delimiter = '\t'; };
  const std::string head = "time\troom\ttemperature\tnote\n", row = "2026-12-18T03:00:00Z\tHall\t21\t";
  EXPECT_EQ(replay(head + row + "\"two\nlines\"\n", tabs),
            "Hall \"t\":\"2026-12-18T03:00:00Z\",\"temperature\":21,\"note\":\"two\\u000alines\"\n");
  EXPECT_EQ(replay(head + row + "5\" pipe\t\n", tabs),
            "Hall \"t\":\"2026-12-18T03:00:00Z\",\"temperature\":21,\"note\":\"5\\\" pipe\"\n");
}

TEST_F(SavedRecording, RowsWithoutAHeaderMayEndWithASeparator) {
  const auto no_header = [](ReplayConfig& config) {
    config.header = false;
    config.columns = {"time", "room", "temperature", "note"};
  };
  EXPECT_EQ(replay("2026-12-18T03:00:00Z,Hall,21,,\n", no_header),
            "Hall \"t\":\"2026-12-18T03:00:00Z\",\"temperature\":21,\"note\":\"\"\n");
}

// No column is named: the file's own header decides.
TEST_F(SavedRecording, WithoutNamesEveryColumnIsPublished) {
  const auto all = [](ReplayConfig& config) {
    config.device_column.clear();
    config.time.clear();
    config.fields.clear();
  };
  const std::string expected = "device \"a b\":\"1\",\"c\":\"2,5\"\ndevice \"a b\":\"3\",\"c\":\"4,5\"\n";
  for (const char* file : {"a b;c\n1;2,5\n3;4,5\n", "Title\n\na b;c\n1;2,5\n3;4,5\n", "a b\tc\n1\t2,5\n3\t4,5\n",
                           "a b,c\n1,\"2,5\"\n3,\"4,5\"\n", "a b;c;\n1;2,5;\n3;4,5;\n"})
    EXPECT_EQ(replay(file, all), expected) << file;
}

}  // namespace
}  // namespace edgelog::firmware
