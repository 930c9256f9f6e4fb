#include "edge-agent/adapters/inputs/session_notes.h"

#include <gtest/gtest.h>

#include <fstream>

#include "tests/unit/edge-agent/adapters/log_bench.h"

namespace edgelog::agent {
namespace {

TEST(SessionNotes, OutliveTheProcess) {
  const Folder folder;
  const std::string path = folder.path + "/sessions.json";
  SessionNotes(path).put("site \"1\"", {"host:1883", {"events/#", "a\tb/+"}, 12});
  const SessionNotes read(path);
  const SessionNote* note = read.find("site \"1\"");
  ASSERT_NE(note, nullptr);
  EXPECT_EQ(note->server, "host:1883");
  EXPECT_EQ(note->filters, (std::vector<std::string>{"events/#", "a\tb/+"}));
  EXPECT_EQ(note->dropped, 12u);
  EXPECT_EQ(read.find("other"), nullptr);
}

TEST(SessionNotes, AFileThatIsDamagedCountsAsEmpty) {
  const Folder folder;
  const std::string path = folder.path + "/sessions.json";
  for (const char* text :
       {"", "{", "[1]", "{\"site\": 3}", "{\"site\": {\"server\": 3, \"filters\": [7], \"dropped\": -1}}"}) {
    std::ofstream(path) << text;
    const SessionNotes notes(path);
    const SessionNote* note = notes.find("site");
    EXPECT_TRUE(note == nullptr || (note->server.empty() && note->filters.empty() && !note->dropped)) << text;
  }
}

}  // namespace
}  // namespace edgelog::agent
