#pragma once
// stdin as an input: a thread reads it, at most two chunks ahead, since a file or terminal cannot be polled. Answers go
// to stdout: {"durable":N} says that the first N lines are durable here. Loop thread, except for the reader.
#include <functional>
#include <memory>

#include "common/io/loop.h"
#include "edge-agent/adapters/inputs/line_feed.h"

namespace edgelog::agent {

class StdinInput : public Inlet {
 public:
  // `ended` is called once, when stdin has ended and all of it is durable here.
  StdinInput(io::Loop& loop, Intake& intake, Driver& driver, std::function<void()> ended);
  ~StdinInput() override;
  void start();
  void stop() { stopped_ = true; }              // takes nothing more
  bool waits() const { return !feed_.idle(); }  // for room in the log
  const Tally& tally() const { return feed_.tally(); }
  const Intake& intake() const { return intake_; }
  bool failed() const { return failed_; }  // stdin could not be read to its end
  // False, with a warning, if the agent stops before all of stdin is durable here.
  bool report() const;

  void durable(std::uint64_t lines) override;
  void confirm(std::string_view, std::string_view, std::int64_t) override {}
  void resume() override;

 private:
  struct Reader;
  void chunk(std::string bytes, bool end, bool failed);
  void advance();

  io::Loop& loop_;
  Intake& intake_;
  Driver& driver_;
  std::function<void()> ended_;
  LineFeed feed_;
  std::shared_ptr<Reader> reader_;
  bool at_end_ = false, finished_ = false, failed_ = false, busy_ = false, stopped_ = false;
  std::uint64_t asked_ = 0, durable_ = 0;  // lines
};

}  // namespace edgelog::agent
