#include "streams/ask/preparation.h"

#include <cctype>

#include "streams/query/written_readings.h"

namespace edgelog::streams {
namespace {

// The field for lack of which the SELECT was refused, in lower case. Empty if the reason is another.
std::string missing_field(std::string_view refusal) {
  const std::size_t at = std::min(refusal.find("no such column: "), refusal.find("cannot join using column "));
  if (at == std::string_view::npos) return {};
  std::string name = unknown_column_in(refusal.substr(at, refusal.find(';', at) - at));
  name.erase(0, name.find('.') + 1);
  if (name.starts_with("consumption") && name.ends_with(')')) {
    name.pop_back();
    name.erase(0, name.find('(') + 1);
  }
  return event_column_named(name) ? "" : name;
}

// Whether it was refused because it compares a word with something that has only numbers.
bool loses_words(const Status& prepared) {
  if (prepared) return false;
  const std::string& refusal = prepared.error().what;
  constexpr std::string_view before_word = " is a number, and '";  // sql/conversion_rules.cc
  const std::size_t at = refusal.find(before_word);
  if (at != std::string::npos) return std::isalpha(static_cast<unsigned char>(refusal[at + before_word.size()])) != 0;
  return refusal.find(words_lost_before) != std::string::npos;
}

// Lets as few fields as possible keep their words, since count() and latest() then see those too. A building whose
// sensors have never failed may be asked for 'unavailable' like its neighbours.
Status prepare_with_words(Answer& answer, Period& period) {
  std::set<std::string> readings;
  for (const TopicFields& topic : period.topics())
    for (const Field& field : topic.fields)
      if (field.type == Type::reading || (period.is_narrow() && field.type != Type::text)) readings.insert(field.name);
  std::set<std::string> needed = readings;
  for (const std::string& name : readings) {
    needed.erase(name);
    period.keep_words_of(needed);
    if (loses_words(answer.prepare())) needed.insert(name);
  }
  period.keep_words_of(needed);
  return answer.prepare();
}

}  // namespace

// Each turn adds a field that the SELECT names, so the loop ends.
Status prepare_answer(Answer& answer, Period& period, ops::Cluster& cluster) {
  while (true) {
    Status prepared = answer.prepare();
    if (loses_words(prepared)) return prepare_with_words(answer, period);
    const std::string name = prepared ? "" : missing_field(prepared.error().what);
    if (name.empty()) return prepared;
    const auto found = TAKE(period.find_field(cluster, name));
    if (!found) return prepared;
  }
}

}  // namespace edgelog::streams
