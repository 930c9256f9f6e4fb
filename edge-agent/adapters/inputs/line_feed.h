#pragma once
// Delivers the JSON documents of a byte stream under the topic "line", with back pressure, and counts what becomes of
// them. stdin and each connection of a socket have one. Driver's thread.
#include <cstdint>
#include <string>
#include <string_view>

#include "edge-agent/adapters/inputs/json_documents.h"
#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

class LineFeed {
 public:
  // `interactive`: as in JsonDocuments.
  explicit LineFeed(Intake& intake, bool interactive = false)
      : intake_(intake), documents_(intake.options().message_bytes_max, interactive) {}

  // A file can be read again, so what is not UTF-8 in it is refused, unless its input names a `charset`.
  void set_is_file(bool is_file) { is_file_ = is_file; }

  // Bytes as they arrive; while !idle(), none may follow.
  void feed(std::string_view bytes);
  // Continues where the driver took no more. True if everything that was fed is done.
  bool go_on();
  bool idle() const { return waiting_ == nullptr; }
  // The stream has ended: what follows the last line end is a line too. False: blocked, try again.
  bool finish();

  std::uint64_t lines() const { return lines_; }  // done so far, without blank ones
  const Tally& tally() const { return tally_; }
  // The line for the sender: {"durable":N}, with the counts of refused and dropped messages once there are any.
  std::string answer(std::uint64_t durable_lines) const;

 private:
  bool deliver(const JsonDocument& document);
  void advise(const JsonDocument& document) const;

  Intake& intake_;
  JsonDocuments documents_;
  const JsonDocument* waiting_ = nullptr;  // for room in the log
  bool is_file_ = false, ended_ = false, finished_ = false;
  std::uint64_t lines_ = 0;
  Tally tally_;
  std::string last_refusal_;
};

}  // namespace edgelog::agent
