#pragma once
// One run of a command: its arguments, and what all commands share.
#include "ops/adapters/terminal.h"
#include "ops/kafka/survey.h"
#include "ops/model/describe.h"
#include "ops/model/format.h"
#include "ops/model/listing.h"

namespace edgelog::ops::cli {

// Errors in arguments have Code::invalid, which becomes exit code 2.
class Call {
 public:
  std::vector<std::string> words;  // after the command's name
  std::multimap<std::string, std::string> flags;
  int exit_code = 0;
  // For the audit trail, where the words do not tell: the sites that the command has changed, and what it changed.
  std::vector<std::string> concerned_sites;
  std::string concerned;

  bool has(const std::string& flag) const { return flags.contains(flag); }
  std::string text(const std::string& flag, const std::string& fallback = "") const;
  // Of a flag that may be repeated.
  std::vector<std::string> texts(const std::string& flag) const;
  // These leave `target` as it is if the flag is absent.
  Status number(const std::string& flag, std::int64_t& target, std::pair<std::int64_t, std::int64_t> range) const;
  // An age ("2h"), a date or time, "start" or "end": milliseconds since 1970, at_start or at_end.
  Status time(const std::string& flag, std::int64_t& target) const;

  // With a topic, the cluster knows only that one, and it exists.
  Status connect(const std::string& topic = "");
  bool bulk = false;  // A command that moves users' events sets this before it connects; see ClusterOptions.
  // As connect(), but with --timeout it waits that long for brokers that are starting.
  Status await_cluster();
  Cluster& cluster() { return *cluster_; }
  // Tells what could not be read, and sets the exit code for it.
  Result<Snapshot> survey(SurveyParts parts, const std::string& topic = "");
  void tell_incomplete(const std::string& reason);

  // Asks, unless --yes was given.
  Status confirmed(const std::string& consequence) const;
  // Prints the outcome of a change: the sentence, or with --json its subject and figures.
  Status done(const std::string& sentence,
              std::initializer_list<std::pair<const char*, std::int64_t>> figures = {}) const;

  // By --show, --text and --sort; as a table, --names or --json.
  template <class Row>
  Status print_list(const std::vector<Row>& rows, const std::string& sort, Cells head, auto cells,
                    const std::function<void(Document&, const Row&)>& more_json = {}) const;

 private:
  std::unique_ptr<Cluster> cluster_;
};

// Prints one object; `members` writes what is in it.
Status print_json(const Members& members);

template <class Row>
Status Call::print_list(const std::vector<Row>& rows, const std::string& sort, Cells head, auto cells,
                        const std::function<void(Document&, const Row&)>& more_json) const {
  const auto listing = list(rows, {text("show"), text("text"), text("sort", sort), texts("label")});
  if (!listing) return Error{Code::invalid, "--" + listing.error().what};
  std::vector<Cells> table;
  if (!has("json") && !has("names")) table.push_back(std::move(head));
  for (const std::size_t index : listing->rows) {
    if (has("json"))
      TRY(print_json([&](Document& out) {
        describe(out, rows[index]);
        if (more_json) more_json(out, rows[index]);
      }));
    else
      table.push_back(has("names") ? Cells{rows[index].name} : cells(rows[index]));
  }
  print_table(std::move(table));
  return Ok{};
}

}  // namespace edgelog::ops::cli
