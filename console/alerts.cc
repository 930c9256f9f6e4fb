#include "console/alerts.h"

#include "console/visit.h"
#include "ops/model/alert_log.h"

namespace edgelog::ops::console {

Status write_notices(Document& out, const http::Request& request, std::string_view name, const Notices& notices,
                     const FetchEvents& fetch) {
  const auto given = [&](std::string_view parameter) { return std::string(request.parameter(parameter)); };
  const auto listing = list(notices, {given("show"), given("site"), given("text")});
  TRY(listing);
  std::int64_t begin = 0, limit = 100;
  TRY(read_parameter(request, "cursor", begin, INT32_MAX));
  TRY(read_parameter(request, "limit", limit, 500));
  std::vector<Notice> page = copies_of(listing->rows, begin, limit);
  const bool needs_events = asks_for_events(request) && std::ranges::any_of(page, &Notice::is_alarm);
  const Status fetched = needs_events ? fetch(page) : Ok{};
  out.put("values_error", fetched ? "" : fetched.error().what);
  out.put_object("counts", [&] {
    for (const auto& [filter, count] : listing->counts) out.put(filter, count);
  });
  out.put("matching", std::ssize(listing->rows));
  out.put("next", begin + limit < std::ssize(listing->rows) ? begin + limit : unknown);
  out.put_rows(name, page);
  return Ok{};
}

}  // namespace edgelog::ops::console
