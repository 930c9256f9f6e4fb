#include "streams/kafka/first_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/json/object.h"
#include "common/text/connect_marks.h"

namespace edgelog::streams {

FirstCopies::FirstCopies(const Assignment& task) : query_(task.query), marks_(task, text::copy_mark_topic) {}

Result<std::string> FirstCopies::reason_to_wait(const std::atomic<bool>& stop) {
  if (std::ranges::all_of(query_.tables, [](const TableSpec& table) { return table.topic.empty(); }))
    return std::string();
  const auto take = [this](const Record& record) -> Status {
    const std::string key(record.key.value_or(""));
    if (!key.starts_with(text::copy_mark_prefix)) return Ok{};
    copying_.erase(key);
    if (const auto mark = json::Object::parse(record.value.value_or("")); mark && !mark->is_true("complete"))
      copying_[key] = mark->text("source").substr(0, 200);
    return Ok{};
  };
  TRY(marks_.read_on(take, stop));
  for (const TableSpec& table : query_.tables)
    if (const auto source = copying_.find(text::copy_mark_prefix + table.topic); source != copying_.end())
      return fmt::format(
          "{}: waiting until the source {} has copied its whole table to topic {}; `edgelog status` shows whether that "
          "source runs",
          table.place, source->second, table.topic);
  return std::string();
}

}  // namespace edgelog::streams
