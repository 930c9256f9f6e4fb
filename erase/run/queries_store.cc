// The running queries as a store.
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
    return log_.obey(outcome);
  }

  void add_remains(Outcome& outcome) override {
    if (act_.is_erasure())
      outcome.remainders.append_range(remainders_of_former_queries(act_.cluster, act_.lakes.queries(), act_.topics));
  }

 private:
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
