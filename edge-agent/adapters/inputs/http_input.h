#pragma once
// Events that devices post over HTTP. The server's threads read and decode requests, hand them to the loop's thread,
// and sleep until it has an answer; a connection between requests has no thread. Requests that arrive during one commit
// share the next.
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/http/server.h"
#include "common/io/loop.h"
#include "edge-agent/adapters/inputs/http_input_options.h"
#include "edge-agent/adapters/inputs/http_rejections.h"
#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

class HttpInput : public Inlet {
 public:
  HttpInput(io::Loop& loop, HttpInputOptions options, Intake& intake, Driver& driver);
  ~HttpInput() override;  // after the loop has stopped
  Status start();
  void stop();  // answers further requests with 503

  // A body is decoded for the first of these mappings that has a rule for its path. At first: for the intake's.
  void decode_by(std::vector<std::shared_ptr<const Mapping>> mappings);

  const Counter& turned_away() const { return turned_away_; }      // requests answered with 503
  const Counter& rejected() const { return rejections_.count(); }  // requests that never reached the mapping
  const Counter& wrong_logins() const { return rejections_.wrong_logins(); }
  const std::string& problem() const { return problem_; }  // empty: none of late

  void durable(std::uint64_t ticket) override;
  void confirm(std::string_view, std::string_view, std::int64_t) override {}
  void resume() override;

 private:
  struct Post;
  struct RefusedBody {
    std::string peer, topic, reason, beginning;
    std::size_t bytes = 0;  // of the whole body, as far as that is known

    bool operator==(const RefusedBody&) const = default;
  };
  http::Answer handle(const http::Request& request);                                    // on a server thread
  bool enqueue(Post& post);                                                             // likewise
  void note_rejection(const http::Request& request, int status, std::string_view why);  // likewise
  std::shared_ptr<const Mapping> mapping_of(std::string_view topic);                    // likewise
  // Likewise. Makes a dead letter of a body that the server could not read.
  void keep_refused_body(const http::Request& request, const http::Answer& refusal);
  void store_refused_body(const RefusedBody& body);
  void take_arrived();
  void take(Post& post);
  void turn_away(Post& post, std::string_view why);
  void note_unavailable(std::string_view why);

  io::Loop& loop_;
  const HttpInputOptions options_;
  Intake& intake_;
  Driver& driver_;
  Counter turned_away_;
  HttpRejections rejections_;
  std::string problem_;
  Instant problem_until_{};
  std::uint64_t last_ticket_ = 0;
  std::deque<RefusedBody> last_refused_;   // devices send a refused body again every few seconds
  std::deque<Post*> queued_, committing_;  // each lives on its server thread until it is answered

  std::mutex mutex_;  // guards the next four
  std::vector<std::shared_ptr<const Mapping>> mappings_{intake_.shared_mapping()};
  std::vector<Post*> arrived_;
  std::size_t refused_bodies_ = 0;  // that wait for the loop's thread
  bool stopped_ = false;

  http::Server server_;
};

}  // namespace edgelog::agent
