#include "edge-agent/adapters/inputs/line_feed.h"

#include <utility>

#include "common/base/log.h"
#include "edge-agent/core/refusals.h"

namespace edgelog::agent {

void LineFeed::feed(std::string_view bytes) {
  documents_.feed(bytes);
  go_on();
}

// The intake names every document that it refuses. This adds, once, the remedy for what may be wrong with all of them.
void LineFeed::advise(const JsonDocument& document) const {
  if (document.bytes > document.text.size()) return;
  const std::string& input = intake_.options().input;
  text::Lines lines(document.bytes);
  lines.feed(document.text);
  lines.end();
  for (text::Line line; lines.next(line);)
    if (line.column > 0) {
      LOG(warning, "{}:{}:{}: {}; save the file as UTF-8, or set the input's `charset`", input,
          document.line + line.number - 1, line.column, line.fault);
      return;
    }
  if (!document.text.starts_with('{'))
    LOG(warning, "{}:{}: expected JSON objects, one after another or in an array", input, document.line);
  else if (intake_.refusal().starts_with(refusals::no_valid_stream))
    LOG(warning, "{}:{}: a stream is named like a Kafka topic: a-z A-Z 0-9 . _ -, not beginning with edgelog. or __",
        input, document.line);
  else if (intake_.refusal() == refusals::no_device_name && intake_.mapping().name.ends_with("json"))
    LOG(warning, "{}:{}: each object needs \"stream\" and \"device\"; if a list in it holds the events, use `jq .NAME`",
        input, document.line);
}

bool LineFeed::deliver(const JsonDocument& document) {
  intake_.set_line(document.line);
  Payload payload{.bytes = as_bytes(document.text), .whole_bytes = document.bytes, .converted = documents_.has_mark()};
  const bool must_be_utf8 = is_file_ && (payload.converted || intake_.mapping().charset.empty());
  if (must_be_utf8 && document.bytes == document.text.size() && !is_utf8(document.text))
    payload.fault = "not valid UTF-8";
  const Outcome outcome = intake_.deliver_payload(line_topic, payload, false);
  if (outcome == Outcome::blocked || outcome == Outcome::later) return false;
  tally_ += intake_.tally();
  if (intake_.refusal().empty()) return true;
  last_refusal_ = fmt::format("line {}: {}", document.line, intake_.refusal());
  if (intake_.counts().refused.value() == 1) advise(document);
  return true;
}

bool LineFeed::go_on() {
  while (waiting_ != nullptr || (waiting_ = documents_.next()) != nullptr) {
    lines_ = waiting_->lines_before;
    if (!deliver(*waiting_)) return false;
    waiting_ = nullptr;
  }
  lines_ = documents_.lines_done();
  return true;
}

bool LineFeed::finish() {
  if (!go_on()) return false;
  if (!std::exchange(ended_, true)) documents_.end();
  if (!go_on()) return false;
  if (!std::exchange(finished_, true) && documents_.cut_off()) {
    ++tally_.refused;
    last_refusal_ = "the array has no closing ]: the input is cut off";
    LOG(warning, "{}: {}", intake_.options().input, last_refusal_);
  }
  return true;
}

std::string LineFeed::answer(std::uint64_t durable_lines) const {
  std::string line = fmt::format("{{\"durable\":{}", durable_lines);
  if (tally_.refused > 0) line += fmt::format(",\"refused\":{}", tally_.refused);
  if (tally_.dropped > 0) line += fmt::format(",\"dropped\":{}", tally_.dropped);
  if (!last_refusal_.empty()) append_json_string(line += ",\"error\":", last_refusal_);
  return line + "}\n";
}

}  // namespace edgelog::agent
