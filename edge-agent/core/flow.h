#pragma once
// The uplink of a stream while all is well: its partition, what is published and sent again, what answers mean
// (rules 2 to 6).
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// Sends what may be sent now, whatever state the stream is in.
void pump(State&, Moment, Stream&, Effects&);
// A transaction is durable: what it marked as published may go.
void marked(State&, Stream&);
// When pump() has something to do next.
Instant pump_due(const State&, const Stream&);
// The batch is in flight and unanswered, and neither a recovery nor rule 8 forbids a copy of it.
bool awaits_answer(const State&, Instant now, const Stream&, const BatchRow&);
void on_batch_answer(State&, Moment, const uplink::BatchAnswer&);
// At the opening: the batch that it names goes with all before it, if the stream still has it in flight.
void take_acknowledgement(State&, Instant now, Stream&, const Acknowledgement&);
// The stream's entry in the list that came: its partition, whether it is led under another epoch.
void on_listed(State&, Stream&);

// What the last list said of the stream's partition; null if it lacks that partition.
const uplink::TopicPartition* told(const State&, const Stream&);

// Kafka's code says that the same bytes may succeed later; or that nobody knows.
bool may_pass(std::int16_t error);

}  // namespace edgelog::agent
