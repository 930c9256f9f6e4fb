#include "ops/kafka/undone_entries.h"

#include "common/json/builder.h"
#include "common/text/numbers.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/undone.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view erased_period_prefix = "erased/period/", void_results_prefix = "erased/void/";

std::vector<ErasedPlace> places_in_entry(const Object& told) {
  const auto numbers = told.array("places", record_places_max * numbers_per_place);
  const auto number = [&](std::size_t index) { return text::number_in<std::int64_t>(numbers[index].raw); };
  std::vector<ErasedPlace> places;
  for (std::size_t i = 0; i + 2 < numbers.size(); i += numbers_per_place)
    places.push_back({number(i), number(i + 1), number(i + 2)});
  return places;
}

}  // namespace

UndoneEntry parse_undone_entry(std::string_view key, std::string_view value) {
  using enum UndoneEntry::Kind;
  if (key.starts_with("replay/")) return {replay};
  const auto producer = text::to_number<std::int64_t>(key);
  if (!producer && !key.starts_with(erased_places_prefix)) return {};
  json::Reader reader;
  const Object told = Object::parse(reader, value);
  UndoneEntry entry{import, told.text("topic"), told.integer("from_ms"), told.integer("to_ms")};
  if (producer) {
    entry.producer = *producer;
  } else if (key.starts_with(erased_period_prefix)) {
    entry.kind = told.is_true("awaited") ? awaited_period : period;
    entry.request = key.substr(erased_period_prefix.size());
  } else {
    entry.kind = key.starts_with(void_results_prefix) ? void_results : places;
    entry.places = places_in_entry(told);
  }
  return entry;
}

Status list_void_results(Cluster& cluster, const std::string& topic, const ErasedPlaces& places) {
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  for (const auto& [key, value] : records_of_places(topic, places))
    writer.put(std::string(void_results_prefix) + key.substr(erased_places_prefix.size()), value);
  return writer.flush();
}

std::string period_value(const UndoneEntry& period) {
  json::Builder value;
  value.integer("v", 1).text("topic", period.topic).integer("from_ms", period.from_ms).integer("to_ms", period.to_ms);
  if (period.kind == UndoneEntry::Kind::awaited_period) value.boolean("awaited", true);
  return value.json();
}

Status list_period(Cluster& cluster, const UndoneEntry& period) {
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  writer.put(std::string(erased_period_prefix) + period.request, period_value(period));
  return writer.flush();
}

}  // namespace edgelog::ops
