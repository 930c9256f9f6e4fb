#include "streams/core/checkpoint.h"

#include <fmt/format.h>

#include <array>
#include <charconv>

#include "common/json/reader.h"

namespace edgelog::streams {
namespace {

constexpr std::array<std::pair<std::string_view, std::int64_t Checkpoint::*>, 44> checkpoint_numbers{{
    {"back", &Checkpoint::back},
    {"origin", &Checkpoint::origin},
    {"from", &Checkpoint::from},
    {"open", &Checkpoint::open},
    {"closed_at", &Checkpoint::closed_at},
    {"newest", &Checkpoint::newest},
    {"ahead", &Checkpoint::ahead},
    {"unmarked", &Checkpoint::unmarked},
    {"again", &Checkpoint::again},
    {"again_open", &Checkpoint::again_open},
    {"split", &Checkpoint::split},
    {"first", &Checkpoint::first},
    {"done", &Checkpoint::done},
    {"due", &Checkpoint::due},
    {"tasks", &Checkpoint::tasks},
    {"ends", &Checkpoint::ends},
    {"reads", &Checkpoint::reads},
    {"edited", &Checkpoint::edited},
    {"frozen", &Checkpoint::frozen},
    {"timed", &Checkpoint::timed},
    {"late_from", &Checkpoint::late_from},
    {"home", &Checkpoint::home},
    {"edition", &Checkpoint::edition},
    {"rules", &Checkpoint::rules},
    {"redo_from", &Checkpoint::redo_from},
    {"redo_to", &Checkpoint::redo_to},
    {"partial", &Checkpoint::partial},
    {"began", &Checkpoint::began},
    {"imports_from", &Checkpoint::imports_from},
    {"past_from", &Checkpoint::past_from},
    {"past_arrived", &Checkpoint::past_arrived},
    {"oldest", &Checkpoint::oldest},
    {"undone", &Checkpoint::undone},
    {"obeyed", &Checkpoint::obeyed},
    {"undo_from", &Checkpoint::undo_from},
    {"undo_to", &Checkpoint::undo_to},
    {"stale_from", &Checkpoint::stale_from},
    {"stale_to", &Checkpoint::stale_to},
    {"stale_at", &Checkpoint::stale_at},
    {"joined_until", &Checkpoint::joined_until},
    {"replayed", &Checkpoint::replayed},
    {"erased_until", &Checkpoint::erased_until},
    {"unknown_from", &Checkpoint::unknown_from},
    {"unknown_to", &Checkpoint::unknown_to},
}};

// None of them needs escapes: they have only the characters of topics, queries, time zones and lists of plain names.
constexpr std::array<std::pair<std::string_view, std::string Checkpoint::*>, 10> checkpoint_texts{{
    {"origins", &Checkpoint::origins},
    {"carried", &Checkpoint::carried},
    {"backlog", &Checkpoint::backlog},
    {"writer", &Checkpoint::writer},
    {"windows", &Checkpoint::grid},
    {"to", &Checkpoint::to},
    {"doubts", &Checkpoint::doubts},
    {"heard", &Checkpoint::heard},
    {"tables", &Checkpoint::tables},
    {"zone", &Checkpoint::zone},
}};

// Also takes the separator after the number.
bool take_number(std::string_view& text, std::int64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(std::min(static_cast<std::size_t>(end - text.data()) + 1, text.size()));
  return error == std::errc() && number > no_time && number < end_of_time;
}

bool read_timeline(std::string_view text, Timeline& timeline) {
  for (text.remove_prefix(1); !text.empty();) {
    auto& [end, newest, behind] = timeline.stretches.emplace_back();
    if (!take_number(text, end) || !take_number(text, newest) || !take_number(text, behind)) return false;
  }
  return true;
}

bool read_wrote(std::string_view text, std::vector<Checkpoint::Written>& wrote) {
  for (text.remove_prefix(1); !text.empty();) {
    auto& [epoch, time] = wrote.emplace_back();
    if (!take_number(text, epoch) || !take_number(text, time)) return false;
  }
  return true;
}

bool read_member(const json::Field& field, Checkpoint& checkpoint) {
  std::string_view text = field.value.raw;
  for (const auto& [name, member] : checkpoint_numbers)
    if (field.name == name) return take_number(text, checkpoint.*member);
  if (field.name == "timeline") return read_timeline(text, checkpoint.timeline);
  if (field.name == "wrote") return read_wrote(text, checkpoint.wrote);
  for (const auto& [name, member] : checkpoint_texts)
    if (field.name == name) checkpoint.*member = field.value.text;
  if (field.name != "dirty") return true;
  for (text.remove_prefix(1); !text.empty();) {
    Range range;
    if (!take_number(text, range.from) || !take_number(text, range.to)) return false;
    checkpoint.dirty.add(range);
  }
  return true;
}

}  // namespace

std::string write_metadata(const Checkpoint& checkpoint) {
  const Checkpoint defaults;
  std::string text = R"({"v":1)";
  for (const auto& [name, member] : checkpoint_numbers)
    if (checkpoint.*member != defaults.*member) text += fmt::format(R"(,"{}":{})", name, checkpoint.*member);
  for (const auto& [name, member] : checkpoint_texts)
    if (!(checkpoint.*member).empty()) text += fmt::format(R"(,"{}":"{}")", name, checkpoint.*member);
  if (!checkpoint.dirty.empty()) {
    text += R"(,"dirty":[)";
    for (const Range range : checkpoint.dirty.all()) text += fmt::format("{},{},", range.from, range.to);
    text.back() = ']';
  }
  if (!checkpoint.timeline.stretches.empty()) {
    text += R"(,"timeline":[)";
    for (const auto& [end, newest, behind] : checkpoint.timeline.stretches)
      text += fmt::format("{},{},{},", end, newest, behind);
    text.back() = ']';
  }
  if (!checkpoint.wrote.empty()) {
    text += R"(,"wrote":[)";
    for (const auto& [epoch, time] : checkpoint.wrote) text += fmt::format("{},{},", epoch, time);
    text.back() = ']';
  }
  return text + '}';
}

Result<Checkpoint> read_checkpoint(std::int64_t offset, std::string_view metadata) {
  if (metadata.empty()) return Checkpoint::starting_at(offset);
  json::Reader reader;
  std::vector<json::Field> fields;
  Checkpoint checkpoint{offset};
  bool good = reader.read(metadata, fields) && !fields.empty() && fields[0].name == "v" && fields[0].value.raw == "1";
  for (const json::Field& field : fields) good = good && read_member(field, checkpoint);
  if (good && checkpoint.from >= 0 && checkpoint.from <= offset) return checkpoint;
  return Error{Code::corrupt, fmt::format("expected offset metadata of version 1, got {}; upgrade edgelog-streams, or "
                                          "reset the offsets of the query's group",
                                          metadata.substr(0, 100))};
}

}  // namespace edgelog::streams
