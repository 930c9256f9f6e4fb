// Keeps only the current results of queries in a table that began with them (L8).
#include <utility>

#include "lake/tables/topic_table.h"

namespace edgelog::lake {

void TopicTable::add(const Event& event) {
  std::optional<QueryResult> result = result_in(event);
  // A site can set any header, and must not be able to end the union read of a topic.
  if (result && event.producer && is_agent_producer_id(ProducerId{*event.producer})) result.reset();
  if (result && event.producer) pending_.has_results = true;
  if (result && result->window_ms && !keeps_current_results())
    for (const auto& [name, value] : event.headers)
      has_appended_corrections_ |=
          result->retracted || name == (result->relayed ? "edgelog.correction" : "edgelog.replaces");
  if (result && result->relayed && !keeps_current_results()) result->window_ms.reset();
  if (result && result->window_ms) {
    if (!keeps_current_results()) return append_result(event);
    if (result->preliminary) return;  // Storing it would rewrite files at every commit while its window is open.
    replacements_.note(event, *result);
    if (result->retracted) return;
  }
  misfits_ += maker_.add(event, schema_, rows_, result ? &*result : nullptr);
}

// A table that has rows without the mark goes on as it began, since users' views rely on that.
bool TopicTable::keeps_current_results() {
  const auto mark = schema_.index_of(query_field);
  const bool is_marked = mark && schema_.field(*mark).column(Type::text) != 0;
  if (!is_marked && table_.metadata().totals().rows > 0) return false;
  return schema_.column_for(key_field, Type::text) != 0 && schema_.column_for(query_field, Type::text) != 0;
}

// Offsets alone cannot tell which of two results is newer once the log has gone back.
void TopicTable::append_result(const Event& event) {
  std::vector<EventHeader> headers(event.headers.begin(), event.headers.end());
  const std::string restores = std::to_string(pending_.restores);
  if (pending_.restores > 0) headers.push_back({"edgelog.restores", restores});
  Event numbered = event;
  numbered.headers = headers;
  misfits_ += maker_.add(numbered, schema_, rows_);
}

// A first result may replace rows too, as when a query computes it again after a restore. The files' bounds keep that
// cheap: a new window lies after all of them.
Status TopicTable::remove_replaced_results(Change& change) {
  const Replacements replacements = std::exchange(replacements_, {});
  if (replacements.empty()) return Ok{};
  const Columns& columns = table_.metadata().columns;
  const RowFilter remove = [&](Rows& rows) { replacements.remove_from_stored(columns, rows); };
  std::size_t replaced = replacements.remove_from_waiting(schema_.columns(), rows_);
  for (const DataFile* file : table_.files()) {
    if (!file->month || !replacements.may_replace(file->times)) continue;
    const std::size_t before = replaced;
    TRY(visit_file(table_.folder(), columns, *file, [&](Rows& rows) -> Status {
      replaced += replacements.remove_from_stored(columns, rows);
      return going_on_() ? Status(Ok{}) : stopping();
    }));
    if (replaced > before) TRY(rewrite(table_, columns, {file}, remove, going_on_, change));
  }
  pending_.replaced_rows += static_cast<std::int64_t>(replaced);
  return Ok{};
}

}  // namespace edgelog::lake
