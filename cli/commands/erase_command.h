#pragma once
// One run of `edgelog erase`, `edgelog import --undo` or `edgelog import --replace`. They differ in their requests. All
// then hide the events from edgelog's readers, wait for lakes, queries and sinks, and end with a checked list.
// erase_requests.cc has the flags and the requests, erase.cc the preview, and erase_finish.cc what follows the
// requests.
#include "cli/backup/destination.h"
#include "cli/commands/call.h"
#include "cli/erase/conditions.h"
#include "cli/erase/logs.h"
#include "cli/erase/queries.h"
#include "cli/erase/remains.h"
#include "cli/erase/result_columns.h"
#include "cli/import/records.h"
#include "cli/lake/files.h"
#include "cli/lake/lakes.h"

namespace edgelog::ops::cli {

class EraseCommand {
 public:
  explicit EraseCommand(Call& call) : call_(call) {}
  Status erase();
  struct Undo {
    std::string sentence;  // It begins the closing list.
    std::int64_t events = 0;
    Duration timeout;
  };
  // The call is connected, and the imports are marked as undone.
  Status undo_imports(const std::vector<importing::ImportRecord>& records, const Undo& undo);
  struct Replacement {
    std::string topic;
    std::vector<std::string> keys = {};  // one for each period
    lake::ReplacedPast past;
    WallMillis made;
    std::string sentence;  // It begins the closing list.
    Duration timeout;
  };
  // The call is connected, and the import is stored.
  Status replace_past(const Replacement& replacement);

 private:
  using Where = erasing::Where;
  enum class Act : std::uint8_t { erasure, undo, replacement };

  Status read_flags();
  Status read_conditions();
  Status read_period();
  std::string period_phrase() const;
  std::string question() const;
  std::vector<std::string> lakes_to_await(const Lakes& lakes, const std::string& table) const;
  std::string field_in(const Lakes& lakes, std::string table, const std::string& field) const;
  static std::string salt_for(const Lakes& lakes, const std::string& table);
  lake::Request request_for(const Lakes& lakes, const std::string& table) const;
  void make_requests(const Lakes& lakes);
  Status send_requests(Lakes& lakes);
  Status store_requests(Lakes& lakes);
  bool is_carried(const Lakes& lakes, const std::string& table) const;
  std::vector<std::string> notes_on_copies(const Lakes& lakes) const;
  std::vector<std::string> notes_on_results(const Lakes& lakes) const;
  std::vector<std::string> notes_on_unmet_values() const;
  Result<std::shared_ptr<bucket::Bucket>> open_files(Lakes& lakes, const std::string& name) const;
  const lake::Request& request_of(const Lakes::Awaited& table) const;
  Result<Matches> show_matches(Lakes& lakes, const Lakes::Awaited& table, std::vector<std::string>& lines);
  std::vector<std::string> preview_lakes(Lakes& lakes);
  Status list_rows(Lakes& lakes) const;
  Status print_lines(const std::vector<std::string>& lines,
                     std::initializer_list<std::pair<const char*, std::int64_t>> figures) const;

  void choose_all_topics(const Lakes& lakes);
  Status check_topics(const Lakes& lakes) const;
  Status check_fields(const Lakes& lakes, const std::string& topic, const erasing::Found& in_log) const;
  Status follow_into_results(const Lakes& lakes);
  Result<std::vector<std::string>> preview_everywhere(Lakes& lakes, const std::vector<std::string>& named);
  Status show_preview(const std::vector<std::string>& lines) const;
  Status add_undo_requests(Lakes& lakes, const importing::ImportRecord& record);
  Status follow_into_copied_rows(const Lakes& lakes);
  lake::Request replacement_request(const Lakes& lakes, const Replacement& replacement, const std::string& topic) const;

  Status finish(Lakes& lakes);
  Result<backup::Destination> store_beside_backups();
  Status hide_events();
  Status forget_devices();
  Status await_queries(Lakes& lakes);
  void add_outcome(const Lakes& lakes, const erasing::QueryOutcome& outcome);
  void await_sinks();
  void check_lake(Lakes& lakes, const Lakes::Awaited& table);
  std::string loose_step(const std::string& topic) const;
  void check_logs();
  void check_other_tables(const Lakes& lakes);
  void check_unreached(const Lakes& lakes);
  void check_everything(Lakes& lakes, const Result<backup::Destination>& nightly);
  Status print_list(std::int64_t events) const;

  Call& call_;
  Act act_ = Act::erasure;
  bool takes_all_topics_ = false;
  std::vector<Where> conditions_;
  std::vector<std::string> tables_;  // Those that were named, and then their results and copies.
  CopiesOfTopics copies_;
  erasing::CarryingColumns carrying_;  // Of the results that were not named.
  std::optional<WallMillis> from_, to_;
  Duration timeout_{};
  std::vector<lake::Request> requests_;
  std::vector<Lakes::Awaited> awaited_;
  Matches previewed_;  // Its hashes are those that the log has met too.
  erasing::LetterIds letters_;
  std::map<std::string, std::optional<std::set<std::string>>> lake_fields_;  // By table; nothing if it was not read.

  decltype(erasing::LogSearch::starts) starts_;
  std::vector<erasing::Withdrawal> withdrawals_;
  erasing::Hidden hidden_;
  std::int64_t previewed_events_ = 0, undone_events_ = 0, erased_rows_ = 0, loose_rows_ = 0, in_log_until_ms_ = 0;
  std::vector<std::string> done_, checked_, failures_;  // The second are about stores that had nothing to change.
  erasing::Remainders remainders_;
};

}  // namespace edgelog::ops::cli
