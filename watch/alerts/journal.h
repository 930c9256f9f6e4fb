#pragma once
// The notices of one sort, faults or alarms, and what each destination has yet to be told (docs/internals/formats.md,
// "Watch").
//
// Each change of a notice gets a rising id. A destination remembers the last id that it was sent, and its next message
// is made of all later changes. So there is no queue: one that was down for a day gets one message.
#include <functional>
#include <set>

#include "ops/model/notice.h"
#include "watch/alerts/repeats.h"

namespace edgelog::ops::watch {

struct Now {
  std::int64_t steady_ms;  // by a clock that never jumps
  std::int64_t wall_ms;
};

// What one destination wants to hear.
struct Audience {
  std::string id;  // stays the same across restarts and servers
  // A site must have one of the values of each name; `site` stands for its own name. Empty: all sites, and the
  // pipeline.
  std::map<std::string, std::vector<std::string>> labels = {};
  Level level = Level::warning;  // and above
  bool personal = false;         // its messages may say who was involved
  bool is_last_resort = false;   // Every destination has labels, so it also gets those of strangers.
  bool reminders = false;        // It also hears of open alarms again, and of who has taken them.
  AlertClass lowest_class = AlertClass::record;
  bool people = false;  // It is mail or chat, which gets counts of repeats, and advice only in the digest.

  bool hears_all() const { return level == Level::warning && lowest_class == AlertClass::record; }
  bool covers(const std::string& site, const fleet::Labels& its_labels) const;
  bool wants(const Notice& notice) const;
  // The cause of the fault about its long pause, which tells the other destinations whether they share its sites.
  std::string pause_cause() const;
};

// Dangers travel in messages of their own, so a destination has a cursor for each part of the alarms.
enum class Part : std::uint8_t { all, dangers, others };
Part part_of(const Notice& notice);

struct News {
  std::int64_t id = 0;  // of the newest change in it
  std::vector<Notice> opened = {}, resolved = {};
  std::vector<Notice> missed = {};                // began and ended since the last message
  std::vector<Notice> reminded = {}, taken = {};  // open alarms of which it has heard before
  std::vector<Series> repeated = {};              // with `newest.open` as it is now
  std::set<std::string> first_dangers = {};       // the sites whose danger leads the message; see Allowance

  bool empty() const {
    return opened.empty() && resolved.empty() && missed.empty() && reminded.empty() && taken.empty() &&
           repeated.empty();
  }
};

class Journal {
 public:
  enum class Sort : std::uint8_t { faults, alarms };
  // Takes a record for edgelog.alerts. Without a value it is a tombstone.
  using Write = std::function<void(const std::string& key, const std::optional<std::string>& value)>;
  using ByKey = std::map<std::string, Notice, std::less<>>;
  static constexpr std::size_t notices_max = 200'000, history_max = 20'000;
  static constexpr std::int64_t history_ms = 90 * 86'400'000LL;

  Journal(Sort sort, Write write) : sort_(sort), write_(std::move(write)) {}
  // Takes any record of edgelog.alerts.
  void load(const EventView& record);

  // The open notices, and those whose end a destination has yet to hear. Call store() after changing one.
  ByKey& notices() { return notices_; }
  Repeats& repeats() { return repeats_; }
  Notice* find(std::string_view key);
  void store(const std::string& key);
  void erase(const std::string& key);
  // Copies an ended notice to the history.
  void archive(const Notice& notice);
  // Puts one of the alarms that have ended last among the notices again. Returns null if it is not among those.
  Notice* recall(std::string_view id);
  // Whether the history has smoke, gas or carbon monoxide of the same detector that was sent.
  bool has_notified_of(const Notice& alarm) const {
    return told_in_air_.contains({alarm.alarm.source_hash(), alarm.subject});
  }
  std::int64_t next_id(std::int64_t wall_ms) { return last_id_ = std::max(last_id_ + 1, wall_ms); }
  std::int64_t last_id() const { return last_id_; }

  // A destination that is new hears of what is open, but of nothing that has ended before this call.
  void introduce(const Audience& audience);
  // The changes up to `on_their_way` count as sent.
  News news_for(const Audience& audience, Part part = Part::all, std::int64_t on_their_way = 0) const;
  // All that is open, whether it has heard of it or not.
  std::vector<Notice> open_for(const Audience& audience, Part part = Part::all) const;
  // The last id that it was sent, or 0.
  std::int64_t sent(const Audience& audience) const;
  void mark_sent(const Audience& audience, std::int64_t id, Part part = Part::all);

  // Other numbers that are kept for a destination, such as the time of its last digest; 0 if there is none.
  std::int64_t memo(const std::string& name) const;
  void set_memo(const std::string& name, std::int64_t number);

  // Drops the ended notices that all these destinations have heard of or that are a week old, and the oldest history.
  void tidy(const std::vector<Audience>& audiences, std::int64_t wall_ms);

 private:
  struct Cursor {
    std::int64_t sent = 0, introduced = 0;           // ids
    std::int64_t dangers_sent = 0, others_sent = 0;  // One part may be ahead of `sent`.

    std::int64_t sent_of(Part part) const;
  };
  const Notice* open_alarm_of(const Series* series) const;
  void add_counted_kind(News& news, const Notice& alarm, const Audience& audience, Cursor told) const;
  void add_counts(News& news, const Audience& audience, Cursor told) const;
  std::string_view prefix() const { return sort_ == Sort::faults ? fault_prefix : alarm_prefix; }
  std::string cursor_name(const Audience& audience) const;
  Cursor cursor(const std::string& name) const;
  void set_cursor(const std::string& name, Cursor cursor);
  void keep_ended(const std::string& key, Notice notice);

  const Sort sort_;
  const Write write_;
  Repeats repeats_{write_};
  ByKey notices_;
  std::map<std::string, Cursor, std::less<>> cursors_;
  std::set<std::string, std::less<>> history_;                               // its keys, which sort by time
  ByKey last_ended_;                                                         // the newest alarms of the history
  std::map<std::pair<std::int64_t, std::string>, std::string> told_in_air_;  // with their newest keys in the history
  std::int64_t last_id_ = 0;
  json::Reader reader_;
};

}  // namespace edgelog::ops::watch
