// edgelog lake fetch.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/lake_choice.h"
#include "cli/commands/pipeline.h"
#include "cli/lake/fetch.h"
#include "cli/lake/files.h"
#include "cli/lake/kept_topics.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"

namespace edgelog::ops::cli {
namespace {

// The worker keeps the pipeline's topics beside those of its own settings.
Result<std::vector<std::string>> topics_to_fetch(Call& call, lake::Settings& settings) {
  if (bucket::is_s3(settings.store) || !settings.union_read)
    return Error{Code::invalid, fmt::format("expected a lake in a folder, with union_read; to fill the lake {}, use "
                                            "`edgelog lake copy` on the other server",
                                            settings.name)};
  TRY(call.await_cluster());
  const auto applied = TAKE(applied_lake_topics(call));
  for (const std::string& topic : applied)
    if (!settings.lists(topic)) settings.topics.push_back(topic);
  for (const std::string& topic : call.words)
    if (!settings.lists(topic))
      return Error{Code::invalid, fmt::format("expected topics that the lake {} keeps ({}), got \"{}\"", settings.name,
                                              joined(settings.topics), topic)};
  return call.words.empty() ? settings.topics : call.words;
}

Status fetch_from(const Call& call, TableFetch& fetch, const Offer& source) {
  const std::string since = day_text(source.topics.at(fetch.topic()).oldest_ms.value_or(0));
  const std::string risk = fmt::format("The lake {} has {} since {}, but may lack a period that this lake's table has.",
                                       source.lake, fetch.topic(), since);
  if (call.has("dry-run"))
    return call.done(fmt::format("{}: would fetch the history since {} from the lake {}.{}", fetch.topic(), since,
                                 source.lake, fetch.may_lose_rows_to(source) ? ' ' + risk : ""));
  if (fetch.may_lose_rows_to(source) && !call.has("yes")) TRY(confirm(printable(risk), fetch.topic()));
  const auto outcome = TAKE(fetch.perform(source));
  std::string sentence = fmt::format("{}: fetched {} since {} from the lake {}.", fetch.topic(),
                                     plural(outcome.rows, "row"), since, source.lake);
  if (!outcome.set_aside.empty())
    sentence += fmt::format(" No erasure reaches the former table, so delete it soon: {}", outcome.set_aside);
  return call.done(sentence, {{"rows", outcome.rows}, {"bytes", outcome.bytes}});
}

// If a lake fails, the next one may still have more than this one.
Status fetch_longest(Call& call, TableFetch& fetch) {
  if (fetch.sources().empty()) return call.done(fetch.topic() + ": no other lake has more history.", {{"rows", 0}});
  std::vector<Offer> failed;
  for (const Offer& source : fetch.sources()) {
    const Status fetched = fetch_from(call, fetch, source);
    if (fetched) {
      TRY(fetch.plan(failed));
      if (!fetch.sources().empty()) call.exit_code = 1;
      return Ok{};
    }
    if (fetched.error().code == Code::locked || fetched.error().code == Code::closed) return fetched;
    tell(printable(fmt::format("edgelog: {} was not fetched from the lake {}: {}", fetch.topic(), source.lake,
                               fetched.error().what)));
    failed.push_back(source);
  }
  call.exit_code = 1;
  return Ok{};
}

}  // namespace

Status lake_fetch(Call& call) {
  auto settings = TAKE(chosen_lake(call));
  const auto topics = TAKE(topics_to_fetch(call, settings));
  const auto store = TAKE(open_store(settings.store));
  const io::OwnedDescriptor lock(::open(store->url().c_str(), O_RDONLY | O_CLOEXEC));
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return Error{Code::exists, "another `edgelog lake fetch` is filling this lake; run this one when it has ended"};
  const auto offers = TAKE(read_offers_or_denial(call.cluster()));
  TRY(io::become_owner_of(store->url()));
  for (const std::string& name : topics) {
    const auto topic = call.cluster().topic(name);
    if (call.has("if-absent") && (!topic || io::file_exists(fmt::format("{}/topics/{}", store->url(), name)))) continue;
    if (!topic) {
      TRY(call.done(name + ": there is no such topic yet.", {{"rows", 0}}));
      continue;
    }
    TableFetch fetch(call.cluster(), settings, *store, *topic);
    TRY(fetch.plan(offers));
    TRY(fetch_longest(call, fetch));
  }
  return Ok{};
}

}  // namespace edgelog::ops::cli
