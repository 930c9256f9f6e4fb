#include "cli/lake/fetch.h"

#include <fmt/format.h>

#include <filesystem>

#include "cli/lake/files.h"
#include "common/io/files.h"
#include "lake/reader/catalog_client.h"
#include "lake/reader/lost_history.h"
#include "lake/rescue/copy.h"
#include "lake/tables/records.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

Status move_folder(const std::filesystem::path& from, const std::filesystem::path& to) {
  TRY(io::make_folder(to.parent_path(), 0750));
  std::error_code failure;
  std::filesystem::rename(from, to, failure);
  if (!failure) return Ok{};
  return Error{Code::io, fmt::format("cannot move {} to {}: {}", from.string(), to.string(), failure.message())};
}

bool is_behind(const lake::Progress& progress, const Offsets& starts) {
  for (std::int32_t partition = 0; const std::int64_t start : starts) {
    const auto position = progress.positions.find(partition++);
    if (position != progress.positions.end() && position->second.next < start) return true;
  }
  return false;
}

}  // namespace

std::string TableFetch::table_folder() const { return store_.url() + '/' + lake::topic_prefix(topic_.name); }

// The own table is described as if it kept its rows without limit, since no copy makes up for a shorter retention.
Status TableFetch::plan(const std::vector<Offer>& offers) {
  const auto loaded = TAKE(lake::load_table_files({&store_, lake::topic_prefix(topic_.name)}));
  if (const std::optional<lake::TableFiles>& own = loaded)
    own_ = describe_table({}, own->metadata, own->contents.files(), topic_.id);
  sources_ = offers_of(offers, topic_.name, QueryResults::included);
  std::erase_if(sources_, [this](const Offer& offer) {
    const KeptTopic& theirs = offer.topics.at(topic_.name);
    return offer.lake == settings_.name || !theirs.oldest_ms || covers(own_, history_of(theirs));
  });
  return Ok{};
}

bool TableFetch::may_lose_rows_to(const Offer& source) const {
  KeptTopic theirs = source.topics.at(topic_.name);
  theirs.retention_ms = 0;
  return own_.oldest_ms && !covers(theirs, history_of(own_));
}

// A worker that has stopped stays in its group until its session ends.
Status TableFetch::await_stopped_worker() {
  if (!io::file_exists(table_folder())) return Ok{};
  const Instant give_up = io::boottime_now() + std::max(seconds(60), cluster_.options().timeout);
  for (; io::boottime_now() < give_up; cluster_.pause(milliseconds(500))) {
    const auto group = read_group(cluster_, lake::group_of(settings_));
    if (!group && group.error().code != Code::not_found) return group.error();
    if (!group || group->members.empty()) return Ok{};
    show_progress("Waiting for edgelog-connect to stop");
  }
  return Error{Code::locked,
               fmt::format("a worker still writes the lake {}; stop edgelog-connect first", settings_.name)};
}

Status TableFetch::check_source(bucket::Bucket& source) {
  const auto newest = TAKE(lake::load_newest(source, lake::topic_prefix(topic_.name)));
  const std::optional<lake::Version>& version = newest;
  if (!version || version->metadata.progress.is_stopped || !version->metadata.progress.eras.follows(topic_.id))
    return Error{Code::io, "its table does not follow this topic; `edgelog status` says why"};
  const auto starts = TAKE(offsets_at(cluster_, topic_.name, at_start));
  if (own_.oldest_ms && is_behind(version->metadata.progress, starts))
    return Error{Code::io, "its table has fallen behind the log's retention; `edgelog status` says why"};
  std::error_code failure;
  const std::uintmax_t available = std::filesystem::space(store_.url(), failure).available;
  const std::int64_t needed = version->metadata.totals().bytes + settings_.keep_free.value();
  if (failure || std::cmp_greater_equal(available, needed)) return Ok{};
  return Error{Code::full, fmt::format("the disk of {} has {} free, and needs {} with `keep_free`", store_.url(),
                                       size_text(static_cast<std::int64_t>(available)), size_text(needed))};
}

Result<TableFetch::Outcome> TableFetch::stage(bucket::Bucket& source, const std::string& staging) {
  TRY(bucket::prepare({staging}));
  const auto store = TAKE(open_store({staging}));
  const auto no_retention = [](const std::string&, const lake::Progress&) { return Duration{}; };
  const auto show = [](const lake::CopiedTable& table) {
    show_progress(printable(fmt::format("Fetching {}: {}", table.name, size_text(table.bytes))));
  };
  lake::CopiedTable table{topic_.name};
  TRY(lake::copy_table(source, *store, {no_retention, show, io::wall_now()}, table));
  TRY(lake::copy_records_of(topic_.name, source, store_, io::wall_now()));
  return Outcome{table.rows, table.bytes};
}

// The succession names its table, so the former table ignores it.
Status TableFetch::swap_in(const std::string& staging, Outcome& outcome) {
  TRY(await_stopped_worker());
  const std::string prefix = lake::topic_prefix(topic_.name), succession = lake::succession_key(topic_.name);
  const auto loaded = lake::load_newest(store_, prefix);
  const std::optional<lake::Version> former = loaded ? *loaded : std::nullopt;
  if (io::file_exists(table_folder())) {
    if (!former || former->metadata.totals().rows > 0)
      outcome.set_aside = fmt::format("{}/.replaced-{}/{}", store_.url(), io::wall_now().value() / 1000, prefix);
    TRY(move_folder(table_folder(), outcome.set_aside.empty() ? staging + "/empty" : outcome.set_aside));
  }
  TRY(move_folder(staging + '/' + prefix, table_folder()));
  if (io::file_exists(staging + '/' + succession))
    TRY(move_folder(staging + '/' + succession, store_.url() + '/' + succession));
  return Ok{};
}

// A lake passes over names that begin with a dot. No erasure reaches the staged rows, so they never outlast the
// command.
Result<TableFetch::Outcome> TableFetch::perform(const Offer& source) {
  const auto remote = TAKE(open_remote_lake(cluster_, source.lake, source.urls));
  TRY(check_source(*remote));
  TRY(await_stopped_worker());
  const std::string staging = store_.url() + "/.fetching";
  std::error_code ignored;
  std::filesystem::remove_all(staging, ignored);
  Result<Outcome> outcome = stage(*remote, staging);
  const Status swapped = outcome ? swap_in(staging, *outcome) : Ok{};
  std::filesystem::remove_all(staging, ignored);
  TRY(swapped);
  return outcome;
}

}  // namespace edgelog::ops::cli
