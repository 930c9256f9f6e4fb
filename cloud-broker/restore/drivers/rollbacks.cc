#include "cloud-broker/restore/drivers/rollbacks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "cloud-broker/partition/leaps.h"
#include "cloud-broker/restore/dependents.h"
#include "cloud-broker/tier/edits.h"
#include "common/record/check.h"
#include "common/text/iso8601.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::restore {
namespace {

// One producer's part in the rollback of one partition.
struct Undo {
  Rollback rollback;
  tier::Writer writer;
  Offset settled_end;                                   // A backup file proves the commits below it.
  bool complete = false;                                // The search has passed its last transaction that stays.
  Offset first{INT64_MAX};                              // of the batches to abort
  std::set<Offset> markers = {};                        // that end them
  std::map<tier::Decision, std::int64_t> commits = {};  // among these, with their times
};
using Undos = std::map<ProducerId, Undo>;

void search_batch(Undos& undos, Bytes batch) {
  const record::BatchHeader header = *record::parse_header(batch);
  const auto found = undos.find(header.producer_id);
  if (!header.transactional() || header.count == 0 || found == undos.end() || found->second.complete) return;
  Undo& undo = found->second;
  if (const auto marker = header.control() ? record::parse_marker(batch) : std::nullopt) {
    const tier::Decision decision{marker->coordinator_epoch, marker->decision};
    undo.complete = marker->commit && (decision < undo.rollback.from || header.max_timestamp < undo.rollback.since_ms ||
                                       header.base_offset < undo.settled_end);
    if (undo.complete) return;
    undo.markers.insert(header.base_offset);
    if (marker->commit) undo.commits[decision] = header.max_timestamp;
  }
  undo.first = header.base_offset;
}

Status search_object(Undos& undos, const tier::ObjectReader& object, Offset start) {
  for (std::size_t block = object.blocks(); block-- > 0;) {
    const auto run = TAKE(object.run(block, start));
    std::vector<Bytes> batches;
    for (Bytes rest = run.batches; const auto batch = record::next_batch(rest);) batches.push_back(*batch);
    for (std::size_t at = batches.size(); at-- > 0;) search_batch(undos, batches[at]);
  }
  return Ok{};
}

// Reads backwards until it has found all batches to abort. The pages on its way are opened.
Status search(bucket::Bucket& bucket, tier::Manifest& manifest, Undos& undos) {
  for (std::size_t left = manifest.entries.size(); left > 0;) {
    const tier::Entry entry = manifest.entries[left - 1];
    const auto reaches = [&entry](const auto& each) {
      const Undo& undo = each.second;
      return !undo.complete && entry.end > undo.writer.first && entry.last_append_ms >= undo.rollback.since_ms;
    };
    if (std::ranges::none_of(undos, reaches)) break;
    if (entry.page) {
      const auto page = TAKE(fetch_manifest(bucket, entry.key));
      const std::size_t behind = manifest.entries.size() - left;
      tier::open_page(manifest, left - 1, page);
      left = manifest.entries.size() - behind;
      continue;
    }
    const auto object = TAKE(fetch_batches(bucket, entry));
    TRY(search_object(undos, object, manifest.start));
    --left;
  }
  return Ok{};
}

void abort_in(tier::Run& run, ProducerId producer, const Undo& undo, Offset end) {
  auto next = undo.markers.lower_bound(run.base);
  Offset first = next == undo.markers.begin() ? undo.first : *std::prev(next) + 1;
  for (; next != undo.markers.end() && first < run.end; first = *next++ + 1)
    run.aborted.push_back({producer, first, *next, first});
  // The marker of its last transaction was not uploaded.
  if (undo.writer.open && first < run.end) run.aborted.push_back({producer, first, end, first});
}

void abort_in(tier::Run& run, const Undos& undos, Offset end) {
  record::Compressor compressor;
  const Buffer original = std::exchange(run.batches, {});
  for (Bytes rest = original; const auto batch = record::next_batch(rest);) {
    const record::BatchHeader header = *record::parse_header(*batch);
    const auto undo = undos.find(header.producer_id);
    const bool ends = undo != undos.end() && undo->second.markers.contains(header.base_offset);
    auto marker = ends ? record::parse_marker(*batch) : std::nullopt;
    if (!marker) {
      append(run.batches, *batch);
      continue;
    }
    marker->commit = false;
    Buffer made = record::marker_batch(*marker, header.max_timestamp, compressor);
    record::stamp(made, header.base_offset, header.leader_epoch);
    append(run.batches, made);
  }
  for (const auto& [producer, undo] : undos) abort_in(run, producer, undo, end);
}

Offset first_of(const Undos& undos) {
  Offset first{INT64_MAX};
  for (const auto& [producer, undo] : undos) first = std::min(first, undo.first);
  return first;
}

Status rewrite(BucketAccess& access, History& history, const Undos& undos) {
  bucket::Bucket& bucket = access.bucket;
  const Offset first = first_of(undos);
  for (tier::Entry& entry : history.manifest.entries) {
    if (entry.end <= first) continue;
    const auto object = TAKE(fetch_batches(bucket, entry));
    tier::ObjectBuilder builder(tier::next_key(history.tier, access.random.next(), tier::KeyKind::batches), entry.base,
                                entry.stored_bytes);
    for (std::size_t block = 0; block < object.blocks(); ++block) {
      auto run = TAKE(object.run(block));
      abort_in(run, undos, history.manifest.end);
      if (run.end > run.base) TRY(builder.add(run));
    }
    TRY(store_object(bucket, builder.entry().key, builder.finish()));
    entry = builder.entry();
  }
  return Ok{};
}

// Whether a partition's history has all that a transaction wrote there.
bool has_transaction(const History& history, ProducerId producer, tier::Decision decision, WallMillis decided,
                     bool is_old) {
  constexpr std::int64_t clock_slack_ms = 60'000;
  const tier::Writer* const writer = tier::find_writer(history.manifest.writers, producer);
  if (writer != nullptr && writer->decision >= decision) return true;  // Its marker was uploaded.
  if (!history.damage.empty()) return true;                            // Nobody knows, and the report says so.
  if (is_old && history.tier.empty()) return true;                     // Retention has deleted it.
  // The manifest has forgotten it.
  return decided.value() + tier::writer_memory_ms < history.tier.append_ms + clock_slack_ms;
}

TornTransactions::Holds holds_in(const Decisions& decisions, const Histories& histories) {
  return [&](const auto& participant, ProducerId producer, tier::Decision decision, WallMillis decided) {
    const broker::TierKey partition{participant.topic, participant.index};
    const broker::Topic* const topic = decisions.controller.find(participant.topic);
    // Untiered and paused topics lose their records anyway, which must not undo what the others have.
    if (topic == nullptr || !decisions.controller.tiers().contains(partition) ||
        broker::config_flag(topic->config, "remote.log.copy.disable"))
      return true;
    // Retention may have taken an old transaction's records, and with them all memory of it.
    const bool is_old = decided.value() + tier::writer_memory_ms < decisions.until.value();
    const auto found = histories.find(partition);
    return found == histories.end() ? is_old : has_transaction(found->second, producer, decision, decided, is_old);
  };
}

Undos undos_of(const History& history, const TornTransactions& torn) {
  const broker::disklog::EpochStart* const leap = broker::last_leap(history.manifest.epochs);
  Undos undos;
  for (const tier::Writer& writer : history.manifest.writers)
    if (auto rollback = torn.rollback_of(writer, leap != nullptr && writer.last < leap->start))
      undos.emplace(writer.producer, Undo{std::move(*rollback), writer, history.settled_end});
  return undos;
}

// True: `torn` now aborts more.
Result<bool> abort_dependents_in(bucket::Bucket& bucket, History& history, TornTransactions& torn) {
  Undos undos = undos_of(history, torn);
  TRY(search(bucket, history.manifest, undos));
  for (const auto& [producer, undo] : undos)
    if (!undo.commits.empty() && !torn.aborts(producer, undo.commits.begin()->first))
      torn.abort_from(producer, undo.rollback.from);  // It is newer than the copy of the coordinators' log.
  const Offset first = first_of(undos);
  Dependents dependents(torn);
  for (const tier::Entry& entry : history.manifest.entries) {
    if (entry.end <= first) continue;
    const auto object = TAKE(fetch_batches(bucket, entry));
    for (std::size_t block = 0; block < object.blocks(); ++block) {
      const auto run = TAKE(object.run(block, first));
      TRY(dependents.add(run.batches));
    }
  }
  return dependents.found();
}

// Lost objects are named later.
Status abort_dependents(bucket::Bucket& bucket, Histories& histories, TornTransactions& torn) {
  for (bool again = true; std::exchange(again, false);) {
    for (auto& [partition, history] : histories) {
      const auto found = history.tier.whole ? abort_dependents_in(bucket, history, torn) : Result<bool>(false);
      if (!found && !is_lost(found.error())) return found.error();
      again = again || (found && *found);
    }
  }
  return Ok{};
}

struct Aborted {
  std::map<tier::Decision, std::int64_t> commits;
  std::vector<std::string> places;
};

std::string aborted_line(const std::string& producer, const Aborted& aborted) {
  if (aborted.commits.empty())
    return fmt::format("{}: its last transaction, in {}", producer, fmt::join(aborted.places, ", "));
  return fmt::format(
      "{}: {} commit{} from {} on, in {}", producer, aborted.commits.size(), aborted.commits.size() == 1 ? "" : "s",
      text::format_iso8601(WallMillis{aborted.commits.begin()->second}), fmt::join(aborted.places, ", "));
}

// Returns what is lost of that log.
Result<Losses> read_decisions(bucket::Bucket& bucket, const broker::TierKey& partition, const CoordinatorLog& log,
                              TornTransactions& torn) {
  torn.begin_partition(log.file_end);
  TRY(torn.add(log.batches));
  Result<Losses> losses = Losses();
  if (log.history != nullptr)
    losses = read_history(bucket, partition, *log.history, log.history->tier.start,
                          [&torn](const Batches& frame) { return torn.add(frame.batches); });
  torn.end_partition();
  return losses;
}

}  // namespace

