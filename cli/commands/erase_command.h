#pragma once
// One run of `edgelog erase` or `edgelog lake erase`. Both store requests, hide the events from edgelog's readers, and
// wait for the lakes. The first also takes the queries' results and the list of devices, and ends with a checked list.
// lake_erase.cc has the flags, the requests and the lakes; erase.cc has the log and that list.
#include "cli/commands/call.h"
#include "cli/erase/remains.h"
#include "cli/lake/files.h"
#include "cli/lake/lakes.h"
#include "ops/erase/finder.h"

namespace edgelog::ops::cli {

class EraseCommand {
 public:
  explicit EraseCommand(Call& call) : call_(call) {}
  Status erase_in_lakes();
  Status erase_everywhere();

 private:
  struct Where {
    std::string field;
    std::vector<std::string> values;  // An event needs one of them.
  };
  using FoundByTopic = std::map<std::string, erasing::Found>;

  Status read_flags();
  Status read_values();
  Status read_period();
  std::string period_phrase() const;
  std::string question(std::string_view noun) const;
  Result<std::vector<std::string>> lakes_to_await(const Lakes& lakes, const std::string& table) const;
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
  Status report(Lakes& lakes) const;
  std::vector<std::string> other_tables(const Lakes& lakes) const;

  Status check_topics(const Lakes& lakes) const;
  Status check_fields(const Lakes& lakes, const std::string& topic, const erasing::Found& in_log) const;
  Result<FoundByTopic> search_logs(bool are_sent) const;
  Result<std::vector<std::string>> preview_everywhere(Lakes& lakes, const std::vector<std::string>& named);
  Status hide_events();
  Status forget_devices();
  void check_lake(Lakes& lakes, const Lakes::Awaited& table);
  void check_logs();
  Status report_everywhere(Lakes& lakes);

  Call& call_;
  bool is_everywhere_ = false;
  std::vector<Where> conditions_;
  std::vector<std::string> tables_;  // Those that were named, and then their results and copies.
  CopiesOfTopics copies_;
  std::optional<WallMillis> from_, to_;
  Duration timeout_{};
  std::vector<lake::Request> requests_;
  std::vector<Lakes::Awaited> awaited_;
  Matches previewed_;
  std::map<std::string, std::optional<std::set<std::string>>> lake_fields_;  // By table; nothing if it was not read.

  FoundByTopic last_found_;
  std::int64_t previewed_events_ = 0, hidden_events_ = 0, erased_rows_ = 0;
  std::vector<std::string> done_, failures_;
  erasing::Remainders remainders_;
};

}  // namespace edgelog::ops::cli
