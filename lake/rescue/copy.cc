#include "lake/rescue/copy.h"

#include <fmt/format.h>

#include <algorithm>

#include "lake/tables/gap_table.h"
#include "lake/tables/records.h"

namespace edgelog::lake {
namespace {

constexpr const char* copied_claims_key = "edgelog/agents.txt";

class TableCopier {
 public:
  TableCopier(bucket::Bucket& source, bucket::Bucket& destination, const CopyOptions& options, CopiedTable& outcome)
      : from_{&source, topic_prefix(outcome.name)},
        to_{&destination, topic_prefix(outcome.name), {}, false},
        options_(options),
        outcome_(outcome) {}

  Status run();

 private:
  Status copy_version(const TableFiles& source);
  Status check_removals(const TableFiles& copy, const TableFiles& source);
  Status send(const TableFiles& source, const DataFile& file);
  Status publish(const TableFiles& source);

  const Folder from_, to_;
  const CopyOptions& options_;
  CopiedTable& outcome_;
};

// The workers delete replaced files after a while. A file is missing only if the newest version still needs it.
Status TableCopier::run() {
  constexpr int attempts_max = 10;
  Status copied = Ok{};
  std::string list_before;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const auto source = load_table_files(from_);
    if (source && !*source)
      return Error{Code::not_found, fmt::format("{} has no metadata; {}", from_.url(""), from_.remedy())};
    if (source && (*source)->contents.list == list_before) return copied;
    if (source) list_before = (*source)->contents.list;
    copied = source ? copy_version(**source) : source.error();
    if (copied || (copied.error().code != Code::not_found && copied.error().code != Code::exists)) break;
  }
  return copied;
}

Status TableCopier::copy_version(const TableFiles& source) {
  const auto listed = from_.list(), present = to_.list();
  if (!listed || !present) return (listed ? present : listed).error();
  const auto missing = TAKE(from_.find_missing(source.contents, *listed));
  if (!missing.empty()) return Error{Code::not_found, from_.url(missing.front()) + " is missing; " + from_.remedy()};
  const auto copy = load_table_files(to_);
  const bool has_foreign_files = std::ranges::any_of(*present, [&](const auto& object) {
    return object.first.ends_with(".parquet") &&
           object.first.find("/" + table_mark(source.metadata)) == std::string::npos;
  });
  if (has_foreign_files || (copy && *copy && table_mark((*copy)->metadata) != table_mark(source.metadata)))
    return Error{Code::invalid,
                 fmt::format("{} holds another table of this name, perhaps from before it was rebuilt; move "
                             "that away, or copy to another destination",
                             to_.url(""))};
  if (!copy)
    return Error{Code::io, fmt::format("the copy cannot be read, so move {} away: {}", to_.url(""),
                                       copy.error().what.substr(0, copy.error().what.find("; ")))};
  if (*copy) TRY(check_removals(**copy, source));
  for (const DataFile* file : source.contents.files())
    if (!present->contains(file->name) || present->at(file->name) != file->bytes) TRY(send(source, *file));
  return publish(source);
}

// The requests are read after the version, so they include all that it has obeyed.
Status TableCopier::check_removals(const TableFiles& copy, const TableFiles& source) {
  for (const auto& [id, erased] : copy.metadata.progress.erased)
    if (!source.metadata.progress.erased.contains(id))
      return Error{Code::invalid,
                   fmt::format("the copy has obeyed the request to erase {} and the lake has not, so erased rows could "
                               "return. Start the worker, and give the lake the copy's requests with `edgelog lake "
                               "erasures --repeat`",
                               id)};
  const bool has_news = source.metadata.progress.erased != copy.metadata.progress.erased;
  const auto requests =
      TAKE(has_news ? load_requests(*from_.bucket) : Result<std::vector<Request>>(std::vector<Request>()));
  const auto removals =
      TAKE(account_for_rows(copy, source, requests, options_.retention_of(outcome_.name, source.metadata.progress)));
  if (removals.unexplained > 0)
    return Error{
        Code::invalid,
        fmt::format("the copy has {} rows that the lake lacks, although they were neither erased nor expired. Put the "
                    "lake back from {}, or keep that copy and copy to another destination",
                    removals.unexplained, to_.url(""))};
  outcome_.removed = removals;
  return Ok{};
}

// A file is decoded first, so that damage never replaces the good files that were merged into it.
Status TableCopier::send(const TableFiles& source, const DataFile& file) {
  const auto bytes = TAKE(from_.get(file.name));
  TRY(verify_file(from_, source.metadata.columns, file, bytes));
  TRY(to_.put(file.name, bytes));
  ++outcome_.files;
  outcome_.bytes += file.bytes;
  options_.on_progress(outcome_);
  return Ok{};
}

// Iceberg's addresses are absolute, so the copy gets manifests of its own.
Status TableCopier::publish(const TableFiles& source) {
  const auto versions = TAKE(list_versions(*to_.bucket, to_.prefix));
  Table table = Table::restart(to_, source.metadata,
                               std::max(source.metadata.version, versions.empty() ? 1 : versions.back() + 1));
  Change change;
  for (const DataFile* file : source.contents.files()) change.added.push_back(*file);
  TRY(table.commit(std::move(change), source.metadata.clock));
  TRY(table.forget_past());
  if (!table.missing().empty())
    return Error{Code::io, to_.url(table.missing()[0]) + " vanished; does another program write there?"};
  outcome_.rows = table.metadata().totals().rows;
  if (!source.metadata.progress.erased.empty()) TRY(to_.bucket->remove_old_versions(to_.key(""), {}));
  return Ok{};
}

Status copy_requests(bucket::Bucket& source, bucket::Bucket& destination) {
  const auto requests = TAKE(load_requests(source));
  for (const Request& request : requests)
    if (!destination.head(request_key(request.id))) TRY(store_request(destination, request));
  return Ok{};
}

Status copy_gaps(bucket::Bucket& source, bucket::Bucket& destination, WallMillis now) {
  const auto gaps = TAKE(load_gaps({&source, gaps_prefix}));
  return store_gaps({&destination, gaps_prefix, {}, false}, gaps, false, now);
}

}  // namespace

