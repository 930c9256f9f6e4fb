#pragma once
// Driver and intake around the real core, with a log on disk and an uplink in memory.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <utility>

#include "common/record/batch.h"
#include "common/uplink/names.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/json_parser.h"
#include "edge-agent/adapters/log/log_apply.h"
#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

// The log on the test's own thread: what is handed in is done when the test says so.
class DirectLog : public EventLog {
 public:
  explicit DirectLog(const std::string& folder, const std::string& vfs = {}) {
    LogOptions options;
    options.vfs = vfs;
    options.path = folder + "/agent.db";
    options.agent = "edge-1";
    store = std::move(*LogStore::open(options));
    writer = std::move(*LogApply::create(*store));
  }
  void commit(CommitWork work, std::function<void(CommitDone)> done) override {
    jobs.push_back([this, work = std::make_shared<CommitWork>(std::move(work)), done = std::move(done)] {
      CommitDone result;
      if (full)
        result.status = Error{Code::full, "disk full"};
      else
        result.status = writer->apply(*work, result);
      EXPECT_TRUE(store->tend());
      for (const Run& run : work->runs) seen.push_back(run);
      result.work = std::move(*work);
      done(std::move(result));
    });
  }
  void read_batch(StreamId stream, EventIndex first, std::function<void(Result<Buffer>)> done) override {
    jobs.push_back([this, stream, first, done = std::move(done)] { done(store->read_batch(stream, first)); });
  }
  LogUsage usage() const override {
    return {.log_bytes = store->bytes(), .disk_free_bytes = 1 << 30, .has_written_text = writer->has_written_text()};
  }
  bool run_one() {
    if (jobs.empty()) return false;
    auto job = std::move(jobs.front());
    jobs.pop_front();
    job();
    return true;
  }

  std::unique_ptr<LogStore> store;
  std::unique_ptr<LogApply> writer;
  std::deque<std::function<void()>> jobs;
  std::vector<Run> seen;
  bool full = false;
};

struct Sent {
  std::string topic;
  Buffer payload;
  std::optional<std::int32_t> partition;
};

class MemoryUplink : public Uplink {
 public:
  bool connected() const override { return up; }
  Result<std::uint64_t> publish(const std::string& topic, Bytes payload, std::optional<std::int32_t> partition,
                                bool) override {
    if (!up) return Error{Code::closed, "down"};
    sent.push_back({topic, Buffer(payload.begin(), payload.end()), partition});
    return ++tickets;
  }
  void set_danger(std::optional<Instant> raised_at) override { danger = raised_at; }
  std::optional<Instant> danger;
  bool up = true;
  std::vector<Sent> sent;
  std::uint64_t tickets = 0;
};

class Inlet1 : public Inlet {
 public:
  void durable(std::uint64_t ticket) override { durable_through = ticket; }
  void confirm(std::string_view device, std::string_view incarnation, std::int64_t through) override {
    confirmed = std::string(device) + " " + confirmation(incarnation, through);
  }
  void resume() override { ++resumed; }
  std::uint64_t durable_through = 0;
  std::string confirmed;
  int resumed = 0;
};

struct Bench {
  explicit Bench(const std::string& mapping, Config config = {}) {
    std::string name = (std::filesystem::temp_directory_path() / "edgelog-driver-XXXXXX").string();
    EXPECT_NE(mkdtemp(name.data()), nullptr);
    folder = name;
    log = std::make_unique<DirectLog>(folder);
    config.agent = "edge-1";
    open(mapping, config);
  }
  ~Bench() { std::filesystem::remove_all(folder); }

