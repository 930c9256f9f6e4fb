#include "ops/model/workers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ops/model/alerts.h"
#include "ops/model/announcements.h"
#include "ops/model/metrics.h"

namespace edgelog::ops {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

std::string sink_status(const std::string& state, const std::string& more = "") {
  return R"({"connectors":[{"name":"archive","kind":"sink","from":"doors, climate","to":"sqlite:/a.db","state":")" +
         state + R"(","reason":"")" + more + R"(}],"worker":"connect/one"})";
}

class Announced : public testing::Test {
 protected:
  void announce(const std::string& name, const std::string& status, bool watched = true, bool stopped = false) {
    put(name, encode_announcement({.host = "host-1", .port = 8083, .watched = watched, .stopped = stopped}, status));
  }
  void announce_as(const std::string& process, const std::string& status) {
    put("connect/one", encode_announcement({.watched = true, .process = process}, status));
  }
  void put(const std::string& key, const std::string& value) {
    log.add({.time_ms = now_ms, .record = {.key = as_bytes(key), .value = as_bytes(value)}});
  }
  Snapshot survey(const std::vector<ListedWorker>& listed = {}) {
    log.note_read(now_ms);
    Snapshot snapshot{.at_ms = now_ms, .groups = groups, .workers = log.workers(), .offered_lakes = offered};
    add_jobs(snapshot, listed);
    return snapshot;
  }
  std::vector<std::string> alerts(const std::vector<ListedWorker>& listed = {}) {
    std::vector<std::string> found;
    for (const Finding& finding : findings_of(survey(listed))) found.push_back(finding.kind + " " + finding.subject);
    return found;
  }

  Announcements log;
  std::vector<Group> groups;
  OfferedLakes offered;
  std::int64_t now_ms = 1'000'000;
};

TEST_F(Announced, AWatchedWorkerRaisesAlertsUntilItIsForgotten) {
  announce("connect/one", sink_status("waiting"));
  EXPECT_THAT(survey().connectors.at(0).topics, ElementsAre("doors", "climate"));
  now_ms += worker_silent_after_ms;
  EXPECT_THAT(alerts(), ElementsAre("connector archive"));
  now_ms += 1;
  EXPECT_THAT(alerts(), ElementsAre("worker connect/one"));
  put("connect/one", "");
  EXPECT_THAT(alerts(), IsEmpty());
}

TEST_F(Announced, AWorkerThatSaysItHasStoppedIsSilentAtOnce) {
  announce("connect/one", sink_status("running"), true, true);
  EXPECT_THAT(survey().silent_workers, ElementsAre("connect/one (it has stopped)"));
}

TEST_F(Announced, ARestartIsNoTwin) {
  for (const char* process : {"a", "a", "b", "c", "c"}) announce_as(process, sink_status("running"));
  EXPECT_EQ(survey().workers.size(), 1U);
  EXPECT_THAT(alerts(), IsEmpty());
}

TEST_F(Announced, TwinsAreBothShownAndTheDeathOfOneIsNotHidden) {
  announce_as("a", sink_status("waiting"));
  announce_as("b", R"({"connectors":[]})");
  announce_as("a", sink_status("waiting"));
  announce_as("b", R"({"connectors":[]})");
  EXPECT_THAT(alerts(), ElementsAre("connector archive", "twin_workers connect/one"));
  now_ms += worker_silent_after_ms + 1;
  announce_as("b", R"({"connectors":[]})");
  EXPECT_THAT(alerts(), ElementsAre("worker connect/one"));
  announce("connect/renamed", sink_status("running"));
  EXPECT_THAT(alerts(), IsEmpty());
}

TEST_F(Announced, AConnectorNeedsItsConnectionOnOneServer) {
  announce("connect/one", R"({"connectors":[{"name":"archive","kind":"sink","state":"stopped",)"
                          R"("reason":"this server has no connection building"}]})");
  EXPECT_THAT(alerts(), ElementsAre("connector archive"));
  announce("connect/two", sink_status("running"));
  EXPECT_THAT(alerts(), IsEmpty());
}

TEST_F(Announced, ATrialIsShownWhileItIsFreshAndRaisesNothing) {
  announce("connect/laptop:8083", sink_status("waiting"), false);
  EXPECT_EQ(survey().connectors.size(), 1U);
  EXPECT_THAT(alerts(), IsEmpty());
  EXPECT_THAT(metrics_text(survey()), Not(HasSubstr("edgelog_job_failing{")));
  now_ms += announcement_fresh_ms + 1;
  EXPECT_THAT(survey().workers, IsEmpty());
}

