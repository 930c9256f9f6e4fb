#include "cli/replay/run.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/import/undo_rights.h"
#include "cli/replay/site_replay.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::replaying {
namespace {

std::string failure_text(const ReplayReader& reader, ReplayFailure failure) {
  if (reader.kind == ReplayReader::Kind::mapping)
    return "another run or an erasure came between; run the command again";
  switch (failure) {
    case ReplayFailure::missing: return "the log no longer has its record: it has expired, or was erased or undone";
    case ReplayFailure::too_late: return "the results that it belongs to can no longer be corrected";
    case ReplayFailure::unsupported:
      return fmt::format("this {} cannot take a record out of order", name_of(reader.kind));
    case ReplayFailure::not_read: return fmt::format("the {} no longer reads its topic", name_of(reader.kind));
    case ReplayFailure::ignored:
    case ReplayFailure::rejected: break;
  }
  return fmt::format("the {} has rejected it again; its latest dead letter has the reason", name_of(reader.kind));
}

// The planned places of one reader that no request lists yet, apart from those that it had answered before the plan.
class Unlisted {
 public:
  Unlisted(ReplayReader reader, const ReaderPlan& plan) : reader_(std::move(reader)), seen_id_(plan.mark) {
    for (const auto& [topic, places] : plan.places)
      for (const auto& [place, planned] : places) {
        places_[topic].insert(place);
        newest_letter_ms_ = std::max(newest_letter_ms_, planned.letter_ms);
      }
  }

  // R1. Returns false if nothing is left. The ledger has just been read.
  Result<bool> list_next(Cluster& cluster, const ReplayLedger& ledger) {
    for (const ReplayRequest& request : ledger.requests().of(reader_))
      if (request.id > seen_id_) remove(request);
    std::erase_if(places_, [](const auto& entry) { return entry.second.empty(); });
    if (places_.empty()) return false;
    const std::int64_t after = ledger.requests().newest(reader_);
    // A sink's or a query's letter counts as answered by a later request, also if its worker's clock is ahead.
    const std::int64_t letter_ms = reader_.kind == ReplayReader::Kind::mapping ? 0 : newest_letter_ms_;
    const std::int64_t id = std::max({io::wall_now().value(), after + 1, ledger.mark_of(reader_) + 1, letter_ms});
    const auto& [topic, places] = *places_.begin();
    const auto end = std::next(places.begin(), static_cast<std::ptrdiff_t>(std::min(places.size(), replay_places_max)));
    show_progress(fmt::format("Replaying for {}: {} left", printable(owner_text(reader_)),
                              plural(std::ssize(places), "dead letter")));
    TRY(write_replay_request(cluster, {reader_, id, topic, {places.begin(), end}}, after));
    return true;
  }

 private:
  void remove(const ReplayRequest& request) {
    seen_id_ = request.id;
    for (const ReplayPlace& place : request.places) places_[request.topic].erase(place);
  }

  const ReplayReader reader_;
  std::int64_t seen_id_, newest_letter_ms_ = 0;
  std::map<std::string, std::set<ReplayPlace>> places_;
};

class Run {
 public:
  Run(Cluster& cluster, const Plan& plan, ReplayLedger& ledger, Remapper& remapper)
      : cluster_(cluster), plan_(plan), ledger_(ledger), remapper_(remapper), replayed_{.obstacles = plan.obstacles} {}

  Result<Replayed> run(Duration wait) {
    TRY(importing::grant_undone_rights(cluster_));
    for (const auto& [reader, plan] : plan_.readers)
      TRY(reader.kind == ReplayReader::Kind::mapping ? replay_site(reader, plan) : list_places(reader, plan));
    TRY(await_answers(wait));
    for (const auto& [reader, plan] : plan_.readers) count(reader, plan);
    return std::move(replayed_);
  }

 private:
  Status list_places(const ReplayReader& reader, const ReaderPlan& plan) {
    for (Unlisted unlisted(reader, plan);;) {
      TRY(read_ledger(cluster_, ledger_));
      const auto has_listed = TAKE(unlisted.list_next(cluster_, ledger_));
      if (!has_listed) return Ok{};
    }
  }

  bool has_open_request(const ReplayReader& reader) const {
    return ledger_.requests().newest(reader) > ledger_.mark_of(reader);
  }

  // A site has one open request at a time, so that no two runs write the events of one letter under different ids.
  Status replay_site(const ReplayReader& reader, const ReaderPlan& plan) {
    SiteReplay site(cluster_, ledger_, remapper_, reader, plan);
    Unlisted unlisted(reader, plan);
    for (Result<bool> goes_on = true; *goes_on;) {
      TRY(read_ledger(cluster_, ledger_));
      if (has_open_request(reader))
        TRY(site.finish_open_request());
      else
        goes_on = unlisted.list_next(cluster_, ledger_);
      TRY(goes_on);
    }
    replayed_.events += site.events();
    return Ok{};
  }

  Status await_answers(Duration wait) {
    for (Instant give_up = io::boottime_now() + wait;; cluster_.pause(milliseconds(300))) {
      const auto has_news = TAKE(read_ledger(cluster_, ledger_));
      if (has_news) give_up = io::boottime_now() + wait;
      const auto busy = std::ranges::find_if(plan_.readers, [this](const auto& entry) {
        return entry.first.kind != ReplayReader::Kind::mapping && has_open_request(entry.first);
      });
      if (busy == plan_.readers.end() || io::boottime_now() >= give_up) return Ok{};
      show_progress("Waiting for the " + printable(owner_text(busy->first)));
    }
  }

  void count(const ReplayReader& reader, const ReaderPlan& plan) {
    const ReplayReader subject = as_in_letters(reader);
    for (const auto& [topic, places] : plan.places)
      for (const auto& [place, planned] : places)
        count(reader, ledger_.standing_of({subject, topic, place.partition, place.offset}, planned.letter_ms));
    for (const auto& [id, answer] : ledger_.answers().of(reader))
      if (id > plan.mark && answer.is_confirmed && answer.outcome)
        replayed_.muted_alarms += answer.outcome->muted_alarms;
  }

  void count(const ReplayReader& reader, const ReplayStanding& standing) {
    using State = ReplayStanding::State;
    if (standing.state == State::replayed) {
      ++replayed_.letters;
      return;
    }
    std::string reason = "its outcome is lost or undone; run the command again";
    if (standing.state == State::failed) reason = failure_text(reader, standing.failure);
    if (standing.state == State::pending)
      reason = fmt::format("the {} has not answered; it replays the letter when it runs, from version 0.10 on",
                           name_of(reader.kind));
    replayed_.obstacles.add(owner_text(reader), reason);
  }

  Cluster& cluster_;
  const Plan& plan_;
  ReplayLedger& ledger_;
  Remapper& remapper_;
  Replayed replayed_;
};

}  // namespace

Result<Replayed> carry_out(Cluster& cluster, const Plan& plan, ReplayLedger& ledger, Remapper& remapper,
                           Duration wait) {
  return Run(cluster, plan, ledger, remapper).run(wait);
}

}  // namespace edgelog::ops::replaying
