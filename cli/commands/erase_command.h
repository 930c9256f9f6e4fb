#pragma once
// One run of `edgelog erase`, `edgelog import --undo` or `edgelog lake erase`. All store requests, hide the events from
// edgelog's readers, and wait for the lakes. The first two also reach queries and sinks, and end with a checked list.
// lake_erase.cc has the flags and the requests, erase.cc the preview, and erase_finish.cc what follows the requests.
#include "cli/backup/destination.h"
#include "cli/commands/call.h"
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
  Status erase_in_lakes();
  Status erase_everywhere();
  struct Undo {
    std::string sentence;  // It begins the closing list.
    std::int64_t events = 0;
    Duration timeout;
  };
  // The call is connected, and the imports are marked as undone.
  Status undo_imports(const std::vector<importing::ImportRecord>& records, const Undo& undo);

 private:
  struct Where {
    std::string field;
    std::vector<std::string> values;  // An event needs one of them.
  };

  Status read_flags();
  Status read_values();
  Status read_period();
  std::string period_phrase() const;
  std::string question(std::string_view noun) const;
  Result<std::vector<std::string>> lakes_to_await(const Lakes& lakes, const std::string& table) const;
  std::string field_in(const Lakes& lakes, std::string table, const std::string& field) const;
  lake::Request request_for(const Lakes& lakes, const std::string& table) const;
  Status make_requests(Lakes& lakes);
  Status send_requests(Lakes& lakes);
  bool is_carried(const Lakes& lakes, const std::string& table) const;
  std::vector<std::string> notes_on_other_topics(const Lakes& lakes) const;
  Result<std::shared_ptr<bucket::Bucket>> open_files(Lakes& lakes, const std::string& name) const;
  const lake::Request& request_of(const Lakes::Awaited& table) const;
  Result<Matches> show_matches(Lakes& lakes, const Lakes::Awaited& table, std::vector<std::string>& lines) const;
  std::vector<std::string> preview(Lakes& lakes);
  Status list_rows(Lakes& lakes) const;
  // With --json, the lines are joined by `separator` to one sentence.
  Status print_lines(const std::vector<std::string>& lines, std::string_view separator,
                     std::initializer_list<std::pair<const char*, std::int64_t>> figures) const;
  Status print_dry_run(Lakes& lakes);
  Status send_and_await(Lakes& lakes);
  Status report(Lakes& lakes) const;
  std::vector<std::string> other_tables(const Lakes& lakes) const;

  Status check_topics(const Lakes& lakes) const;
  Status check_fields(const Lakes& lakes, const std::string& topic, const erasing::Found& in_log) const;
  Status follow_into_results(const Lakes& lakes);
  Result<std::vector<std::string>> preview_everywhere(Lakes& lakes, const std::vector<std::string>& named);
  Status show_preview(const std::vector<std::string>& lines) const;
  Status add_undo_requests(Lakes& lakes, const importing::ImportRecord& record);

  Status finish(Lakes& lakes);
  Result<backup::Destination> store_beside_backups();
  Status hide_events();
  Status forget_devices();
  Status await_queries(Lakes& lakes);
  void add_outcome(const erasing::QueryOutcome& outcome);
  void await_sinks();
  void check_lake(Lakes& lakes, const Lakes::Awaited& table);
  std::string loose_step(const std::string& topic) const;
  std::int64_t check_logs();
  void check_unreached(const Lakes& lakes);
  void check_everything(Lakes& lakes, const Result<backup::Destination>& nightly);
  Status print_list(std::int64_t events) const;

  Call& call_;
  bool is_everywhere_ = false, is_undo_ = false;
  std::vector<Where> conditions_;
  std::vector<std::string> tables_;  // Those that were named, and then their results and copies.
  CopiesOfTopics copies_;
  erasing::CarryingColumns carrying_;  // Of the results that were not named.
  std::optional<WallMillis> from_, to_;
  Duration timeout_{};
  std::vector<lake::Request> requests_;
  std::vector<Lakes::Awaited> awaited_;
  Matches previewed_;
  std::map<std::string, std::optional<std::set<std::string>>> lake_fields_;  // By table; nothing if it was not read.

  decltype(erasing::LogSearch::starts) starts_;
  std::vector<erasing::Withdrawal> withdrawals_;
  erasing::Hidden hidden_;
  std::int64_t previewed_events_ = 0, undone_events_ = 0, erased_rows_ = 0;
  std::vector<std::string> done_, checked_, failures_;  // The second are about stores that had nothing to change.
  erasing::Remainders remainders_;
};

}  // namespace edgelog::ops::cli
