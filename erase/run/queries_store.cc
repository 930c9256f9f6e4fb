// The running queries as a store.
#include "common/io/loop.h"
#include "common/sasl/scram.h"
#include "common/text/strings.h"
#include "erase/request/versions.h"
#include "erase/run/queries.h"
#include "erase/run/result_columns.h"

namespace edgelog::ops::erasing {
namespace {

class QueryStore final : public Store {
 public:
  QueryStore(const Act& act, Store& log) : act_(act), log_(log) {}

  Status preview(Preview& preview) override {
    preview.lines.append_range(sentences_on_columns(act_.carrying));
    return Ok{};
  }

  // Their corrections are new records, which the log has to search too.
  Status obey(Outcome& outcome) override {
    if (act_.lakes.queries().empty()) return Ok{};
    for (const Withdrawal& withdrawal : withdrawals()) {
      const auto queries = TAKE(await_queries(act_.cluster, act_.lakes, withdrawal, act_.timeout));
      for (const QueryOutcome& query : queries) add_query(query, outcome);
    }
    TRY(log_.obey(outcome));
    return act_.is_erasure() && outcome.failures.empty() ? drop_earlier_figures() : Ok{};
  }

  void add_remains(Outcome& outcome) override {
    if (act_.is_erasure())
      outcome.remainders.append_range(remainders_of_former_queries(act_.cluster, act_.lakes.queries(), act_.topics));
  }

 private:
  // A lake would keep what the corrections replace until its next commit, and then in its snapshots. It ends both for
  // any request, so it gets one whose period is empty, in a version for which no sink searches its table.
  Status drop_earlier_figures() const {
    std::vector<lake::Request> requests;
    std::vector<cli::Lakes::Awaited> awaited;
    for (lake::Request request : act_.requests) {
      const std::vector<std::string> lakes = lakes_with_corrections(request);
      if (lakes.empty()) continue;
      request = {text::hex(sasl::random_bytes(8)), request.topic, request.salt, request.conditions};
      request.version = lake::late_version;
      request.from = request.to = WallMillis{0};
      TRY(cli::mark_events(act_.cluster, request));
      request.made = io::wall_now();
      for (const std::string& name : lakes) awaited.push_back({request.id, request.topic, name});
      requests.push_back(std::move(request));
    }
    TRY(act_.lakes.topic().send(requests));
    return awaited.empty() ? Ok{} : act_.lakes.await(awaited, act_.timeout);
  }

  // Those that have obeyed the request, if queries with windows write its topic.
  std::vector<std::string> lakes_with_corrections(const lake::Request& request) const {
    const auto corrects = [&](const cli::QueryLink& query) {
      return query.to == request.topic && query.grid != "none";
    };
    if (std::ranges::none_of(act_.lakes.queries(), corrects)) return {};
    std::vector<std::string> lakes = act_.lakes.with_table(request.topic);
    std::erase_if(lakes,
                  [&](const std::string& name) { return act_.lakes.topic().reply(request.id, name) == nullptr; });
    return lakes;
  }

  std::vector<Withdrawal> withdrawals() const {
    std::vector<Withdrawal> all;
    all.reserve(act_.imports.size());
    for (const auto& [topic, id] : act_.imports) all.push_back({.topics = {topic}, .import = id});
    if (act_.is_undo()) return all;
    Withdrawal one{act_.topics, act_.from ? act_.from->value() : 0, act_.to ? act_.to->value() : INT64_MAX};
    for (const lake::Request& request : act_.requests) one.ends[request.topic] = request.ends;
    return {one};
  }

  void add_query(const QueryOutcome& query, Outcome& outcome) const {
    using enum QueryOutcome::State;
    // A replacement has a request for such results. Those that share an old event's time and key are the new ones.
    const auto link = std::ranges::find(act_.lakes.queries(), query.query, &cli::QueryLink::name);
    const bool has_request = link != act_.lakes.queries().end() && std::ranges::contains(act_.topics, link->to);
    if (act_.is_replacement() && has_request && query.state != not_done) return;
    switch (query.state) {
      case done:
        if (!std::ranges::contains(outcome.checked, query.line() + '.')) outcome.checked.push_back(query.line() + '.');
        return;
      case ends_by_itself: return outcome.remainders.push_back({query.what, Remainder::End::by_itself, query.how});
      case needs_step: return outcome.add_step(query.what, query.how);
      case not_done: return outcome.failures.push_back(query.line());
    }
  }

  const Act& act_;
  Store& log_;
};

}  // namespace

std::unique_ptr<Store> store_of_queries(const Act& act, Store& log) { return std::make_unique<QueryStore>(act, log); }

}  // namespace edgelog::ops::erasing