  // A process on the log as it is. `mapping`: a name, or the rules themselves.
  void open(const std::string& mapping, const Config& config, bool dead_letters = true, std::uint64_t seed = 42) {
    intake.reset();
    auto rows = log->store->read_all();
    EXPECT_TRUE(rows);
    const InputRows input_rows = rows->of_inputs;
    if (keeps_memory) rows->acknowledgements = acknowledgements;
    driver = std::make_unique<Driver>(
        config, std::move(*rows), seed, false, "test",
        DriverPorts{*log, uplink, [this] { return moment; }, [this](Instant at) { wake_at = at; },
                    [this](const std::vector<Acknowledgement>& all) { acknowledgements = all; }});
    driver->restore_dangers(input_rows);
    driver->add_input("site", inlet);
    const bool is_text = mapping.find('\n') != std::string::npos;
    if (is_text) std::ofstream(folder + "/mapping.toml") << "mapping = 1\nname = 'test'\n" << mapping;
    auto loaded = find_mapping(is_text ? folder + "/mapping.toml" : mapping);
    EXPECT_TRUE(loaded) << loaded.error().what;
    intake =
        std::make_unique<Intake>(IntakeOptions{"site", "site-a", "edge-1", 64 << 10, dead_letters}, std::move(*loaded),
                                 *driver, [this](Bytes d, JsonObject& o) { return parser.parse(d, o); });
    intake->restore(input_rows);
    settle();
  }

  Outcome deliver(const std::string& topic, const std::string& payload, bool retained = false) {
    const Outcome outcome = intake->deliver(topic, as_bytes(payload), retained);
    driver->settle();
    return outcome;
  }
  // Lets time pass and the log work until nothing is left to do now.
  void settle(Duration pass = milliseconds(2000)) {
    const Instant until = moment.now + pass;
    for (int i = 0; i < 10'000; ++i) {
      if (log->run_one()) continue;
      if (wake_at > until) break;
      if (wake_at > moment.now) advance(wake_at - moment.now);
      driver->wake();
    }
    if (until > moment.now) advance(until - moment.now);
  }
  // "KEY VALUE" of the events and dead letters that were stored since the last call, stream by stream.
  std::vector<std::string> stored() {
    settle();
    std::vector<std::string> events;
    for (const Run& run : std::exchange(log->seen, {})) {
      RunReader reader(run.events, run.base_time);
      for (EventView event; reader.next(event);)
        events.push_back(std::string(event.key) + " " + std::string(event.value));
    }
    return events;
  }
  void advance(Duration by) { moment = {moment.now + by, moment.wall + by}; }
  void list_topics(std::vector<std::string> topics, std::int32_t message_bytes_max = 1 << 20, Offset end = Offset{0}) {
    uplink::TopicList list;
    list.gateway_time = moment.wall;
    list.producer_memory_ms = 86'400'000;
    for (auto& topic : topics)
      list.topics.push_back({topic, message_bytes_max, {{end, LeaderEpoch{1}}, {end, LeaderEpoch{1}}}});
    driver->listed(list);
  }
  // The gateway's part: every batch that was sent is durable, one after another in its partition.
  int answer_all() {
    uplink::Answers answers;
    answers.gateway_time = moment.wall;
    for (const Sent& sent : std::exchange(uplink.sent, {})) {
      driver->handed_over(++handed);
      const auto address = uplink::parse_up_topic(sent.topic);
      if (!address || address->look) continue;
      const auto header = record::parse_header(sent.payload);
      EXPECT_TRUE(header);
      answers.batches.push_back({{address->topic, header->producer_id, header->producer_epoch, header->base_sequence,
                                  header->last_sequence()},
                                 PartitionIndex{*sent.partition},
                                 0,
                                 Offset{next_offset},
                                 LeaderEpoch{1}});
      next_offset += header->count;
      records += header->count;
    }
    const int count = static_cast<int>(answers.batches.size());
    if (count > 0) {
      EXPECT_TRUE(driver->uplink_message(uplink::encode(answers)));
    }
    return count;
  }

  std::string folder;
  Moment moment{Instant{1'000'000'000}, WallMillis{1'700'000'000'000}};
  Instant wake_at = never;
  MemoryUplink uplink;
  Inlet1 inlet;
  JsonParser parser{64 << 10};
  std::unique_ptr<DirectLog> log;
  std::unique_ptr<Driver> driver;
  std::unique_ptr<Intake> intake;
  std::vector<Acknowledgement> acknowledgements;
  bool keeps_memory = false;  // The next open() follows a kill, not a power cut.
  std::uint64_t handed = 0;
  std::int64_t next_offset = 0, records = 0;
};

}  // namespace edgelog::agent
