#include "streams/ask/command.h"
#include "ops/kafka/replacements.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/text/printable.h"
#include "common/text/strings.h"
#include "streams/ask/answer.h"
#include "streams/ask/narrowing.h"
#include "streams/ask/preparation.h"
#include "streams/ask/progress_line.h"
#include "streams/ask/topic_table.h"
#include "streams/ask/topics.h"
#include "streams/ask/undelivered.h"
#include "streams/sql/other_dialects.h"
#include "streams/sql/syntax.h"
#include "streams/sql/table_copies.h"

namespace edgelog::streams {
namespace {

void tell_user(const Question& question, const std::string& line) {
  fmt::print(stderr, "edgelog: {}\n", text::printable(without_file(question, line)));
}

// SQL ignores the case of names, and Kafka does not.
Result<std::string> topic_called(ops::Cluster& cluster, const std::string& name) {
  const auto exact = turn_to(cluster, name);
  if (exact) return name;
  if (exact.error().code != Code::not_found) return exact.error();
  if (const std::string lower = text::lower_case(name); lower != name && turn_to(cluster, lower)) return lower;
  return Error{Code::invalid,
               fmt::format("there is no topic {0}; `edgelog topic list` shows them, a name with '-' or '.' "
                           "needs \"double quotes\", and a file needs --table {0}=FILE",
                           name)};
}

// Gives each its name in the log, and drops repetitions.
Status find_joined_topics(Question& question, ops::Cluster& cluster) {
  for (const JoinedTopic& given : std::exchange(question.joined_topics, {})) {
    auto topic = topic_called(cluster, given.topic);
    if (!topic && topic.error().code == Code::invalid)
      return Error{Code::invalid,
                   fmt::format("--table: there is no topic {}; `edgelog topic list` shows them, and a file needs "
                               "NAME=FILE, such as rooms=rooms.csv",
                               given.topic)};
    TRY(topic);
    if (std::ranges::count(question.joined_topics, *topic, &JoinedTopic::topic) == 0)
      question.joined_topics.push_back({std::move(*topic)});
  }
  return Ok{};
}

Status read_joined_topics(Question& question, const Query& outline, ops::Cluster& cluster) {
  for (JoinedTopic& joined : question.joined_topics) {
    const auto rows = std::make_shared<TopicTable>(joined.topic, question.sql);
    if (!question.accepts_partial) TRY(rows->check_complete(cluster.options()));
    TRY(rows->read(cluster, outline));
    joined.rows = rows;
  }
  return Ok{};
}

Result<std::vector<TopicFields>> topics_read_by(const Question& question, ops::Cluster& cluster) {
  std::vector<std::string> known;
  for (const auto& [name, file] : question.tables) known.push_back(text::lower_case(name));
  for (const JoinedTopic& joined : question.joined_topics) known.push_back(text::lower_case(joined.topic));
  std::vector<TopicFields> topics;
  for (const std::string& name : tables_named(question.sql)) {
    if (std::ranges::count(known, text::lower_case(name)) > 0) continue;
    known.push_back(text::lower_case(name));
    auto topic = topic_called(cluster, name);
    if (const std::string advice = advice_on_other_dialects(question.sql);
        !topic && topic.error().code == Code::invalid && !advice.empty())
      return Error{Code::invalid, topic.error().what + "; " + advice};
    if (!topic) return topic.error();
    topics.push_back({std::move(*topic)});
  }
  return topics;
}

// Finds the mistakes that do not depend on the fields, so that nobody waits for a month of events to hear of a typo.
Result<Query> checked_outline(const Question& question, const std::vector<TopicFields>& topics,
                              const std::string& directory) {
  static const std::vector<TopicFields> no_input{{no_input_topic}};
  auto outline =
      query_of(question, topics.empty() ? no_input : topics, question.window.empty() ? "1d" : question.window);
  if (!outline) return outline;
  const std::atomic<bool> stop{false};
  if (const auto select = open_select(*outline, directory, stop, {question.table_copies.get(), true}); !select) {
    const Error& error = select.error();  // A table that cannot be loaded is Code::corrupt.
    if (error.code == malformed_select || error.code == Code::corrupt) return Error{Code::invalid, error.what};
  }
  if (topics.empty() && question.joined_topics.empty())
    return Error{Code::invalid, "expected a topic in the SELECT, as in: SELECT count(*) FROM climate"};
  if (topics.empty() && !(question.window.empty() && question.save.empty()))
    return Error{Code::invalid, "--window and --save need a topic of events, and the SELECT reads only lookup tables"};
  return outline;
}

// Results must not land among the events of devices.
Result<std::string> free_result_topic(const Question& question, ops::Cluster& cluster) {
  const std::string name = std::filesystem::path(question.save).stem();
  // These may not exist yet, because the first event creates them.
  for (const char* shipped : {"alarms", "climate", "doors", "energy", "locks", "motion", "water"})
    if (name == shipped)
      return Error{
          Code::invalid,
          fmt::format(
              "--save: the file's name gives the result topic, and {} is a topic of devices; choose another name",
              name)};
  const auto is_free = [&](const std::string& topic) -> Result<bool> {
    const auto found = turn_to(cluster, topic);
    if (found)
      return Error{Code::invalid, fmt::format("--save: the file's name gives the result topic, and the topic {} exists "
                                              "already; choose another name",
                                              topic)};
    if (found.error().code == Code::timeout) return found.error();
    return found.error().code == Code::not_found;
  };
  const auto certain = TAKE(is_free(name));
  if (certain) return name;
  // This login may not ask. No mapping gives a topic such a name.
  TRY(is_free(name + "-results"));
  return name + "-results";
}

// Whether the records that were read so far fill the LIMIT. Later records may correct the results of a query.
bool fills_limit(Question question, const Period& period, std::uint64_t limit, const std::string& directory) {
  if (period.has_results() || period.skipped().count > period.records()) return false;
  question.format = AnswerFormat::none;
  Answer answer(question, period, directory);
  if (!answer.prepare()) return false;
  const auto rows = answer.print();
  return rows && *rows >= limit;
}

Status read_period(const Question& question, const Query& outline, ops::Cluster& cluster, Period& period,
                   const std::string& directory) {
  // A saved file needs the types of all records.
  const bool may_stop =
      outline.sources.size() == 1 && question.window.empty() && question.save.empty() && outline.silence == 0;
  const auto limit = may_stop ? plain_limit_of(question.sql, outline.sources[0].topic) : std::nullopt;
  return period.read(cluster, [&] { return limit && fills_limit(question, period, *limit, directory); });
}

Status save_query(const std::string& path, const std::string& text) {
  std::FILE* const file = std::fopen(path.c_str(), "wxe");
  const bool written = file != nullptr && std::fputs(text.c_str(), file) >= 0;
  if (file != nullptr && std::fclose(file) == 0 && written) return Ok{};
  return Error{Code::io, fmt::format("--save: write {}: {}", path, std::generic_category().message(errno))};
}

Status report(const Question& question, const Query& outline, const Period& period, const Answer& answer) {
  const std::uint64_t skipped = period.skipped().count + answer.skipped().count;
  if (!question.window.empty() && question.from && outline.windows.pane_of(*question.from) != *question.from)
    tell_user(question, "the first window has only the events since --from");
  for (const std::string& line : period.notes()) tell_user(question, line);
  for (const std::string& line : answer.notes()) tell_user(question, line);
  if (skipped == 0) return Ok{};
  const std::uint64_t all = period.records() + period.skipped().count;
  const std::string& reason = period.skipped().count > 0 ? period.skipped().reason : answer.skipped().reason;
  const std::string line = fmt::format("the answer leaves out {} of {} events; the first reason: {}", skipped, all,
                                       without_file(question, reason));
  if (skipped * 10 >= all * 9) return Error{Code::corrupt, line};
  tell_user(question, line);
  return Ok{};
}

Status with_flags(Status status, std::string_view for_full) {
  if (status || status.error().code != Code::full) return status;
  const std::string& what = status.error().what;
  const std::string_view other_way =
      what.find("scratch") == std::string::npos
          ? ""
          : "; counts, sums, averages and extremes by site, device or date need far less room, and DuckDB can ask "
            "anything else of the lake, as docs/use/lake.md shows";
  return Error{Code::full, fmt::format("{} (here: {}){}", what, for_full, other_way)};
}

// Whether a question that has failed so with its shortcuts may succeed without them.
bool is_due_to_shortcut(const Status& status, const Period& period) {
  if (status || !period.has_shortcut()) return false;
  const Code code = status.error().code;
  return code == Code::unsupported || code == Code::invalid || (code == Code::full && period.folds_poorly());
}

Status print_answer(const Question& question, const Query& outline, const Period& period, Answer& answer,
                    const std::string& undelivered) {
  const auto file = TAKE(question.save.empty() ? std::string() : answer.file_text());
  const auto rows = TAKE(answer.print());
  if (rows == 0 && period.has_input())
    tell_user(question,
              fmt::format("no rows; the period has {} events{}", period.records(),
                          period.is_narrow() ? " of the sites, devices and times that the SELECT names" : ""));
  if (!undelivered.empty()) tell_user(question, undelivered);
  TRY(report(question, outline, period, answer));
  if (question.save.empty()) return Ok{};
  TRY(save_query(question.save, file));
  tell_user(question,
            fmt::format("saved; to run it continuously into the topic {}: edgelog-streams --queries {} --data DIR",
                        question.result_topic, question.save));
  return Ok{};
}

// How a question reads. An attempt may show that the next one has to read differently.
struct Reading {
  ops::Prefer first_choice;
  std::vector<Shortcut> shortcuts;
  ops::Prefer prefer = first_choice;
  Narrowing narrowing = Narrowing::sites_devices_and_period;

