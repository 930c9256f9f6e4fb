// The lake's share of a period.
#include <algorithm>

#include "common/text/strings.h"
#include "lake/reader/lost_ranges.h"
#include "lake/reader/row_search.h"
#include "lake/rows/results.h"
#include "streams/ask/in_order.h"
#include "streams/ask/lake_portion.h"
#include "streams/ask/period_pass.h"
#include "streams/ask/progress_line.h"
#include "streams/ask/topics.h"

namespace edgelog::streams {
namespace {

// Each takes some megabytes.
constexpr std::size_t pieces_at_once_max = 8;

bool has_name_like(const Names& fields, std::string_view lower_case) {
  return std::ranges::any_of(fields, [&](const std::string& field) { return text::lower_case(field) == lower_case; });
}

}  // namespace

Result<ops::History> Period::open_history(ops::Cluster& cluster, std::size_t source, const Scope& scope) const {
  const std::string& topic = outline_.sources[source].topic;
  auto history =
      ops::History::open(cluster, topic, lake_selection(scope, outline_), prefer_, ops::QueryResults::included);
  if (!history || history->archive().has_results()) return history;
  if (!scope.sites.by_column || !has_name_like(fields_in(history->archive().columns()), "site")) return history;
  // Rows whose key has no site may have it in that field.
  return ops::History::open(cluster, topic, lake_selection({.read = scope.read}, outline_), prefer_);
}

// It refuses at once, so that nobody waits for the rest to be read.
Status Period::learn_from_history(Pass& pass) {
  Input& input = inputs_[pass.source];
  input.note_missing(pass.history.missing());
  TRY(ops::accept_missing(input.missing, question_.accepts_partial));
  if (!pass.history.archive().has_table()) return Ok{};
  input.lake_fields = fields_in(pass.history.archive().columns());
  if (pass.history.archive().has_results())
    for (const std::string_view added : {lake::key_field, lake::query_field})
      input.lake_fields.erase(std::string(added));
  for (const std::string& field : input.lake_fields)
    if (!input.survey.wants(field) && !input.survey.may_rename(field)) input.survey.learn_column(field, {});
  pass.has_enough = input.is_void;
  return Ok{};
}

Status Period::read_lake(Pass& pass) {
  Input& input = inputs_[pass.source];
  const ops::Archive& archive = pass.history.archive();
  const LakeFields fields(archive.columns(), outline_, input.survey, input.typed_fields);
  const auto read = [&](const lake::Piece& piece) -> Result<std::unique_ptr<Portion>> {
    auto portion = std::make_unique<Portion>(question_, outline_, pass.source, pass.scope, input.shortcut);
    TRY(take_piece(archive, piece, fields, *portion));
    return portion;
  };
  InOrder<std::unique_ptr<Portion>> portions([&](std::unique_ptr<Portion>& portion) { return merge(pass, *portion); });
  ProgressLine progress;
  for (std::size_t file = 0; file < archive.files().size() && !pass.has_enough; ++file) {
    progress.show("Read", static_cast<std::int64_t>(file), std::ssize(archive.files()), "files of the lake");
    const auto pieces = TAKE(archive.pieces(archive.files()[file]));
    for (auto piece = pieces.begin(); piece != pieces.end() && !pass.has_enough; ++piece) {
      TRY(portions.leave_room(pieces_at_once_max));
      TRY(portions.add([&read, next = *piece] { return read(next); }));
    }
  }
  return portions.finish();
}

// In the order in which they were written, so that each correction replaces what it did in the log. The rows that a
// restore took from the log stand at its fork.
Status Period::read_results(ops::Cluster& cluster, Pass& pass) {
  TRY(learn_from_history(pass));
  TRY(turn_to(cluster, outline_.sources[pass.source].topic));
  const ops::Archive& archive = pass.history.archive();
  std::vector<ops::Range> rest = pass.unread;
  for (const ops::Range& in_log : rest)
    TRY(read_result_rows(pass, {in_log.partition, 0, archive.cut(in_log.partition)}));
  for (const ops::Range& lost : ops::lost_ranges(archive.lost_rows())) {
    const auto own =
        std::ranges::find(rest, ops::in_own_partition(archive.lost_rows(), lost).partition, &ops::Range::partition);
    if (own != rest.end() && own->from < lost.from) {
      pass.unread = {{own->partition, own->from, std::min(own->to, lost.from)}};
      own->from = pass.unread.front().to;
      TRY(read_log(cluster, pass));
    }
    TRY(read_result_rows(pass, lost));
  }
  pass.unread = std::move(rest);
  return read_log(cluster, pass);
}

Status Period::read_result_rows(Pass& pass, const ops::Range& range) {
  constexpr std::int64_t portion_rows = 4'096;
  if (pass.has_enough) return Ok{};
  std::unique_ptr<Portion> portion;
  const auto hand_over = [&]() -> Status {
    if (!portion) return Ok{};
    portion->events.close();
    return merge(pass, *std::exchange(portion, nullptr));
  };
  ProgressLine progress;
  std::int64_t rows = 0;
  const auto take = [&](const ops::EventView& row) -> Status {
    if (!portion)
      portion = std::make_unique<Portion>(question_, outline_, pass.source, pass.scope, shortcut(pass.source));
    portion->take(row);
    if (++rows % portion_rows != 0) return Ok{};
    progress.show("Read", row.offset - range.from, range.size(), "results in the lake");
    return hand_over();
  };
  TRY(ops::visit_rows(pass.history.archive(), range, take));
  return hand_over();
}

}  // namespace edgelog::streams