TEST_F(Announced, OnlyAWatchedWorkerReplacesASilentOne) {
  announce("connect/one", sink_status("running"));
  now_ms += worker_silent_after_ms + 1;
  announce("connect/laptop:8083", sink_status("running"), false);
  EXPECT_THAT(alerts(), ElementsAre("worker connect/one"));
  announce("connect/two", sink_status("running"));
  EXPECT_THAT(alerts(), IsEmpty());
}

TEST_F(Announced, SilenceCountsAfreshAfterAnOutageUnlessItBeganBefore) {
  announce("streams/dead", R"({"queries":[{"name":"hourly","state":"running"}]})");
  now_ms += worker_silent_after_ms + 1;
  announce("connect/one", sink_status("running"));
  EXPECT_THAT(alerts(), ElementsAre("worker streams/dead"));
  log.note_outage();
  now_ms += 3'600'000;
  EXPECT_THAT(alerts(), ElementsAre("worker streams/dead"));
  now_ms += worker_silent_after_ms + 1;
  EXPECT_THAT(alerts(), ElementsAre("worker connect/one", "worker streams/dead"));
}

TEST_F(Announced, AListedWorkerCountsOnceAndByItsOwnAnswer) {
  announce("connect/one", sink_status("running"), false);
  EXPECT_THAT(alerts({{"10.0.0.7:8083", "10.0.0.7", 8083, sink_status("waiting")}}), ElementsAre("connector archive"));
  EXPECT_EQ(survey({{"10.0.0.7:8083", "10.0.0.7", 8083, sink_status("running")}}).connectors.size(), 1U);
  announce("connect/one", sink_status("running"), true, true);
  EXPECT_THAT(alerts({{"127.0.0.1:8083", "host-1", 8083, Error{Code::io, "cannot connect"}}}),
              ElementsAre("worker 127.0.0.1:8083"));
  EXPECT_THAT(alerts({{"127.0.0.1:8083", "host-2", 8083, Error{Code::io, "cannot connect"}}}),
              ElementsAre("worker 127.0.0.1:8083", "worker connect/one"));
}

TEST_F(Announced, ARateComesFromTwoAnnouncementsAndNotFromTwoSurveys) {
  announce("connect/one", sink_status("running", R"(,"records":100)"));
  now_ms += 15'000;
  announce("connect/one", sink_status("running", R"(,"records":130)"));
  const Snapshot before = survey();
  now_ms += 5000;
  Snapshot after = survey();
  add_rates(after, before);
  EXPECT_EQ(after.connectors.at(0).records_per_s, 2.0);
}

TEST_F(Announced, AnOfferedLakeNeedsAWorkerOrAMemberOfItsGroup) {
  offered["server-1"] = {"climate"};
  EXPECT_THAT(alerts(), ElementsAre("connector server-1"));
  groups = {{"connect-server-1.lake", "stable"}};
  EXPECT_THAT(alerts(), IsEmpty());
  groups = {{"connect-server-1.lake", "empty"}};
  EXPECT_THAT(alerts(), ElementsAre("connector server-1"));
  announce("connect/one", R"({"connectors":[{"name":"server-1","kind":"lake","state":"starting"}]})");
  EXPECT_THAT(alerts(), IsEmpty());
}

TEST_F(Announced, TrialsCannotCrowdOutAWatchedWorkerAndOddKeysAreIgnored) {
  announce("connect/one", sink_status("running"));
  for (int i = 0; i < 1500; ++i) announce("connect/laptop:" + std::to_string(i), "{}", false);
  announce("connect/$(reboot) x", sink_status("running"));
  put("streams/broken", "{\"v\":");
  EXPECT_EQ(survey().workers.size(), 1000U);
  EXPECT_NE(log.find("connect/one"), nullptr);
  EXPECT_EQ(log.find("connect/$(reboot) x"), nullptr);
}

TEST(Announcement, HasNoSqlNoErrorsOfEventsAndNoUsersOrParametersOfUrls) {
  const std::string record = encode_announcement(
      {}, R"({"connectors":[{"name":"a","to":"postgresql://secret@db:5432/site?user=secret@x"}],)"
          R"("queries":[{"name":"b","sql":"SELECT secret","last_error":"secret","tables":["rooms"]}]})");
  EXPECT_THAT(record, AllOf(Not(HasSubstr("secret")), HasSubstr("postgresql://db:5432/site\""), HasSubstr("rooms")));
  EXPECT_EQ(url_without_secrets("s3://bucket/a@b"), "s3://bucket/a@b");
  EXPECT_EQ(url_without_secrets("postgresql://user:12/secret@db/site"), "postgresql://db/site");
  EXPECT_EQ(url_without_secrets("sqlite:/a?b.db"), "sqlite:/a?b.db");
}

}  // namespace
}  // namespace edgelog::ops