Result<Rollbacks> roll_back_torn(BucketAccess& access, const Decisions& decisions, Histories& histories) {
  bucket::Bucket& bucket = access.bucket;
  const broker::Controller& controller = decisions.controller;
  Rollbacks outcome;
  TornTransactions torn(decisions.until, holds_in(decisions, histories));
  const auto doubt = [&](const broker::TierKey& partition, const std::string& why) {
    outcome.doubtful.push_back(fmt::format("those of {}: {}", partition_name(controller, partition), why));
  };
  for (const auto& [index, log] : decisions.logs) {
    const broker::TierKey partition{wire::transaction_topic_id, index};
    const auto losses = TAKE(read_decisions(bucket, partition, log, torn));
    for (const Loss& loss : losses) doubt(partition, loss.why);
  }
  TRY(abort_dependents(bucket, histories, torn));

  std::map<std::string, Aborted> by_producer;
  for (auto& [partition, history] : histories) {
    Undos undos = undos_of(history, torn);
    history.manifest.writers.clear();
    const Status searched = search(bucket, history.manifest, undos);
    if (!searched && !is_lost(searched.error())) return searched.error();
    if (!searched || !history.damage.empty()) doubt(partition, searched ? history.damage : searched.error().what);
    std::erase_if(undos, [](const auto& each) {
      return each.second.first == Offset{INT64_MAX} || (each.second.commits.empty() && !each.second.writer.open);
    });
    if (history.tier.whole && first_of(undos) < history.manifest.compacted)
      outcome.doubtful.push_back(fmt::format("{} may lack the earlier values of the keys that were aborted there",
                                             partition_name(controller, partition)));
    TRY(rewrite(access, history, undos));
    for (const auto& [producer, undo] : undos) {
      Aborted& aborted =
          by_producer[undo.rollback.id.empty() ? fmt::format("producer {}", producer.value()) : undo.rollback.id];
      aborted.commits.insert(undo.commits.begin(), undo.commits.end());
      if (undo.rollback.from == tier::Decision{} && undo.writer.first < undo.first)
        doubt(partition, fmt::format("the bucket lacks the decisions of producer {}", producer.value()));
      aborted.places.push_back(
          fmt::format("{} from offset {}", partition_name(controller, partition), undo.first.value()));
    }
  }
  for (const auto& [producer, aborted] : by_producer) outcome.aborted.push_back(aborted_line(producer, aborted));
  for (const auto& [id, until] : torn.doubts())
    outcome.doubtful.push_back(fmt::format("those of {} until {}", id, text::format_iso8601(until)));
  return outcome;
}

}  // namespace edgelog::restore
