#pragma once
// Sends the news of journals to the destinations. Each message is sent on a thread of its own, so a destination that
// hangs delays no other, and a storm of faults delays no alarm. One thread owns the dispatcher; no call blocks.
#include <atomic>
#include <deque>
#include <future>

#include "ops/model/alerts.h"
#include "watch/alerts/allowance.h"
#include "watch/alerts/digest_parts.h"
#include "watch/board.h"

namespace edgelog::ops::watch {

class Dispatcher {
 public:
  // A destination has an allowance for each channel, and gets one message of each at a time. Only a mail that its
  // server has, but is slow to answer, lets the next one begin.
  enum class Channel : std::uint8_t { dangers, alarms, faults, outage, digest };

  Dispatcher(const WatchConfig& config, Board& board) : config_(config), board_(board) {}

  // Notes in the journal what the destinations have taken since the last call.
  void collect(Journal& journal, Channel channel);
  // Starts the messages that are due. The log must have all changes of the journal (O6).
  void send_news(Journal& journal, Channel channel);
  // The same for the digests, which are by the destinations' ids. Their times are kept in `journal`.
  void send_digests(Journal& journal, const Digests& digests, const DigestSources& sources);

  // Tells the board whether a stop would now make the next start repeat a message.
  void note_marks_stored();
  bool is_sending() const;
  // Why messages cannot be sent, and which recipients of a mail are refused.
  std::vector<std::string> failures() const;
  std::vector<std::string> refusals() const;
  // One fault for each destination that gets nothing for more than five minutes.
  std::vector<Finding> long_pauses() const;
  // This instance is not the active one, so what it could not send is no longer its concern.
  void stand_by();

 private:
  // A message that is not marked as sent yet, because it or an earlier one waits for its answer.
  struct Unmarked {
    std::future<Delivery> answer;  // It is not valid once the message has arrived.
    std::string title;
    std::function<void(Journal&)> taken;
    std::int64_t last_id = 0;
  };

  struct Line {
    std::deque<Unmarked> unmarked;                         // oldest first
    std::shared_ptr<std::atomic<Instant>> handed_over_at;  // of the message that is on its way
    std::int64_t last_id = 0;                              // of the changes in it
    std::future<Delivery> sending;
    std::string title;                    // of that message
    std::function<void(Journal&)> taken;  // notes that it has arrived
    bool arrived = false;
    std::string failure;
    int failures = 0;
    bool brief = false;  // its last message was refused for its content
    RepeatedEnds ends;   // for Alertmanager
    Instant free_at{}, repost_at{};
    Allowance allowance;
    Allowance::Sites danger_sites;  // of the message that is on its way

    std::int64_t last_unmarked_id() const { return unmarked.empty() ? 0 : unmarked.back().last_id; }
    void note_no_news(Journal& journal, const Audience& audience, Part part);
  };

  Line& line_of(const Destination& destination, Channel channel) { return lines_[{destination.audience.id, channel}]; }
  bool is_free(const Line& line, const Destination& destination, Channel channel) const;
  void start(Line& line, const Destination& destination, Message message, std::function<void(Journal&)> taken);
  void finish(Line& line, const Destination& destination, Channel channel);
  void note_arrival(Line& line, const Destination& destination, Channel channel, const std::string& title,
                    const Delivery& sent);
  void collect_slow_answers(Line& line, const Destination& destination, Channel channel);
  void retry_later(Line& line, const Destination& destination, Channel channel, const Refusal& refusal);
  void send_news_to(const Destination& destination, Journal& journal, Channel channel);

  const WatchConfig& config_;
  Board& board_;
  std::map<std::pair<std::string, Channel>, Line> lines_;
  std::map<std::string, RateLimit> rate_limits_;    // by URL, which several destinations may share
  std::map<std::string, RateLimit> danger_limits_;  // likewise; a danger waits only if a danger was refused
  std::map<std::string, std::string> refusals_;     // of each destination's last mail
};

}  // namespace edgelog::ops::watch
