#pragma once
// Both journals of a watcher with a topic of events, a compacted edgelog.alerts and destinations, all in memory.
#include <fmt/core.h>

#include "common/record/builder.h"
#include "watch/alerts/alarms.h"
#include "watch/alerts/digest_parts.h"
#include "watch/alerts/formats.h"

namespace edgelog::ops::watch {

class Watchtower {
 public:
  static constexpr std::int64_t wait_ms = 300'000, first_ms = 1'800'000'000'000;
  struct Listener {
    Audience audience;
    bool reachable = true;
    std::vector<Message> messages = {};
  };

  Watchtower() { restart(); }

  // An event of an agent, or with `query` the result of a query with that alarm.
  void publish(const std::string& key, const std::string& value, std::int64_t age_ms = 0, const std::string& query = "",
               bool personal = false) {
    std::vector<record::HeaderView> headers;
    if (!query.empty()) headers.push_back({"edgelog.alarm", as_bytes(query)});
    if (personal) headers.push_back({"edgelog.personal", as_bytes("1")});
    const std::string device_time = std::to_string(device_ms.value_or(0));
    if (device_ms) {
      headers.push_back({"edgelog.time", as_bytes(device_time)});
      headers.push_back({"edgelog.clock", as_bytes("ok")});
    }
    for (const auto& [name, text] : more_headers) headers.push_back({name, as_bytes(text)});
    record::BatchBuilder builder;
    builder.append(now_ms - age_ms, as_bytes(key), as_bytes(value), headers);
    events_.push_back({builder.finish({}, compressor_), now_ms - age_ms, query.empty(),
                       query.empty() ? producer : ProducerId{-1}, place});
  }
  void mute(const std::string& site, std::int64_t time_ms, bool with_alarms) {
    mute({site, "work", "me", now_ms + time_ms, with_alarms});
  }
  void mute(const Mute& wanted) {
    const std::string key = mute_key(wanted), value = encode(wanted);
    mutes.add(json_, {.time_ms = now_ms, .record = {.key = as_bytes(key), .value = as_bytes(value)}});
  }
  // A record of edgelog.devices, as a command writes it.
  void write_device_record(const std::string& key, const std::optional<std::string>& value) {
    store_device_record(key, value);
    alarms->sensing().follow(
        {.record = {.key = as_bytes(key), .value = value ? std::optional(as_bytes(*value)) : std::nullopt}});
  }
  void set(const DeviceRule& rule) {
    ASSERT(check(rule));
    write_device_record(rule_key(rule), encode(rule));
  }

  // One turn of the watcher. With `marks` false, it dies before it has noted what the destinations took.
  void turn(std::int64_t step_ms = 1000, bool marks = true) {
    now_ms += step_ms;
    const Now now{now_ms, now_ms};
    alarms->apply_changed_rules(now);
    for (; next_ < std::ssize(events_); ++next_) read(next_, now);
    alarms->pass_time(sites, now);
    alarms->update(sites, [](const std::string&) { return true; }, now);
    update_faults(now);
    if (marks) alarms->sensing().write_changes([this](auto&... record) { store_device_record(record...); });
    // A crash may come between the alarms' records and the place that follows them.
    if (marks && std::exchange(changed_, false)) saved_next_ = next_;
    for (Listener& listener : listeners) {
      for (const Part part : {Part::dangers, Part::others}) tell(listener, *alarm_journal, part, marks);
      tell(listener, *fault_journal_, Part::all, marks);
    }
    if (!marks) return restart();
    for (Journal* journal : {&*alarm_journal, &*fault_journal_}) journal->tidy(audiences(), now_ms);
  }
  void pass(std::int64_t time_ms) {
    for (const std::int64_t end = now_ms + time_ms; now_ms < end;) turn(5000);
  }

  // Sends the digests that are due, with these silent devices and low batteries.
  void send_digests(const Digest& of_devices = {}, const std::vector<Finding>& mishaps = {}) {
    const DigestSources sources{
        alarm_journal->repeats(), alarms->sensing().table(), *fault_journal_, mishaps, {sites, mutes}};
    for (Listener& listener : listeners) {
      Digest digest = of_devices;
      if (!is_digest_due(*fault_journal_, listener.audience, digest, wait_ms, {now_ms, now_ms})) continue;
      complete_digest(digest, listener.audience, sources, now_ms);
      if (digest.empty()) continue;
      listener.messages.push_back(digest_message(digest, {"test", "", now_ms}, listener.audience));
      note_digest_sent(*fault_journal_, listener.audience, digest, now_ms);
    }
  }

