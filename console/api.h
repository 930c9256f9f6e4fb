#pragma once
// Answers /api/v1/... and /metrics. Every request takes one path: who sends it, whether its route allows that, what
// this visitor may see, the route's answer, and the audit trail. Any thread.
#include <atomic>

#include "console/routes.h"
#include "ops/adapters/views.h"

namespace edgelog::ops::console {

class Api {
 public:
  Api(ConsoleState& state, audit::Recorder& recorder)
      : state_(state), recorder_(recorder), records_everybody_(state.access.settings().logins) {}

  http::Answer answer(const http::Request& request);

 private:
  http::Answer answer_once(const http::Request& request, const Visitor& visitor, std::optional<CaughtUp>& caught_up,
                           const TopicPlace* woken_at = nullptr);
  http::Answer follow(http::Request request, Visitor visitor);
  bool await_news(const Awaited& awaited, const Session& session, Instant deadline);
  Status perform(const ApiRoute& route, Visit& visit);
  Status record(const ApiRoute& route, const Visit& visit, const Snapshot& all);

  ConsoleState& state_;
  audit::Recorder& recorder_;
  // The shared tokens are recorded too, once `logins` is set or the console has seen the trail's topic.
  std::atomic<bool> records_everybody_;
  std::atomic<std::uint64_t> trail_id_{0};  // A part of the id of the trail's topic, which changes if it is deleted.
  Views views_;
  Turns followers_{{"as many followers as it takes, in all or of this login", followers_max, login_followers_max}};
  Turns lists_{{"other lists", 16, 12, 128, seconds(10)}};
};

}  // namespace edgelog::ops::console
