#pragma once
// A topic of our own with one partition, which the gateway follows and writes. It asks for the end once a second and
// fetches only what is there, since a fetch that waits would hold up the agents' looks on the same connection.
// Owner's thread only.
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/metrics.h"
#include "common/client/client.h"
#include "common/record/builder.h"

namespace edgelog::gateway {

class OwnTopic {
 public:
  enum class Start : std::uint8_t { beginning, end };
  struct Record {
    Offset offset;
    std::string_view key;
    std::optional<std::string_view> value;
    LeaderEpoch epoch{-1};
  };
  struct Events {
    std::function<void(const Record&)> record;
    std::function<void()> caught_up;
    std::function<void()> replaced;  // what was read counts no more; reading begins again
    std::function<void()> changed;   // the deadline may be another
  };
  OwnTopic(std::string_view name, Start start, client::Client& client, Timer& timer, Events events);

  void tick(WallMillis wall);
  Instant deadline() const;
  bool exists() const;
  // Polls at once, or right after the poll that is under way. is_refreshing() holds until that has ended, also in
  // failure.
  void refresh();
  bool is_refreshing() const { return exists() && polls_awaited_ > 0; }
  bool is_replicated() const;
  // As of the last time that it asked for the end.
  LeaderEpoch leader_epoch() const { return leader_epoch_; }

  // Tries once. A record is dropped when the write fails, or when too many wait.
  void write(std::string key, std::string value);
  // The same for two records, of which the log gets both or neither.
  void write_both(std::pair<std::string, std::string> first, std::pair<std::string, std::string> second);
  // One fetch. `take` returns false when it wants no more. `done` gets the offset behind the last record that `take`
  // accepted or that the log no longer has; after an error that is `from`.
  void read(Offset from, std::function<bool(const Record&)> take, std::function<void(Offset)> done);

  bool denied() const { return read_denied_ || write_denied_; }
  const Counter& written() const { return written_; }
  const Counter& dropped() const { return dropped_; }

 private:
  void ask_offset(std::int64_t which, std::function<void(Offset)> then);
  void poll();
  void follow(Offset end);
  void rest();
  void restart();
  void flush(WallMillis wall);
  Offset scan(Bytes batches, Offset from, const std::function<bool(const Record&)>& take);

  const client::TopicPartitionName name_;
  const Start start_;
  client::Client& client_;
  Timer& timer_;
  const Events events_;
  Offset next_{-1};    // to read; -1: not known yet
  Instant poll_at_{};  // `never` during a poll
  int polls_awaited_ = 0;
  LeaderEpoch leader_epoch_{-1};
  struct Waiting {
    std::string key, value;
    bool joins_previous = false;
  };
  std::deque<Waiting> waiting_;
  std::size_t waiting_bytes_ = 0;
  Instant flush_at_{};  // `never` during a write
  bool read_denied_ = false, write_denied_ = false;
  Counter written_, dropped_;
  record::Scratch scratch_;
  record::Compressor compressor_;
};

}  // namespace edgelog::gateway
