#include "cli/fleet/ask.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>

#include "ops/kafka/writer.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

constexpr Duration first_round = seconds(4), answer_poll = milliseconds(100);

// Two operators who ask in the same millisecond get different numbers.
std::int64_t next_question_number() { return io::wall_now().value() * 1000 + ::getpid() % 1000; }

Status send_questions(const Asker& asker, std::vector<fleet::Question>& questions, std::int64_t number) {
  TRY(asker.log.read_on());  // an agent that has restarted has another run
  std::vector<std::string> documents;
  for (fleet::Question& question : questions) {
    const auto& record = asker.log.site(question.agent).record;
    question.run = record ? record->report.run : "";
    question.number = number;
    question.author = author_name();
    documents.push_back(fleet::encode(question));
  }
  const auto signed_texts = TAKE(asker.signer.sign(documents));
  Writer writer(asker.cluster, std::string(fleet::questions_topic));
  for (std::size_t i = 0; i < questions.size(); ++i)
    TRY(writer.add(PartitionIndex{0}, as_bytes(fleet::key_of(fleet::Kind::question, questions[i].agent)),
                   as_bytes(signed_texts[i])));
  return writer.flush();
}

}  // namespace

Result<std::map<std::string, fleet::Answer>> Asker::ask_all(std::vector<fleet::Question> questions) const {
  Follower follower(cluster, std::string(fleet::questions_topic));
  TRY(follower.skip_to_end());
  std::map<std::string, fleet::Answer> answers;
  std::set<std::int64_t> numbers;
  const auto take = [&](const EventView& record) {
    const auto key = fleet::parse_key(record.key());
    auto answer = key && key->kind == fleet::Kind::answer ? fleet::decode_answer(record.value()) : std::nullopt;
    if (key && answer && numbers.contains(answer->number)) answers[key->agent] = std::move(*answer);
    return true;
  };
  const Instant give_up = io::boottime_now() + timeout;
  Instant ask_at{};
  for (Duration round = first_round; !questions.empty() && io::boottime_now() < give_up;) {
    if (io::boottime_now() >= ask_at) {
      TRY(send_questions(*this, questions, *numbers.insert(next_question_number()).first));
      ask_at = io::boottime_now() + round;
      round = Duration{2 * round.value()};
    }
    cluster.pause(answer_poll);
    TRY(follower.read_on(take));
    std::erase_if(questions, [&](const fleet::Question& question) { return answers.contains(question.agent); });
  }
  return answers;
}

Result<fleet::Answer> Asker::ask(fleet::Question question) const {
  const std::string agent = question.agent;
  TRY(log.read_on());
  if (const std::string why = log.obstacle(agent); !why.empty())
    return Error{Code::not_found, printable(fmt::format("{}: {}", agent, why))};
  TRY(log.refresh_online());
  if (!log.is_online(agent)) return Error{Code::io, agent + " is offline"};
  auto answers = TAKE(ask_all({std::move(question)}));
  if (answers.contains(agent)) return answers.at(agent);
  return Error{Code::timeout,
               fmt::format("{} has not answered within {}. It answers only what its own CA has signed; on "
                           "a slow link, raise --wait",
                           agent, duration_text(to_millis(timeout)))};
}

}  // namespace edgelog::ops::cli