  void restart() {
    const Journal::Write write = [this](const std::string& key, const std::optional<std::string>& value) {
      changed_ = changed_ || key.starts_with(alarm_prefix);
      records.erase(key);
      if (value) records[key] = *value;
    };
    for (Journal* journal : {&fault_journal_.emplace(Journal::Sort::faults, write),
                             &alarm_journal.emplace(Journal::Sort::alarms, write)}) {
      for (const auto& [key, value] : records)
        journal->load({.record = {.key = as_bytes(key), .value = as_bytes(value)}});
      for (const Audience& audience : audiences()) journal->introduce(audience);
    }
    ledger_.emplace(*fault_journal_, wait_ms);
    alarms.emplace(*alarm_journal, mutes, wait_ms);
    for (const auto& [key, value] : device_records)
      alarms->sensing().load({.record = {.key = as_bytes(key), .value = as_bytes(value)}});
    next_ = saved_next_;
  }
  // As when the event at this offset is the latest of a device that has just got a limit.
  void try_new_limits(std::int64_t offset) { read(offset, {now_ms, now_ms}, &Alarms::try_new_limits); }
  // What was published so far was in the log before the first start.
  void call_events_old() { old_end_ = std::ssize(events_); }

  std::vector<std::string> titles(std::size_t listener = 0) const {
    std::vector<std::string> all;
    for (const Message& message : listeners.at(listener).messages) all.push_back(message.title);
    return all;
  }
  const Message& last() const { return listeners.at(0).messages.back(); }

  std::int64_t now_ms = first_ms;
  ProducerId producer{-1};                // of the next events
  std::optional<std::int64_t> device_ms;  // their own time
  std::int64_t place = 1;                 // their partition
  std::map<std::string, std::string> more_headers;
  std::vector<Listener> listeners{{{"ops"}}};
  Presences sites{{"ams", {.labels = std::make_shared<fleet::Labels>(fleet::Labels{{"region", "north"}})}},
                  {"rtm", {}}};
  std::vector<Finding> findings;
  Mutes mutes;
  std::map<std::string, std::string> records, device_records;
  std::optional<Journal> alarm_journal;
  std::optional<Alarms> alarms;

 private:
  struct Stored {
    Buffer batch;
    std::int64_t time_ms;
    bool from_agent;
    ProducerId producer;
    std::int64_t place;
  };

  void store_device_record(const std::string& key, const std::optional<std::string>& value) {
    device_records.erase(key);
    if (value) device_records[key] = *value;
  }
  void update_faults(Now now) {
    Observation seen{findings};
    const auto warnings = alarms->sensing().warnings(sites);
    for (const Sensing::Warning& warning : warnings) seen.findings.push_back(warning.finding);
    ledger_->update(seen, {sites, mutes}, now);
    for (const Sensing::Warning& warning : warnings) ledger_->name_device(warning.finding, warning.key);
  }
  std::vector<Audience> audiences() const {
    std::vector<Audience> all;
    for (const Listener& listener : listeners) all.push_back(listener.audience);
    return all;
  }
  void read(std::int64_t offset, Now now, decltype(&Alarms::add) take = &Alarms::add) {
    const Stored& stored = events_[static_cast<std::size_t>(offset)];
    record::Scratch scratch;
    auto opened = record::open_records(stored.batch, *record::parse_header(stored.batch), scratch, 1 << 20);
    EventView event{
        .offset = offset, .time_ms = stored.time_ms, .from_agent = stored.from_agent, .producer = stored.producer};
    ASSERT(opened->next(event.record));
    (*alarms.*take)(event, {"events", stored.place, offset < old_end_}, sites, now);
  }
  void tell(Listener& listener, Journal& journal, Part part, bool marks) {
    News news = journal.news_for(listener.audience, part);
    if (!listener.reachable && !news.empty()) return;
    const Sender sender{"test", "https://console.example.org", now_ms};
    if (!news.empty())
      listener.messages.push_back(&journal == &*alarm_journal
                                      ? alarm_message(std::move(news), sender, listener.audience)
                                      : fault_message(std::move(news), sender, listener.audience));
    if (marks) journal.mark_sent(listener.audience, journal.last_id(), part);
  }

  std::vector<Stored> events_;
  std::int64_t next_ = 0, saved_next_ = 0, old_end_ = 0;
  bool changed_ = false;
  std::optional<Journal> fault_journal_;
  std::optional<Ledger> ledger_;
  record::Compressor compressor_;
  json::Reader json_;
};

}  // namespace edgelog::ops::watch
