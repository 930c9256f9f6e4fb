#include "streams/kafka/lineage.h"

#include <fmt/format.h>

#include <algorithm>

namespace edgelog::streams {
namespace {

constexpr std::size_t backlog_epochs_max = 8, earlier_inputs_max = 200;

}  // namespace

Lineage::Lineage(const Assignment& task, KafkaReader& reader) : task_(task), reader_(reader) {
  for (const Place& place : task.inputs) inputs_.push_back({input_id(place)});
}

Status Lineage::resume(const std::vector<Checkpoint>& checkpoints) {
  const auto marked = std::ranges::find_if(checkpoints, [](const Checkpoint& each) { return !each.wrote.empty(); });
  if (task_.query.windows || marked == checkpoints.end()) return Ok{};
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    inputs_[i].backlog_from = checkpoints[i].again;
    inputs_[i].backlog_ends = refill::former_places(checkpoints[i].backlog);
    TRY(find_backlog(i, marked->wrote.front().epoch, checkpoints[i].offset));
  }
  return Ok{};
}

// A broker cannot tell a restore from a move, nor a snapshot from a restart. The places are true in each case.
Status Lineage::find_backlog(std::size_t input, std::int64_t epoch, std::int64_t offset) {
  const auto fork = TAKE(reader_.went_back_to(task_.inputs[input], epoch));
  if (fork < 0) return Ok{};
  std::vector<refill::FormerPlace>& ends = inputs_[input].backlog_ends;
  for (refill::FormerPlace& end : ends) end.offset = std::min(end.offset, fork);
  if (fork <= offset) return Ok{};
  if (ends.size() >= backlog_epochs_max) ends.pop_back();
  ends.push_back({epoch, fork});
  return Ok{};
}

void Lineage::stamp(std::vector<Checkpoint>& checkpoints) {
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    std::vector<refill::FormerPlace>& ends = inputs_[i].backlog_ends;
    std::erase_if(ends, [&](const refill::FormerPlace& end) { return end.offset <= checkpoints[i].offset; });
    checkpoints[i].backlog = ends.empty() ? "" : refill::refill_value(ends);
  }
}

std::string Lineage::backlog_places(const Input& input, const Record& record) const {
  std::string places = reader_.header(record, refill::backlog_header);
  std::vector<refill::FormerPlace> own;
  for (const refill::FormerPlace& end : input.backlog_ends)
    if (input.backlog_from <= record.offset && record.offset < end.offset) own.push_back({end.epoch, record.offset});
  if (!own.empty()) places = refill::refill_value(own) + ' ' + places;
  return places;
}

void Lineage::note(std::size_t input, const Record& record) {
  Noted noted{{reader_.header(record, refill::refill_header), backlog_places(inputs_[input], record)},
              reader_.header(record, refill::result_mark_header)};
  if (noted.headers.empty() && noted.mark.empty()) return;
  for (std::string* value : {&noted.headers.refill, &noted.headers.backlog})
    if (!value->empty()) *value = refill::refill_value_of_result(task_.name(), inputs_[input].id, *value);
  noted_[{input, record.offset}] = std::move(noted);
}

Lineage::Headers Lineage::headers_of(std::size_t input, std::int64_t offset) const {
  const auto found = noted_.find({input, offset});
  return found == noted_.end() ? Headers{} : found->second.headers;
}

void Lineage::pass(std::size_t input, std::int64_t offset) {
  const auto noted = noted_.extract({input, offset});
  if (!noted) return;
  for (const auto& [earlier, end] : refill::input_ends_in(noted.mapped().mark)) {
    const std::int64_t id = refill::chained_input_id(inputs_[input].id, earlier);
    if (earlier_inputs_.size() < earlier_inputs_max || earlier_inputs_.contains(id)) earlier_inputs_[id] = end;
  }
}

std::string Lineage::take_moved_inputs(std::int32_t partition) {
  std::string sections;
  for (const auto& [id, end] : earlier_inputs_)
    if (std::exchange(marked_[partition][id], end) != end) sections += fmt::format(";{},{}", id, end);
  return sections;
}

}  // namespace edgelog::streams
