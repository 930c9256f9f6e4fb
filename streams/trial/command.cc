#include "streams/trial/command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "common/config/settings.h"
#include "common/io/loop.h"
#include "common/text/history.h"
#include "streams/kafka/table_feed.h"
#include "streams/query/reach.h"
#include "streams/trial/expectation.h"
#include "streams/trial/trial.h"

namespace edgelog::streams {
namespace {

const std::atomic<bool> trial_stop{false};  // Ctrl-C simply ends the process

struct TrialOptions {
  std::string file, expect;
  KafkaSettings kafka{{}, {}, "edgelog-streams"};
  Duration last = seconds(3'600);
};

std::optional<int> read_options(std::vector<const char*> arguments, TrialOptions& options) {
  // Every flag that runs a query has a value, so the file is the first word that does not follow a flag.
  const auto before =
      std::adjacent_find(arguments.begin(), arguments.end(), [](std::string_view flag, std::string_view word) {
        return !word.starts_with('-') && (!flag.starts_with('-') || flag.find('=') != std::string_view::npos);
      });
  if (before != arguments.end()) {
    options.file = before[1];
    arguments.erase(before + 1);
  }
  config::Settings settings(
      {"edgelog-streams try FILE",
       "Runs one query and prints its results. It reads lines of `edgelog consume --json` or `kcat -J` from standard "
       "input, or JSON objects with "
       "key and time_ms.",
       {"kcat -b log:9092 -C -t climate -J -e > climate.jsonl", "edgelog-streams try overheating.toml < climate.jsonl",
        "edgelog-streams try overheating.toml --expect alarms.jsonl < climate.jsonl",
        "edgelog-streams try overheating.toml --brokers log:9092 --last 1h"}});
  std::string kafka_config;
  settings.add("expect", options.expect, "file with the expected results; exit code 1 if they differ", "prints them");
  settings.add("brokers", options.kafka.brokers, "read from this log instead; nothing is written", "standard input");
  settings.add("last", options.last, "with --brokers: how far back to read", "quick to read");
  settings.add("kafka_config", kafka_config, "TOML file with a [kafka] table, for TLS and logins", "plain text");
  settings.check([&]() -> Status {
    if (options.file.empty())
      return Error{Code::invalid, "expected a query file: edgelog-streams try FILE < events.jsonl"};
    return kafka_config.empty() ? Ok{} : config::read_kafka_file(kafka_config, options.kafka.properties);
  });
  return settings.start(static_cast<int>(arguments.size()), arguments.data());
}

Status fill_tables(const TrialOptions& options, const Query& query, Select& select, const UndoneList& undone) {
  for (std::size_t i = 0; i < query.tables.size(); ++i)
    if (!query.tables[i].topic.empty())
      TRY(TableFeed(query.tables[i], select.table(i), undone).open(options.kafka, query, trial_stop));
  return Ok{};
}

Status feed_from_log(const TrialOptions& options, const Query& query, Select& select, Trial& trial) {
  const auto reader = TAKE(open_reader(options.kafka, query));
  UndoneList undone(options.kafka, query);
  TRY(undone.read_on(reader->handle(), trial_stop));
  TRY(fill_tables(options, query, select, undone));
  Millis since = io::wall_now().value() - to_millis(options.last);
  if (query.windows) since = query.windows.pane_of(since);
  const auto places = TAKE(input_partitions(*reader, query));
  Millis needed = since;
  if (query.windows)
    for (const std::string& topic : query.topics()) needed = std::min(needed, needed_from(query, topic, since));
  auto scan = TAKE(Scan::since(*reader, places, needed));
  trial.start_at(since);
  const auto take = [&](const Record& record) {
    const bool is_skipped = text::is_history(*reader, record) || undone.hides(*reader, record);
    return is_skipped ? Ok{} : trial.take(event_of(query, *reader, record));
  };
  return scan.finish(take, trial_stop);
}

Status feed_from_input(Trial& trial) {
  if (::isatty(STDIN_FILENO) != 0) fmt::print(stderr, "reading records from the terminal; end with Ctrl-D\n");
  JsonLines lines;
  TRY(lines.open());
  TRY(lines.read("-", [&](const LineRecord& record) { return trial.take(record); }));
  trial.report_empty_tables();
  return Ok{};
}

int exit_with(int code, const Error& error) {
  fmt::print(stderr, "{}\n", error.what);
  return code;
}

}  // namespace

int try_command(int argc, const char* const* argv) {
  TrialOptions options;
  if (const auto code = read_options({argv, argv + argc}, options)) return *code;
  const auto query = read_query(options.file);
  if (!query) return exit_with(config::exit_bad_config, query.error());
  const char* const temporary = std::getenv("TMPDIR");
  const std::string directory = temporary == nullptr ? "/var/tmp" : temporary;
  const auto select = open_select(*query, directory, trial_stop);
  if (!select) return exit_with(config::exit_bad_config, select.error());

  Expectation expectation;
  const bool compares = !options.expect.empty();
  if (const Status read = compares ? expectation.read(options.expect) : Ok{}; !read)
    return exit_with(config::exit_bad_config, read.error());

  Trial trial(*query, **select, directory, [&](const Output& result) -> Status {
    if (compares) return expectation.check(result);
    std::puts(flat_json(result).c_str());
    return Ok{};
  });
  Status status =
      options.kafka.brokers.empty() ? feed_from_input(trial) : feed_from_log(options, *query, **select, trial);
  if (status) status = trial.finish();
  if (status) status = trial.report();
  if (!(*select)->doubt().empty()) fmt::print(stderr, "warning: {}\n", (*select)->doubt());
  if (!status) return exit_with(EXIT_FAILURE, status.error());
  return !compares || expectation.report() ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace edgelog::streams
