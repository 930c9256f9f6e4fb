#include "console/missing.h"

#include <fmt/core.h>

#include "common/text/strings.h"
#include "lake/reader/holes.h"

namespace edgelog::ops::console {

std::string missing_period_text(const Visit& visit, const MissingPeriod& missing) {
  const std::string sentence = text::upper_case(missing.sentence.substr(0, 1)) + missing.sentence.substr(1);
  return fmt::format("{}: {}.", sentence,
                     visit.is_viewer() && !is_hole(missing)
                         ? "the server's history cannot be read now; tell your operator"
                         : missing.cause);
}

void put_missing_period(Document& out, const Visit& visit, const std::optional<MissingPeriod>& missing) {
  if (!missing) return;
  out.put_object("missing", [&] {
    out.put("from_ms", std::max<std::int64_t>(missing->from_ms, unknown));
    out.put("to_ms", missing->to_ms);
    out.put("text", missing_period_text(visit, *missing));
  });
}

bool accepts_partial_file(const Visit& visit) { return visit.request.parameter("partial") == "true"; }

Status refuse_if_missing(Visit& visit, const std::optional<MissingPeriod>& missing) {
  if (!missing || !missing->makes_incomplete()) return Ok{};
  visit.failure_for_viewer = missing_period_text(visit, *missing);
  return Error{Code::io, visit.failure_for_viewer};
}

}  // namespace edgelog::ops::console
