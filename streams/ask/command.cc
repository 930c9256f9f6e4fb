#include "streams/ask/command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "common/io/loop.h"
#include "common/text/printable.h"
#include "common/text/strings.h"
#include "streams/ask/answer.h"
#include "streams/ask/undelivered.h"
#include "streams/sql/other_dialects.h"
#include "streams/sql/syntax.h"

namespace edgelog::streams {
namespace {

// One line on a terminal, which is replaced at most five times a second.
class ProgressLine {
 public:
  ProgressLine() = default;
  ProgressLine(const ProgressLine&) = delete;
  ~ProgressLine() {
    if (shown_) fmt::print(stderr, "\r\x1b[K");
  }

  void show(std::int64_t done, std::int64_t total) {
    if (!is_terminal_ || io::boottime_now() < next_) return;
    next_ = io::boottime_now() + milliseconds(200);
    shown_ = true;
    fmt::print(stderr, "\r\x1b[KRead {} of {} events", done, total);
  }

 private:
  const bool is_terminal_ = ::isatty(STDERR_FILENO) != 0;
  bool shown_ = false;
  Instant next_{};
};

void tell_user(const Question& question, const std::string& line) {
  fmt::print(stderr, "edgelog: {}\n", text::printable(without_file(question, line)));
}

// SQL ignores the case of names, and Kafka does not.
Result<std::string> topic_called(KafkaReader& reader, const std::string& name) {
  const auto exact = reader.partitions(name);
  if (exact) return name;
  if (exact.error().code != Code::not_found) return exact.error();
  if (const std::string lower = text::lower_case(name); lower != name && reader.partitions(lower)) return lower;
  return Error{Code::invalid,
               fmt::format("there is no topic {0}; `edgelog topic list` shows them, a name with '-' or '.' "
                           "needs \"double quotes\", and a file needs --table {0}=FILE",
                           name)};
}

Result<std::vector<TopicFields>> topics_read_by(const Question& question, KafkaReader& reader) {
  std::vector<std::string> known;
  for (const auto& [name, file] : question.tables) known.push_back(text::lower_case(name));
  std::vector<TopicFields> topics;
  for (const std::string& name : tables_named(question.sql)) {
    if (std::ranges::count(known, text::lower_case(name)) > 0) continue;
    known.push_back(text::lower_case(name));
    auto topic = topic_called(reader, name);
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
  auto outline = query_of(question, topics.empty() ? std::vector<TopicFields>{{"edgelog.none"}} : topics,
                          question.window.empty() ? "1d" : question.window);
  if (!outline) return outline;
  const std::atomic<bool> stop{false};
  if (const auto select = open_select(*outline, directory, stop); !select) {
    const Error& error = select.error();  // A table that cannot be loaded is Code::corrupt.
    if (error.code == malformed_select || error.code == Code::corrupt) return Error{Code::invalid, error.what};
  }
  if (topics.empty())
    return Error{Code::invalid, "expected a topic in the SELECT, as in: SELECT count(*) FROM climate"};
  return outline;
}

// Results must not land among the events of devices.
Result<std::string> free_result_topic(const Question& question, KafkaReader& reader) {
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
    const auto found = reader.partitions(topic);
    if (found)
      return Error{Code::invalid, fmt::format("--save: the file's name gives the result topic, and the topic {} exists "
                                              "already; choose another name",
                                              topic)};
    if (found.error().code == Code::timeout) return found.error();
    return found.error().code == Code::not_found;
  };
  const auto certain = is_free(name);
  if (!certain) return certain.error();
  if (*certain) return name;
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

Status read_period(const Question& question, const Query& outline, KafkaReader& reader, Period& period,
                   const std::string& directory) {
  // A saved file needs the types of all records.
  const bool may_stop =
      outline.sources.size() == 1 && question.window.empty() && question.save.empty() && outline.silence == 0;
  const auto limit = may_stop ? plain_limit_of(question.sql, outline.sources[0].topic) : std::nullopt;
  ProgressLine progress;
  return period.read(
      reader, [&](std::int64_t done, std::int64_t total) { progress.show(done, total); },
      [&] { return limit && fills_limit(question, period, *limit, directory); });
}

Status save_query(const std::string& path, const std::string& text) {
  std::FILE* const file = std::fopen(path.c_str(), "wxe");
  const bool written = file != nullptr && std::fputs(text.c_str(), file) >= 0;
  if (file != nullptr && std::fclose(file) == 0 && written) return Ok{};
  return Error{Code::io, fmt::format("--save: write {}: {}", path, std::generic_category().message(errno))};
}

Status report(const Question& question, const Query& outline, const Period& period, const Answer& answer) {
  const std::uint64_t skipped = period.skipped().count + answer.skipped().count;
  if (!period.shortened_topic().empty())
    tell_user(question, fmt::format("retention may have deleted the first events of this period from topic {}",
                                    period.shortened_topic()));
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

// A question reads a backlog once, so it takes larger fetches than the service, and does not wait for new records.
KafkaSettings with_large_fetches(KafkaSettings settings) {
  settings.properties.insert(
      settings.properties.begin(),
      {{"max.partition.fetch.bytes", "1048576"}, {"fetch.max.bytes", "1048576"}, {"fetch.wait.max.ms", "10"}});
  return settings;
}

Status ask(Question question) {
  const char* const temporary = std::getenv("TMPDIR");
  const std::string directory = temporary == nullptr ? "/var/tmp" : temporary;
  Query unnamed;
  unnamed.name = "query";
  const auto reader = open_reader(with_large_fetches(question.kafka), unnamed);
  if (!reader) return reader.error();
  const auto topics = topics_read_by(question, **reader);
  if (!topics) return topics.error();
  if (!question.save.empty()) {
    const auto topic = free_result_topic(question, **reader);
    if (!topic) return topic.error();
    question.result_topic = *topic;
  }
  const auto outline = checked_outline(question, *topics, directory);
  if (!outline) return outline.error();

  Period period(question, *outline, directory);
  // This comes first, so that what a site has proved is among the events that are read.
  const std::string undelivered = undelivered_sites(question, outline->topics(), **reader);
  TRY(read_period(question, *outline, **reader, period, directory));
  Answer answer(question, period, directory);
  TRY(answer.prepare());
  const auto file = question.save.empty() ? std::string() : answer.file_text();
  if (!file) return file.error();
  const auto rows = answer.print();
  if (!rows) return rows.error();
  if (*rows == 0) tell_user(question, fmt::format("no rows; the period has {} events", period.records()));
  if (!undelivered.empty()) tell_user(question, undelivered);
  TRY(report(question, *outline, period, answer));
  if (question.save.empty()) return Ok{};
  TRY(save_query(question.save, *file));
  tell_user(question,
            fmt::format("saved; to run it continuously into the topic {}: edgelog-streams --queries {} --data DIR",
                        question.result_topic, question.save));
  return Ok{};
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
  std::string what = status.error().what;
  if (status.error().code == Code::full)
    what += what.find("scratch") == std::string::npos ? " (here: --memory, a shorter period, --window or LIMIT)"
                                                      : " (here: --scratch, a shorter period or fewer fields)";
  tell_user(*question, what);
  return status.error().code == Code::invalid ? 2 : EXIT_FAILURE;
}

}  // namespace edgelog::streams
