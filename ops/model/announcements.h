#pragma once
// The records of edgelog.workers (docs/internals/formats.md, "Workers"): what each worker announces about its jobs, and
// which topics a user's service writes. Anybody who may write the topic can forge one, so all parts have limits.
#include <optional>

#include "common/base/result.h"
#include "ops/model/event.h"
#include "ops/model/jobs.h"

namespace edgelog::ops {

inline constexpr const char* workers_topic = "edgelog.workers";

inline constexpr std::int64_t announce_every_ms = 15'000;
// After this time without an announcement, a worker that is not watched is no longer shown, and any can be forgotten.
inline constexpr std::int64_t announcement_fresh_ms = 3 * announce_every_ms;
inline constexpr std::int64_t worker_silent_after_ms = 120'000;
inline constexpr std::size_t service_outputs_max = 100;

// For the value of --announce. An empty one is right too.
Status check_worker_name(std::string_view name);

// The record's value for a worker whose /status is `status`. It takes host, port, process, `watched` and `stopped`
// from `self`, and leaves out what may be secret: SQL, errors that quote events, and the users and parameters of URLs.
std::string encode_announcement(const Worker& self, std::string_view status);
// Changes whenever a job of that /status begins, ends or changes its state.
std::string states_of_jobs(std::string_view status);
std::string url_without_secrets(std::string_view url);

std::string service_key(const std::string& group);
std::string encode_outputs(const std::vector<std::string>& topics);

// Follows the topic. Times are those at which the broker appended the records.
class Announcements {
 public:
  void add(const EventView& record);
  void clear();
  // Call it after each read to the topic's end.
  void note_read(std::int64_t now_ms);
  // Nobody could announce anything while the log was down, so silence then counts from the next read.
  void note_outage() { had_outage_ = true; }

  // By name, as of the last read. A worker that is not watched is left out unless it is fresh.
  std::vector<Worker> workers() const;
  // Also one that workers() leaves out. Of twins, the one that was heard longest ago.
  const Worker* find(const std::string& name) const;
  const ServiceOutputs& outputs() const { return outputs_; }

 private:
  struct Heard {
    Worker worker;
    std::int64_t silent_from_ms = 0;
    bool was_twin = false;  // It has run at the same time as another process of its name.
  };
  using Processes = std::vector<Heard>;  // of one name, the last heard last

  static Heard& move_to_end(Processes& processes, const Worker& worker);
  void add_shown(const Processes& processes, std::vector<Worker>& workers) const;
  void add_worker(const std::string& name, const Object& told, std::int64_t at_ms);
  bool make_room();

  json::Reader reader_;
  std::map<std::string, Processes> heard_;
  ServiceOutputs outputs_;
  std::int64_t read_ms_ = 0;
  bool had_outage_ = false;
};

}  // namespace edgelog::ops
