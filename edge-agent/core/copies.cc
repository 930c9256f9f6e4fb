#include "edge-agent/core/copies.h"

#include <algorithm>
#include <utility>

#include "edge-agent/core/delivered.h"

namespace edgelog::agent {
namespace {

// Each step writes to the disk. A restart forgets the step that has begun, so the first one of a run is short.
constexpr Duration first_ageing_step = seconds(300), ageing_step = seconds(3600);

// Nobody has restored the former log while the copies lasted, so this one is here to stay.
void accept_replacement(State& state, Moment moment, Stream& stream) {
  if (!stream.row.log_replaced) return;
  const auto since = delivering_since(stream.row);
  if (!since || state.site_clock.time(moment) - *since < stream.settings.keep_delivered) return;
  stream.row.log_replaced = false;
  put_stream(state, stream);
}

void add_contact(State& state, Moment moment, Stream& stream, Duration contact) {
  CopyState& copies = stream.copies;
  const Duration keep = stream.settings.keep_delivered;
  const Duration step = std::min(copies.has_aged ? ageing_step : first_ageing_step, Duration{keep.value() / 8});
  copies.contact = Duration{copies.contact.value() + contact.value()};
  if (copies.contact < step) return;
  copies.has_aged = true;
  copies.newest_age = Duration{copies.newest_age.value() + copies.contact.value()};
  state.journal.add(OnCopies{stream.row.topic, AgeCopies{std::exchange(copies.contact, Duration{0}), keep}});
  accept_replacement(state, moment, stream);
}

void heard_from_log(State& state, Moment moment) {
  const Duration contact = moment.now - std::max(std::exchange(state.log_heard_at, moment.now), state.connected_at);
  if (contact.value() > 2 * state.config.pulse.value()) return;
  for (auto& [id, stream] : state.streams)
    if (stream->copies.may_exist && stream->in_state(Flowing{}) && !stream->row.went_back)
      add_contact(state, moment, *stream, contact);
}

}  // namespace

LogPlace telling_place(const Stream& stream, LogPlace place) { return stream.row.log_replaced ? LogPlace{} : place; }

std::optional<OnCopies> copy_of(Stream& stream, const BatchRow& row, LogPlace place) {
  if (stream.settings.keep_delivered <= Duration{0} || row.damaged) return std::nullopt;
  stream.copies.may_exist = true;
  stream.copies.newest_age = Duration{-stream.copies.contact.value()};  // That contact was before this copy.
  return OnCopies{stream.row.topic, KeepCopy{row, telling_place(stream, place)}};
}

void age_copies(State& state, Moment moment, const uplink::TopicList& list) {
  const auto has_leader = [](const uplink::TopicEntry& topic) {
    return std::ranges::any_of(topic.partitions, [](const auto& partition) { return partition.end.value() >= 0; });
  };
  if (std::ranges::any_of(list.topics, has_leader)) heard_from_log(state, moment);
}

void age_copies(State& state, Moment moment, const uplink::Answers& answers) {
  if (std::ranges::any_of(answers.batches, [](const auto& answer) { return answer.error == 0; }))
    heard_from_log(state, moment);
}

void drop_forbidden_copies(State& state, Stream& stream) {
  CopyState& copies = stream.copies;
  const bool erased = stream.erasure_told > std::max(stream.erasure_heeded, copies.erased_at);
  if (erased) copies.erased_at = stream.erasure_told;
  if (!copies.may_exist || (!erased && stream.settings.keep_delivered > Duration{0})) return;
  copies.may_exist = false;
  state.journal.add(OnCopies{stream.row.topic, DropCopies{}});
  state.urgent = true;
}

}  // namespace edgelog::agent
