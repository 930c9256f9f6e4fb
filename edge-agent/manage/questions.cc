#include "edge-agent/manage/questions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/recent_log.h"
#include "common/enrol/signed.h"
#include "common/json/writer.h"
#include "edge-agent/manage/replay.h"
#include "edge-agent/manage/shown_settings.h"
#include "edge-agent/mapping/hubs/entity_changes.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t answered_max = 64;
constexpr std::size_t answer_text_bytes_max = uplink::answer_bytes_max / 2;  // as JSON; masks may make it longer

// As many of the last parts as fit into an answer.
std::string newest_of(std::span<const std::string> parts) {
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < parts.size(); ++count) {
    bytes += json::quoted(parts[parts.size() - 1 - count]).size();
    if (bytes > answer_text_bytes_max) break;
  }
  std::string text = count == parts.size() ? "" : fmt::format("({} earlier ones did not fit)\n", parts.size() - count);
  for (const std::string& part : parts.last(count)) text.append(part).append(1, '\n');
  return text;
}

fleet::Answer answer_on_entities(const Intake& intake, const Mapping& tried, const AgentConfig& own) {
  constexpr std::size_t changes_bytes_max = uplink::answer_bytes_max / 8 * 7;
  const std::string unchecked = "Detectors and alarm rules were not checked";
  if (!intake.mapping().entities.used()) return {0, true};
  const auto changes = changes_of_entities(intake.entities(), tried.entities, intake.options().site);
  if (!changes) return {0, true, "", unchecked + ": that mapping reads no entities of Home Assistant"};
  if (!changes->empty() && !own.manage.payloads)
    return {0, true, "", unchecked + ": manage.payloads at the site forbids showing its entities"};
  fleet::Answer answer{0, true};
  std::size_t bytes = 0, left = changes->size();
  for (const fleet::EntityChange& change : *changes) {
    const std::string line = fleet::encode(change);
    bytes += json::quoted(line).size();
    if (bytes > changes_bytes_max) break;
    answer.text.append(line).append(1, '\n');
    --left;
  }
  if (left > 0) answer.verdict = fmt::format("{} for {} more entities", unchecked, left);
  return answer;
}

}  // namespace

Questions::Questions(Sources sources, enrol::Key authority, std::string run)
    : sources_(sources), authority_(std::move(authority)), run_(std::move(run)) {}

bool Questions::is_first(std::int64_t number) {
  if (answered_.size() == answered_max && number < *answered_.begin()) return false;
  if (!answered_.insert(number).second) return false;
  if (answered_.size() > answered_max) answered_.erase(answered_.begin());
  return true;
}

std::optional<std::string> Questions::answer(std::string_view signed_text) {
  const auto document = enrol::verified_document(authority_, signed_text);
  const auto question = document ? fleet::decode_question(*document) : std::nullopt;
  if (!question || question->agent != sources_.own.id || question->run != run_ || !is_first(question->number))
    return std::nullopt;
  LOG(info, "{} asks for: {}", question->author, question->what);
  fleet::Answer answer = answer_to(*question);
  answer.number = question->number;
  answer.text = without_secrets(std::move(answer.text), sources_.own);
  answer.verdict = without_secrets(std::move(answer.verdict), sources_.own);
  std::string json = fleet::encode(answer);
  if (json.size() <= uplink::answer_bytes_max) return json;
  return fleet::encode(fleet::Answer{question->number, false, "", "the answer is larger than 256 KiB"});
}

fleet::Answer Questions::answer_to(const fleet::Question& question) const {
  Orders& orders = sources_.orders;
  if (question.what == fleet::ask::logs) return {0, true, newest_of(log::recent_lines())};
  if (question.what == fleet::ask::settings)
    return {0, true, shown_settings(sources_.own, orders.running(), orders.good(), sources_.own.printed)};
  if (question.what == fleet::ask::try_mapping || question.what == fleet::ask::entity_changes)
    return try_mapping(question);
  if (question.what != fleet::ask::check) return {0, false, "", "this version of the agent cannot answer that"};
  const auto checked = orders.check(question.bundle, question.allow_loss);
  if (!checked) return {0, false, "", checked.error().what};
  const std::uint64_t messages = testing_messages(orders.running(), checked->plan, checked->replayed);
  return {0, true, checked->loss, fmt::format("{} messages mapped", messages)};
}

fleet::Answer Questions::try_mapping(const fleet::Question& question) const {
  const std::vector<InputConfig>& inputs = sources_.orders.running().inputs;
  const auto input = question.input.empty() && inputs.size() == 1
                         ? inputs.begin()
                         : std::ranges::find(inputs, question.input, &InputConfig::name);
  const Intake* const intake = input == inputs.end() ? nullptr : sources_.inputs.intake(input->name);
  if (intake == nullptr) {
    std::vector<std::string> names;
    std::ranges::transform(inputs, std::back_inserter(names), &InputConfig::name);
    return {0, false, "", fmt::format("--input: expected one of this site's: {}", fmt::join(names, ", "))};
  }
  const auto mapping = mapping_for(*input, question.bundle, question.mapping);
  if (!mapping) return {0, false, "", mapping.error().what};
  if (question.what == fleet::ask::entity_changes) return answer_on_entities(*intake, *mapping, sources_.own);
  const bool values = sources_.own.manage.payloads;
  const Comparison compared = compare_mappings(*intake, *mapping, io::wall_now());
  if (compared.messages.empty())
    return {0, false, "", fmt::format("input {} has had no message to try since the agent started", input->name)};
  // A mapping can copy any field into a key, so without payloads there are only counts.
  return {0, compared.refused == 0, values ? newest_of(compared.messages) : "",
          fmt::format("{} messages: {} changed, {} refused{}", compared.messages.size(), compared.changed,
                      compared.refused, values ? "" : "; manage.payloads at the site forbids showing them")};
}

}  // namespace edgelog::agent
