#pragma once
// Keeps one topic's table in step with the log: where it reads on, when it commits, and which requests it obeys. A
// fault closes only this table, which is opened again after a pause. A table whose topic is gone or not listed still
// obeys requests and its retention. One thread.
#include <memory>
#include <string>

#include "common/worker/backoff.h"
#include "connect/port/report.h"
#include "lake/settings/settings.h"
#include "lake/tables/topic_table.h"
#include "lake/writer/disk_guard.h"
#include "lake/writer/inbox.h"
#include "lake/writer/senders.h"
#include "lake/writer/succession.h"

namespace edgelog::lake {

// What the tables of a lake share.
struct Surroundings {
  const Settings& settings;
  bucket::Bucket& bucket;
  bucket::Limits limits;
  SideReader& log;
  Inbox& inbox;
  connect::Report& report;
  GoingOn going_on;
  std::function<Status()> hear_requests;  // Brings the inbox up to date, and tells all tables of its news.
  DiskGuard disk_guard{settings, bucket.url()};
  std::unique_ptr<Senders> senders = {};  // Only with union_read.
};

using Offsets = std::vector<std::pair<rdkafka::Place, std::int64_t>>;

class TopicCopy {
 public:
  TopicCopy(std::string topic, Surroundings& around) : topic_(std::move(topic)), around_(around) {}

  // Forgets what is not committed, opens the table unless it is pausing, and compares its positions with the log.
  void begin();
  // The store has this table, so it is opened also without its topic.
  void note_stored();
  bool has_table() const { return is_stored_; }
  // Releases the table, for another worker.
  void close();
  // Whether begin() has to be called again, and the reader be given the new offsets().
  bool wants_begin(Instant now) const { return now >= retry_; }
  // The committed offsets of the partitions that are being copied.
  Offsets offsets() const;

  void take(const rdkafka::KafkaReader& reader, std::span<const rdkafka::Record> records);
  // Call it after the records of a poll. It passes fences and transaction markers.
  void move_to(const rdkafka::Positions& positions);

  std::size_t waiting_rows() const { return table_ ? table_->waiting_rows().count : 0; }
  std::size_t waiting_bytes() const { return table_ ? table_->waiting_bytes() : 0; }
  // For want of memory. The rest of the backlog is committed as soon as it is read.
  void commit_early();
  // Commits, erases and merges as far as that is due. `lag` counts the records that wait in the log.
  void work(std::int64_t lag);
  // Asks for a new begin() if the topic's name has passed to another one. Call it often.
  void look_at_topic();
  // The inbox has news.
  void look_at_requests() { requests_unseen_ = true; }

  const std::string& problem() const { return problem_; }  // Why nothing is copied.
  std::string needs_person() const;                        // Why a part is not copied, or a file is of no use.
  // Not empty while the table has rows that came too late for a request to erase them.
  std::string missed_rows() const;
  // Not empty for a week after the table has found that retention took unread records.
  std::string recent_hole() const;
  bool has_appended_corrections() const { return table_ && table_->has_appended_corrections(); }

 private:
  static constexpr Duration look_again = seconds(10);
  using EndOffsets = std::map<std::int32_t, std::int64_t>;  // By partition.
  struct SeenEnds {
    WallMillis at{};
    EndOffsets ends = {};
  };

  Status open();
  Status open_without_topic();
  Status follow_log();
  Status follow_succession();
  Status follow_move(const TopicIdentity& present, Succession& succession);
  bool has_begun_to_store(const Uuid& topic_id) const;
  Status follow_returned_records(const Uuid& topic_id);
  Status find_returned_records(std::int32_t partition, const LogFacts& log, std::span<const LostRows> losses);
  void skip_returned_records(std::int32_t partition, const LogFacts& returned);
  Result<bool> owes_all_offsets(const std::map<std::int32_t, LogFacts>& facts);
  Status compare_positions();
  void discard_if_stopped();
  void move_position(std::int32_t partition, const LogFacts& log, const Resumption& next);
  void decide_on_replaced(const std::vector<std::int32_t>& replaced, const std::map<std::int32_t, LogFacts>& facts);
  Result<std::vector<Senders::Run>> senders_of(std::int32_t partition, std::span<const rdkafka::Record> records);
  Status note_era(const std::map<std::int32_t, LogFacts>& facts, const std::vector<std::int32_t>& replaced);
  std::int64_t newest_file_ms() const;
  Status check_topic_is_same();
  Status note_requests();
  bool may_reach_waiting_rows(const Request& request, std::int64_t first_arrival_ms) const;
  Result<Reach> reach_of(const Request& request);
  Status obey_requests();
  Status answer_requests();
  bool has_read(const EndOffsets& ends) const;
  Status check_log_is_same();
  void note_caught_up(const std::map<std::int32_t, LogFacts>& facts, WallMillis asked_at);
  Status commit();
  Status do_work(std::int64_t lag);
  void settle(const Status& status);

  std::string topic_;
  Surroundings& around_;
  std::unique_ptr<TopicTable> table_;
  EndOffsets end_offsets_at_start_;                  // Of the partitions that are being copied, at begin().
  SeenEnds seen_ends_;                               // Once the table has read them, it has caught up with their time.
  std::map<std::string, EndOffsets> open_requests_;  // And the ends that each waits for.
  std::map<std::string, Reach> proved_reaches_;      // By the request's id, since begin().
  std::vector<EventHeader> headers_;                 // Of the record that take() reads.
  bool is_stored_ = false, requests_unseen_ = true;
  bool has_unpurged_erasure_ = false;
  Instant answer_at_ = never;  // When to try again to delete the old versions that `kept_versions_` names.
  bool catching_up_ = false;   // It commits as soon as it has caught up.
  int untidy_commits_ = 0;
  Instant commit_at_{}, tidy_at_{}, topic_at_{};
  Instant retry_ = never, paused_until_{};
  worker::Backoff backoff_;
  std::string problem_, stopped_, kept_versions_;
};

}  // namespace edgelog::lake
