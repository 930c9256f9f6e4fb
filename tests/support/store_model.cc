#include "tests/support/store_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace edgelog::testing {

using broker::Producers;

const ModelBatch* ModelPartition::at(std::int64_t base) const {
  const auto found = std::lower_bound(batches.begin(), batches.end(), base,
                                      [](const ModelBatch& batch, std::int64_t offset) { return batch.base < offset; });
  return found != batches.end() && found->base == base ? &*found : nullptr;
}

void ModelPartition::append(const ModelBatch& batch) {
  batches.push_back(batch);
  count(batch);
}

void ModelPartition::cut(std::int64_t end) {
  while (!batches.empty() && batches.back().base >= end) batches.pop_back();
}

void ModelPartition::count(const ModelBatch& batch) {
  if (batch.producer.id == no_producer) return;
  auto& latest = sent[batch.producer.id.value()];
  // The id had been forgotten and began anew, even if a crash has kept this batch and lost the forgetting. Its producer
  // has given the earlier numbers to other records, so it cannot send the earlier batches again.
  if (next_sequence[batch.producer.id.value()] != batch.producer.first.value()) latest.clear();
  latest.push_back(batch.spec);
  if (latest.size() > Producers::window) latest.pop_front();
  next_sequence[batch.producer.id.value()] = (batch.producer.first + batch.producer.count).value();
}

Producers ModelPartition::replay(std::span<const Forgotten> what) {
  Producers replayed;
  sent.clear();
  next_sequence.clear();
  const auto forget = [&](std::int64_t up_to) {
    for (; !what.empty() && what.front().at <= up_to; what = what.subspan(1))
      replayed.forget(what.front().kind, Offset{what.front().before});
    const auto gone = [&](const auto& each) { return replayed.last_offset(ProducerId{each.first}) < Offset{0}; };
    std::erase_if(sent, gone);
    std::erase_if(next_sequence, gone);
  };
  for (const ModelBatch& batch : batches) {
    if (!what.empty() && what.front().at <= batch.base) forget(batch.base);
    if (batch.producer.id != no_producer) replayed.apply(batch.producer);
    count(batch);
  }
  forget(end());
  return replayed;
}

void ModelPartition::end_truncation() {
  const Truncation done = std::exchange(truncation, std::nullopt).value();
  std::erase_if(forgotten, [&](const Forgotten& each) { return each.at > done.to || each.epoch > done.epoch; });
  forgotten_durably = std::min(forgotten_durably, forgotten.size());
}

// A truncation may have become durable just before the crash, so that nobody was told.
bool ModelPartition::restart(const Buffer& producers, std::size_t durably) {
  if (truncation && end() <= truncation->to) {
    ModelPartition truncated = *this;
    truncated.end_truncation();
    if (truncated.explains(producers, durably)) {
      *this = std::move(truncated);
      return true;
    }
  }
  truncation.reset();
  return explains(producers, durably);
}

bool ModelPartition::explains(const Buffer& producers, std::size_t durably) {
  for (auto& each : forgotten) {  // by a manifest that tells of batches which did not come to be
    each.at = std::min(each.at, end());
    each.before = std::min(each.before, each.at);
  }
  bool same = false;
  for (std::size_t count = forgotten.size(); !same; --count) {
    same = replay(std::span(forgotten).first(count)).snapshot() == producers;
    if (same) forgotten.resize(count);
    if (count <= durably) break;
  }
  forgotten_durably = std::min(forgotten_durably, forgotten.size());
  return same;
}

std::int64_t ModelPartition::youngest(std::int64_t committed) const {
  std::int64_t latest = -1;
  for (auto batch = batches.rbegin(); batch != batches.rend() && batch->end > log_start; ++batch)
    if (batch->end <= committed) latest = std::max(latest, batch->youngest);
  return latest;
}

std::string ModelPartition::taken_too_early(std::int64_t start, std::int64_t wall_ms) const {
  std::int64_t behind = 0;
  for (auto batch = batches.rbegin(); batch != batches.rend() && batch->end > log_start; ++batch) {
    const std::int64_t age = wall_ms - batch->appended_ms;
    const bool old = settings.retention_ms >= 0 && age > settings.retention_ms;
    const bool enough = settings.retention_bytes >= 0 && behind >= settings.retention_bytes;
    if (batch->base < start && !old && !enough)
      return fmt::format("retention took {} to {}, appended {} ms ago, {} bytes before the end", batch->base,
                         batch->end, age, behind);
    behind += batch->bytes;
  }
  return {};
}

}  // namespace edgelog::testing
