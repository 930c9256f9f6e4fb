#include "ops/use/numbers.h"

#include <cmath>

#include "common/text/numbers.h"
#include "lake/reader/history.h"
#include "lake/reader/numbers.h"
#include "ops/kafka/scan.h"
#include "ops/model/happened.h"
#include "ops/model/object.h"

namespace edgelog::ops::use {
namespace {

void take_numbers_of(const EventView& event, const NumberSearch& search, json::Reader& reader, const TakeNumber& take) {
  const std::int64_t at_ms = when_happened(event).at_ms;
  if (at_ms < search.period.from_ms || at_ms >= search.period.to_ms) return;
  const Object value = Object::parse(reader, event.value());
  for (const std::string& field : search.fields)
    if (const auto number = text::to_number<double>(value.value(field).text); number && std::isfinite(*number))
      take(event.key(), field, {at_ms, *number});
}

Status read_numbers_in_log(const History& history, Cluster& cluster, const NumberSearch& search,
                           const TakeNumber& take) {
  json::Reader json;
  const Reader::Visit visit = [&](const EventView& event) {
    const bool is_wanted =
        search.keys.empty() || std::binary_search(search.keys.begin(), search.keys.end(), event.key());
    if (is_wanted) take_numbers_of(event, search, json, take);
    return true;
  };
  return history.read_log(cluster, Search{.topic = search.topic, .filter = {}, .within = search.sites}.site_tags(),
                          visit);
}

bool affects(const MissingPeriod& missing, meter::Span shown) {
  return missing.is_temporary() || (missing.from_ms < shown.to_ms && missing.to_ms > shown.from_ms);
}

// A viewer learns that the lake is out of reach, but not its address.
std::string sentence_for(const Cluster& cluster, const MissingPeriod& missing) {
  if (!cluster.options().shows) return missing.error().what;
  return missing.sentence +
         (missing.is_temporary() ? ": the server's history cannot be read now; tell your operator" : "");
}

}  // namespace

Status read_numbers(Cluster& cluster, const NumberSearch& search, const TakeNumber& take, Unread& missing) {
  const lake::Selection selection{
      .within = search.sites, .keys = search.keys, .from_ms = search.period.from_ms, .to_ms = search.period.to_ms};
  const auto history = TAKE(History::open(cluster, search.topic, selection, Prefer::lake));
  MissingPeriods lacked = history.missing();
  std::erase_if(lacked, [&search](const MissingPeriod& one) { return !affects(one, search.shown); });
  if (const auto period = as_one(lacked);
      period && (!missing.makes_incomplete || (missing.has_only_expired && period->makes_incomplete())))
    missing = {sentence_for(cluster, *period), period->makes_incomplete(),
               period->kind == MissingPeriod::Kind::expired};
  TRY(read_numbers_in_log(history, cluster, search, take));
  const auto take_row = [&take](const ArchivedNumber& number) {
    if (!number.is_state && std::isfinite(number.value)) take(number.key, number.field, {number.at_ms, number.value});
  };
  return visit_numbers(history.archive(), search.fields, take_row, Numerals::counted);
}

}  // namespace edgelog::ops::use
