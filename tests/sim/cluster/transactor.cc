#include "tests/sim/cluster/transactor.h"

#include "common/record/builder.h"
#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

using wire::ErrorCode;

namespace {

template <class Response>
ErrorCode first_error(const Response* response) {
  if (response == nullptr) return ErrorCode::network_exception;
  if constexpr (requires { response->error_code; })
    if (response->error_code != ErrorCode::none) return response->error_code;
  if constexpr (requires { response->topics; }) return response->topics.at(0).partitions.at(0).error_code;
  return ErrorCode::none;
}

}  // namespace

Transactor::Transactor(ClientWorld& world, Ledger& ledger, std::string id)
    : world_(world),
      ledger_(ledger),
      caller_(world.events, world.net, world.random),
      id_(std::move(id)),
      timeout_(static_cast<std::int32_t>(world.random.between(500, 4'000))) {
  act_soon(50);
}

void Transactor::act_soon(std::int64_t most_ms) {
  world_.events.after(microseconds(world_.random.between(1, most_ms * 1000)), [this] { act(); });
}

template <class Response, class Request, class Then>
void Transactor::ask(int& broker, const Request& request, wire::Version version, Then then) {
  caller_.call<Response>(broker, request, version, client_timeout, [this, &broker, then](const Response* response) {
    const ErrorCode error = first_error(response);
    world_.say(fmt::format("{}, epoch {}, transaction {}: {} at broker {}: error {}", id_, epoch_.value(), number_,
                           Request::api.name, broker + 1, code(error)));
    if (error != ErrorCode::none) return failed(broker, error);
    then(*response);
    act_soon(world_.random.chance(1, 300) ? 2 * timeout_.value() : world_.random.chance(1, 4) ? 120 : 1);
  });
}

void Transactor::failed(int& broker, ErrorCode error) {
  const bool forgotten = error == ErrorCode::invalid_txn_state || error == ErrorCode::invalid_producer_id_mapping ||
                         error == ErrorCode::out_of_order_sequence_number;
  world_.checker.expect(!forgotten, Check::atomic,
                        [&] { return fmt::format("transaction {} is refused with error {}", number_, code(error)); });
  needs_epoch_ = needs_epoch_ || error == ErrorCode::network_exception;
  if (error == ErrorCode::producer_fenced || error == ErrorCode::invalid_producer_epoch)
    step_ = Step::init;
  else if (error != ErrorCode::unstable_offset_commit && error != ErrorCode::concurrent_transactions)
    broker = (broker + 1) % world_.net.size();
  act_soon(40);
}

void Transactor::act() {
  if (stopped_) return;
  if (world_.quiet()) return act_soon(100);
  if (step_ > Step::init && world_.random.chance(1, 100)) step_ = Step::init;  // a restart
  switch (step_) {
    case Step::find: return find();
    case Step::init: return init();
    case Step::read_offset: return read_offset();
    case Step::add: return add();
    case Step::add_offsets:
      return ask<wire::AddOffsetsToTxnResponse>(coordinator_, wire::AddOffsetsToTxnRequest{id_, producer_, epoch_, id_},
                                                3, [this](const auto&) { step_ = Step::commit_offset; });
    case Step::commit_offset: return commit_offset();
    case Step::write: return write();
    case Step::end: return end();
  }
}

void Transactor::find() {
  wire::FindCoordinatorRequest request;
  request.key = id_;
  request.key_type = 1;
  ask<wire::FindCoordinatorResponse>(coordinator_, request, 3, [this](const auto&) { step_ = Step::init; });
}

void Transactor::init() {
  ask<wire::InitProducerIdResponse>(coordinator_, wire::InitProducerIdRequest{id_, timeout_}, 4,
                                    [this](const auto& response) {
                                      producer_ = response.producer_id;
                                      epoch_ = response.producer_epoch;
                                      sequences_ = {};
                                      needs_epoch_ = false;
                                      step_ = Step::read_offset;
                                    });
}

void Transactor::read_offset() {
  wire::OffsetFetchRequest request;
  request.group_id = id_;
  request.require_stable = true;
  request.topics.emplace().push_back({ledger_places[0].topic, {PartitionIndex{0}}});
  ask<wire::OffsetFetchResponse>(group_coordinator_, request, 7, [this](const auto& response) {
    const Ledger::Number offset = response.topics.at(0).partitions.at(0).committed_offset.value();
    world_.checker.expect(offset == number_ || offset == offset_, Check::offsets,
                          [&] { return fmt::format("{} is at {}, not {} or {}", id_, offset, offset_, number_); });
    if (number_ >= 0) ledger_.observed(number_, offset == number_, "the group's offset");
    offset_ = offset;
    number_ = ledger_.begin(fmt::format("{}-{}", id_, world_.random.below(world_.random.chance(1, 3) ? 30 : 2)));
    commit_ = world_.random.chance(2, 3);
    place_ = 0;
    step_ = Step::add;
  });
}

void Transactor::add() {
  wire::AddPartitionsToTxnRequest request{id_, producer_, epoch_, {}};
  for (const LedgerPlace& place : ledger_places) request.topics.push_back({place.topic, {place.index}});
  ask<wire::AddPartitionsToTxnResponse>(coordinator_, request, 3, [this](const auto&) { step_ = Step::add_offsets; });
}

void Transactor::commit_offset() {
  wire::TxnOffsetCommitRequest request{id_, id_, producer_, epoch_, -1, {}, {}, {}};
  request.topics.push_back({ledger_places[0].topic, {{PartitionIndex{0}, Offset{number_}, LeaderEpoch{-1}, ""}}});
  ask<wire::TxnOffsetCommitResponse>(group_coordinator_, request, 3, [this](const auto&) { step_ = Step::write; });
}

wire::ProduceRequest Transactor::next_write() {
  record::BatchBuilder builder;
  record::Compressor compressor;
  builder.append(1'700'000'000'000, as_bytes(ledger_.key(number_)), as_bytes(std::to_string(number_)));
  batch_ = builder.finish({.producer_id = producer_,
                           .producer_epoch = epoch_,
                           .base_sequence = Sequence{sequences_[place_]},
                           .transactional = true},
                          compressor);
  wire::ProduceRequest request;
  request.transactional_id = id_;
  request.topics.emplace_back().name = ledger_places[place_].topic;
  request.topics.back().partitions.push_back({ledger_places[place_].index, Bytes(batch_)});
  return request;
}

void Transactor::write() {
  if (!commit_ && world_.random.chance(1, 6)) {  // this write races with the abort's marker
    wire::ProduceRequest request = next_write();
    const auto send = [this, request, batch = batch_, leader = leaders_[place_]]() mutable {
      request.topics[0].partitions[0].records = Bytes(batch);
      caller_.call<wire::ProduceResponse>(leader, request, 9, client_timeout, [](const auto*) {});
    };
    world_.events.after(microseconds(world_.random.between(0, world_.random.chance(1, 2) ? 500 : 20'000)), send);
    needs_epoch_ = true;
    step_ = Step::end;
    return end();
  }
  ask<wire::ProduceResponse>(leaders_[place_], next_write(), 9, [this](const auto&) {
    ++sequences_[place_];
    if (world_.random.chance(1, 8)) world_.repeat_markers(producer_);
    if (++place_ == ledger_places.size()) step_ = Step::end;
  });
}

void Transactor::end() {
  if (commit_) ledger_.commit_sent(number_);
  ask<wire::EndTxnResponse>(coordinator_, wire::EndTxnRequest{id_, producer_, epoch_, commit_}, 3, [this](const auto&) {
    ledger_.observed(number_, commit_, "EndTxn");
    if (commit_) ++commits_;
    step_ = needs_epoch_ ? Step::init : Step::read_offset;
  });
}

}  // namespace edgelog::sim::cluster