  void drop_shortcuts() {
    shortcuts.assign(shortcuts.size(), {});
    ProgressLine().say("Reading again, event by event");
  }
  // Returns the name of the new side.
  const char* change_side() {
    prefer = prefer == ops::Prefer::lake ? ops::Prefer::log : ops::Prefer::lake;
    return prefer == ops::Prefer::log ? "log" : "lake";
  }
};

// False: it has printed no row, and has changed `reading` for another attempt.
Result<bool> try_to_answer(const Question& question, const Query& outline, ops::Cluster& cluster,
                           const std::string& directory, Reading& reading) {
  const std::vector<Scope> scopes = scopes_of(question, outline, reading.narrowing, directory);
  Period period(question, outline, scopes, reading.shortcuts, reading.prefer, directory);
  // This comes first, so that what a site has proved is among the events that are read.
  const std::string undelivered =
      !period.has_input() ? "" : undelivered_sites(question, outline.topics(), scopes, cluster);
  const Status read = read_period(question, outline, cluster, period, directory);
  if (!read && period.may_read_other_side() && reading.prefer == reading.first_choice) {
    tell_user(question, read.error().what + "; reading again from the " + reading.change_side());
    return false;
  }
  if (period.has_void_shortcut() || is_due_to_shortcut(read, period)) {
    reading.drop_shortcuts();
    return false;
  }
  TRY(with_flags(read, "--scratch, a shorter period or fewer fields"));
  if (period.has_void_scope()) {
    reading.narrowing = Narrowing::sites;
    return false;
  }
  TRY(period.check_answerable());
  auto others = windows_of_others(question, outline, period, cluster, directory);
  if (!others) {
    reading.narrowing = Narrowing::none;
    return false;
  }
  Answer answer(question, period, directory, std::move(*others));
  Status prepared = prepare_answer(answer, period, cluster);
  if (prepared && period.has_shortcut() && is_due_to_shortcut(prepared = answer.take_shortcuts(), period)) {
    reading.drop_shortcuts();
    return false;
  }
  TRY(with_flags(prepared ? print_answer(question, outline, period, answer, undelivered) : prepared,
                 "--memory or --scratch, a shorter period, --window or LIMIT"));
  return true;
}

Status read_and_answer(const Question& question, const Query& outline, ops::Cluster& cluster,
                       const std::string& directory) {
  // A list of events keeps their order and spelling for as long as the log has them.
  Reading reading{has_aggregate(question.sql) ? ops::Prefer::lake : ops::Prefer::log,
                  shortcuts_of(question, outline, directory)};
  Result<bool> answered = false;
  while (answered && !*answered) answered = try_to_answer(question, outline, cluster, directory, reading);
  return answered ? Status(Ok{}) : answered.error();
}

Status ask(Question question) {
  const char* const temporary = std::getenv("TMPDIR");
  const std::string directory = temporary == nullptr ? "/var/tmp" : temporary;
  const auto options = TAKE(cluster_options_of(question));
  ops::Cluster cluster(options);
  TRY(find_joined_topics(question, cluster));
  const auto topics = TAKE(topics_read_by(question, cluster));
  if (!question.save.empty()) {
    const auto topic = TAKE(free_result_topic(question, cluster));
    question.result_topic = topic;
  }
  question.table_copies = std::make_shared<TableCopies>();
  const auto outline = TAKE(checked_outline(question, topics, directory));
  TRY(with_flags(read_joined_topics(question, outline, cluster), "--memory or fewer fields"));
  if (outline.silence > 0) {
    auto replacements = TAKE(ops::ReplacementList::read(cluster));
    question.replacements = std::make_shared<const ops::ReplacementList>(std::move(replacements));
  }
  return read_and_answer(question, outline, cluster, directory);
}

}  // namespace

int ask_command(int argc, const char* const* argv) {
  const auto question = read_question(argc, argv);
  if (!question) {
    tell_user({}, question.error().what);
    return 2;
  }
  const Status status = ask(*question);
  if (status) return EXIT_SUCCESS;
  tell_user(*question, status.error().what);
  return status.error().code == Code::invalid ? 2 : EXIT_FAILURE;
}

}  // namespace edgelog::streams
