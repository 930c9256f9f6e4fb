#pragma once
// Corrects old windows from the log and the lake, with a second reader and in small steps, so that live windows go on.
// One thread.
//
//   idle -> read the earlier results -> read the lake -> read the log -> compute window by window -> idle
#include <memory>
#include <optional>

#include "streams/engine/correction.h"
#include "streams/kafka/past_changes.h"
#include "streams/kafka/retention.h"
#include "streams/kafka/table_versions.h"

namespace edgelog::streams {

class Corrector {
 public:
  Corrector(const Assignment& task, Engine& engine, Evaluator& evaluator, Retention& retention, Lake& lake,
            PastChanges& changes)
      : task_(task),
        query_(task.query),
        engine_(engine),
        evaluator_(evaluator),
        retention_(retention),
        lake_(lake),
        changes_(changes) {}

  // `versions` tells which windows cannot be corrected since their tables are not known, and learns of those that wait.
  void use_versions(TableVersions& versions) { versions_ = &versions; }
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
  // Not empty while windows wait for a lake that cannot be read.
  const std::string& problem() const { return problem_; }

 private:
  static constexpr std::string_view lost_to_retention = "retention deleted part of them before their correction";

  enum class Phase : unsigned char { results, lake, log, windows };
  struct Input {
    std::size_t index = 0;
    std::int64_t origin = 0, edited = 0, late_from = 0;
    std::int64_t cut = 0;  // The lake gives the records before this offset.
  };

  // corrector_plan.cc
  Millis choose_first();
  // Sets `tables_` and `is_whole_`, and returns the window before which they hold.
  Result<Millis> choose_sources(Millis first);
  Status choose_offsets(bool by_site, Millis ahead);
  Status give_up_deleted(bool by_site);
  void give_up_unknown(Millis results_from);
  void report_expired_results(Millis results_from);

  // Writes a dead letter about windows that keep their earlier results.
  void report_lost(const Ranges& lost, std::string_view why);
  Status start_results(Range windows);
  Status start_input();
  Status start_log();
  Status take(const Record& record);
  Status take_result(const Record& record);
  Status take_row(const Event& event);
  Status take_event(const Input& input, const Event& event, const std::optional<Delivery>& delivery);
  Status step_lake();
  void finish_reading();
  void put_back();
  void wait_for_lake(const Error& error);
  Status retry_with_half(const Error& error);
  void end();

  const Assignment& task_;
  const Query& query_;
  Engine& engine_;
  Evaluator& evaluator_;
  Retention& retention_;
  Lake& lake_;
  PastChanges& changes_;
  TableVersions* versions_ = nullptr;
  std::unique_ptr<LakePass> tables_;  // null if the log alone is read
  std::unique_ptr<KafkaReader> reader_;
  std::optional<Correction> correction_;
  std::optional<Scan> scan_;
  Phase phase_ = Phase::results;
  std::map<Place, Input> inputs_;
  std::vector<std::vector<const Input*>> by_source_;  // and by partition; null for those of other tasks
  Positions from_, until_;                            // in the log
  bool is_whole_ = false;                             // The windows of this pass lack no record that retention deleted.
  bool is_continued_ = false;                         // The last pass has left later windows for the next one.
  bool was_redo_ = false;                             // It began within Engine::redo().
  Range unwritten_;                                   // closed windows that are known to have no results
  Range unseen_;  // windows after this pass for which its scan has met no result so far
  std::string problem_;
  std::vector<std::int64_t> late_from_;  // of each input, when the correction began
  bool reads_all_ = false;               // The scan began at the start of the log, to judge each site alone.
  Millis now_ = 0;                       // when the reading of the input began
  Millis span_max_ = end_of_time;        // of one pass
  Instant clean_at_ = never, late_at_{}, begun_{}, not_before_{};
};

}  // namespace edgelog::streams
