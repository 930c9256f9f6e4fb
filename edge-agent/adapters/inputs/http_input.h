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
  const std::string& problem() const { return problem_; }          // empty: none of late

  void durable(std::uint64_t ticket) override;
  void confirm(std::string_view, std::string_view, std::int64_t) override {}
  void resume() override;

 private:
  struct Post;
  http::Answer handle(const http::Request& request);                        // on a server thread
  bool enqueue(Post& post);                                                 // likewise
  void note_rejection(const http::Request& request, std::string_view why);  // likewise
  std::shared_ptr<const Mapping> mapping_of(std::string_view topic);        // likewise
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
  std::deque<Post*> queued_, committing_;  // each lives on its server thread until it is answered

  std::mutex mutex_;  // guards the next three
  std::vector<std::shared_ptr<const Mapping>> mappings_{intake_.shared_mapping()};
  std::vector<Post*> arrived_;
  bool stopped_ = false;

  http::Server server_;
};

}  // namespace edgelog::agent
