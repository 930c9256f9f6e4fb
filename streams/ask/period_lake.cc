// The lake's share of a period.
#include <algorithm>

#include "common/text/strings.h"
#include "streams/ask/in_order.h"
#include "streams/ask/lake_portion.h"
#include "streams/ask/period_pass.h"
#include "streams/ask/progress_line.h"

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
  auto history = ops::History::open(cluster, topic, lake_selection(scope, outline_), prefer_);
  if (!history || !scope.sites.by_column || !has_name_like(fields_in(history->archive().columns()), "site"))
    return history;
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

}  // namespace edgelog::streams
