#include "edge-agent/agent/waiting_senders.h"

#include <gtest/gtest.h>

#include <functional>

#include "common/base/prng.h"
#include "edge-agent/core/pace.h"

namespace edgelog::agent {
namespace {

// Senders before a card that takes 30 ms a commit, in steps of a millisecond.
class SendersAtACard {
 public:
  void send(const std::string& name) {
    ++gathered_[name];
    if (senders_.sent(now(), name)) hurried_ = true;
  }
  int outstanding(const std::string& name) { return gathered_[name] + under_way_[name]; }
  void run(std::int64_t span_ms, const std::function<void()>& each_ms) {
    for (const std::int64_t end = ms + span_ms; ms < end; ++ms) {
      if (ms == began_ms_ + 30) {
        senders_.committed(now());
        under_way_.clear();
      }
      each_ms();
      if (ms <= began_ms_ + 30 || (!hurried_ && ms < began_ms_ + to_millis(flash_commit_period))) continue;
      senders_.commit_began();
      under_way_ = std::exchange(gathered_, {});
      began_ms_ = ms;
      hurried_ = false;
      ++commits;
    }
  }
  // How many messages a sender gets rid of that keeps `window` outstanding, and takes `response_ms` to fill it again.
  int drain(std::int64_t span_ms, int window, std::int64_t response_ms) {
    int sent = 0;
    std::int64_t idle_ms = 0;
    run(span_ms, [&] {
      if (outstanding("backlog") == window || ++idle_ms < response_ms) return;
      for (idle_ms = 0; outstanding("backlog") < window; ++sent) send("backlog");
    });
    return sent;
  }

  std::int64_t ms = 1000;
  int commits = 0;

 private:
  Instant now() const { return Instant{} + milliseconds(ms); }

  WaitingSenders senders_;
  std::map<std::string, int> gathered_, under_way_;
  std::int64_t began_ms_ = 0;
  bool hurried_ = false;
};

TEST(WaitingSenders, ABacklogGoesNearlyAsFastAsTheCardAndTheSenderAllow) {
  for (const int window : {1, 20})
    for (const std::int64_t response_ms : {2, 40, 200}) {
      SendersAtACard site;
      const std::int64_t most = window * 60'000 / (30 + response_ms);
      EXPECT_GT(site.drain(60'000, window, response_ms), most * 80 / 100) << window << " " << response_ms;
    }
}

// What such a client holds back does not reach the site's own subscribers either.
TEST(WaitingSenders, AClientWithTwentyInFlightWaitsForOnePeriodOnly) {
  SendersAtACard site;
  site.run(100, [] {});
  EXPECT_GT(site.drain(1500, 20, 2), 200);
}

TEST(WaitingSenders, ASenderThatHasCaughtUpLosesItsCommits) {
  SendersAtACard site;
  site.drain(5000, 1, 2);
  const auto ten_a_second = [&] {
    if (site.ms % 100 == 0) site.send("backlog");
  };
  site.run(20'000, ten_a_second);
  site.commits = 0;
  site.run(60'000, ten_a_second);
  EXPECT_LE(site.commits, 72);
}

TEST(WaitingSenders, DevicesThatDoNotWaitCauseHardlyAnyCommit) {
  constexpr std::size_t devices = 200;
  for (const bool timers : {true, false})
    for (const std::int64_t period_ms : {500, 1000, 2000, 10'000, 20'000}) {
      SendersAtACard site;
      Prng random(7);
      std::multimap<std::int64_t, std::string> due;
      for (std::size_t i = 0; i < devices; ++i) due.emplace(site.ms + random.between(0, period_ms), std::to_string(i));
      site.run(60'000, [&] {
        while (due.begin()->first <= site.ms) {
          auto next = due.extract(due.begin());
          site.send(next.mapped());
          site.send("their host");
          next.key() += timers ? period_ms : random.between(1, 2 * period_ms);
          due.insert(std::move(next));
        }
      });
      EXPECT_LE(site.commits, 90) << timers << " " << period_ms;
    }
}

}  // namespace
}  // namespace edgelog::agent
