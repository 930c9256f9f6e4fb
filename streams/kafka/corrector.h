#pragma once
// Corrects old windows from the log, with a second reader and in small steps, so that live windows go on. One thread.
//
//   idle -> read the earlier results -> read the input -> compute window by window -> idle
#include <memory>
#include <optional>

#include "streams/engine/correction.h"
#include "streams/kafka/retention.h"

namespace edgelog::streams {

class Corrector {
 public:
  Corrector(const Assignment& task, Engine& engine, Evaluator& evaluator, Retention& retention)
      : task_(task), query_(task.query), engine_(engine), evaluator_(evaluator), retention_(retention) {}

  // `late_records`: some have arrived since the last call.
  bool due(bool late_records);
  // Directly after a commit, so that the result topic has all earlier results.
  Status begin();
  bool active() const { return correction_.has_value(); }
  Status step();
  // All windows that wait for a correction, here or in the engine.
  Ranges dirty() const;
  // Puts those into the engine's checkpoint of an input.
  void stamp(std::size_t input, Checkpoint& checkpoint) const;

 private:
  enum class Phase : unsigned char { results, input, windows };
  Status give_up_deleted(bool by_site);
  // Writes a dead letter about windows that keep their earlier results.
  void report_lost(const Ranges& lost, std::string_view why);
  Status start_input();
  Status take(const Record& record);
  Status retry_with_half(const Error& error);
  void end();

  const Assignment& task_;
  const Query& query_;
  Engine& engine_;
  Evaluator& evaluator_;
  Retention& retention_;
  std::unique_ptr<KafkaReader> reader_;
  std::optional<Correction> correction_;
  std::optional<Scan> scan_;
  Phase phase_ = Phase::results;
  struct Input {
    std::int64_t origin = 0, edited = 0, late_from = 0;
  };
  std::map<Place, Input> inputs_;
  std::vector<std::int64_t> late_from_;  // of each input, when the correction began
  bool reads_all_ = false;               // The scan began at the start of the log, to judge each site alone.
  Millis now_ = 0;                       // when the reading of the input began
  Millis span_max_ = end_of_time;        // of one pass
  Instant clean_at_ = never, late_at_{}, begun_{}, not_before_{};
};

}  // namespace edgelog::streams
