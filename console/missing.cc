#include "console/missing.h"

#include <fmt/core.h>

#include "common/text/strings.h"

namespace edgelog::ops::console {
namespace {

bool is_gone_for_good(const MissingPeriod& missing) {
  return missing.kind == MissingPeriod::Kind::hole || missing.kind == MissingPeriod::Kind::expired;
}

std::string_view kind_in_api(const MissingPeriod& missing) {
  if (missing.kind == MissingPeriod::Kind::expired) return "expired";
  if (missing.kind == MissingPeriod::Kind::hole) return "lost";
  return missing.makes_incomplete() ? "unavailable" : "possible";
}

}  // namespace

std::string missing_period_text(const Visit& visit, const MissingPeriod& missing) {
  const std::string sentence = text::upper_case(missing.sentence.substr(0, 1)) + missing.sentence.substr(1);
  return fmt::format("{}: {}.", sentence,
                     visit.is_viewer() && !is_gone_for_good(missing)
                         ? "the server's history cannot be read now; tell your operator"
                         : missing.cause);
}

void put_missing_period(Document& out, const Visit& visit, const MissingPeriods& periods) {
  const auto all = as_one(periods);
  if (!all) return;
  const auto put_members = [&](const MissingPeriod& missing) {
    out.put("from_ms", std::max<std::int64_t>(missing.from_ms, unknown));
    out.put("to_ms", missing.to_ms);
    out.put("kind", kind_in_api(missing));
    out.put("text", missing_period_text(visit, missing));
  };
  out.put_object("missing", [&] { put_members(*all); });
  out.put_rows("missing_periods", periods, put_members);
}

bool accepts_partial_file(const Visit& visit) { return visit.request.parameter("partial") == "true"; }

Status refuse_if_missing(Visit& visit, const MissingPeriods& periods) {
  const auto missing = as_one(periods);
  if (!missing || !missing->makes_incomplete()) return Ok{};
  visit.failure_for_viewer = missing_period_text(visit, *missing);
  return Error{Code::io, visit.failure_for_viewer};
}

}  // namespace edgelog::ops::console