// The succession is read first, so it never names a later topic than the copied table follows.
Status copy_table(bucket::Bucket& source, bucket::Bucket& destination, const CopyOptions& options, CopiedTable& table) {
  const auto succession = source.get(succession_key(table.name));
  if (!succession && !succession.failed_with(bucket::Kind::missing)) return succession.error();
  TRY(TableCopier(source, destination, options, table).run());
  if (succession) TRY(destination.put(succession_key(table.name), succession->bytes));
  return Ok{};
}

Status copy_records_of(const std::string& table, bucket::Bucket& source, bucket::Bucket& destination, WallMillis now) {
  TRY(copy_requests(source, destination));
  const auto all = TAKE(load_gaps({&source, gaps_prefix}));
  Gaps gaps;
  for (const auto& [key, gap] : all.rows())
    if (gap.topic.empty() || gap.topic == table) gaps.add(gap);
  gaps.drop(gaps_unreadable);
  return gaps.rows().empty() ? Ok{} : store_gaps({&destination, gaps_prefix}, gaps, true, now);
}

// The claims of completeness are read before the tables and written after them, so they never promise more than those
// hold.
Result<std::vector<CopiedTable>> copy_lake(bucket::Bucket& source, bucket::Bucket& destination,
                                           const CopyOptions& options) {
  const auto claims = source.get(copied_claims_key);
  if (!claims && !claims.failed_with(bucket::Kind::missing)) return claims.error();
  const auto names = list_tables(source), copied_names = list_tables(destination);
  if (!names || !copied_names) return (names ? copied_names : names).error();
  TRY(copy_requests(source, destination));
  std::vector<CopiedTable> tables;
  for (const std::string& name : *names) {
    CopiedTable& table = tables.emplace_back(CopiedTable{name});
    if (const Status copied = copy_table(source, destination, options, table); !copied)
      table.refusal = copied.error().what;
  }
  for (const std::string& name : *copied_names)
    if (std::ranges::find(*names, name) == names->end())
      tables.push_back(
          {.name = name,
           .refusal = fmt::format("the lake lacks this table. If it was removed on purpose, delete {}/{} too",
                                  destination.url(), topic_prefix(name))});
  TRY(copy_requests(source, destination));
  TRY(copy_gaps(source, destination, options.now));
  if (claims && std::ranges::all_of(tables, [](const CopiedTable& table) { return table.refusal.empty(); }))
    TRY(destination.put(copied_claims_key, claims->bytes));
  return tables;
}

}  // namespace edgelog::lake
