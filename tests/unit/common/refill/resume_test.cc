#include "common/refill/resume.h"

#include <gtest/gtest.h>

#include <tuple>
#include <vector>

namespace edgelog::refill {
namespace {

struct ResumeCase {
  const char* label;
  LogFacts log;
  Resumption expected;
  ReadSoFar read = {.next = 100, .last = 99};
};

std::vector<ResumeCase> resume_cases() {
  using enum Resumption::Kind;
  return {
      {"nothing has happened", {.end = 150, .same_record = true}, {goes_on, 100}},
      {"it has read all", {.end = 100, .same_record = true}, {goes_on, 100}},
      {"it knows nothing of the log", {}, {goes_on, 100}},
      {"retention took only what it had read", {.first = 100, .end = 150}, {goes_on, 100}},
      {"retention took unread records", {.first = 120, .end = 150}, {goes_on, 120, 20}},
      {"a new reader", {.first = 30, .end = 150}, {goes_on, 30, 30}, {}},
      {"another topic is longer", {.first = 5, .end = 150, .same_record = false}, {replaced, 5}},
      {"another topic is shorter", {.end = 99}, {replaced, 0}},
      {"another topic, restored later", {.end = 150, .fork = 120, .same_record = false}, {replaced, 0}},
      {"restored, and still shorter", {.end = 80, .fork = 80}, {restored, 80, 0, true}},
      {"restored, and longer again", {.end = 150, .fork = 80, .same_record = false}, {restored, 80, 0, true}},
      {"restored, with no record to compare", {.fork = 80}, {restored, 80, 0, true}},
      {"restored to before the topic", {.end = 150, .fork = 0}, {restored, 0, 0, true}},
      {"restored by one record", {.end = 150, .fork = 99, .same_record = false}, {restored, 99, 0, true}},
      {"restored, and expired since", {.first = 90, .end = 95, .fork = 80}, {restored, 90, 10, true}},
      {"restored right at the position", {.end = 150, .fork = 100, .same_record = true}, {goes_on, 100, 0, true}},
      {"restored ahead of the position", {.end = 150, .fork = 120, .same_record = true}, {goes_on, 100, 0, true}},
      {"the directory was only moved", {.end = 150, .fork = 80, .same_record = true}, {goes_on, 100}},
      {"only markers were lost",
       {.end = 150, .fork = 80, .same_record = true},
       {restored, 80, 0, true},
       {.next = 100, .last = 79}},
      {"the last record is there, but the markers behind it are not",
       {.end = 95, .fork = 80, .same_record = true},
       {restored, 80, 0, true},
       {.next = 100, .last = 90}},
      {"a transaction is open before the fork", {.end = 70, .fork = 80}, {waits, 100}},
      {"a transaction is open before the position", {.end = 70, .fork = 120}, {waits, 100}},
      {"a transaction is open behind the position", {.end = 110, .fork = 120}, {goes_on, 100, 0, true}},
  };
}

TEST(Resume, FollowsRetentionAndRestoresButNoOtherLog) {
  const auto fields = [](const Resumption& one) { return std::tuple(one.kind, one.next, one.missing, one.meets_fork); };
  for (const ResumeCase& one : resume_cases())
    EXPECT_EQ(fields(resume(one.read, one.log)), fields(one.expected)) << one.label;
}

}  // namespace
}  // namespace edgelog::refill
