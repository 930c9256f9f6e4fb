#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "streams/query/keys.h"

namespace edgelog::streams {
namespace {

constexpr std::array<std::string_view, 6> type_names{"number", "integer", "boolean", "text", "json", "reading"};
constexpr std::array<std::string_view, 4> time_source_names{"record", "device", "event", "arrival"};
constexpr std::size_t views_max = 64;

void declare_fields(const config::Table& table, Source& source) {
  for (const char* column : {"key", "time_ms", "window_start_ms"})
    if (table.has(column)) table.refuse(column, "another field: every record has this column already");
  source.fields = source.declared = read_fields(table);
}

Source read_view(const std::string& name, const config::Table& table, const Query& query) {
  Source view{name, table.text("topic", name)};
  check_topic(table, table.has("topic") ? "topic" : "", view.topic);
  declare_fields(table.table("fields"), view);
  const auto same_topic = std::ranges::find(query.sources, view.topic, &Source::topic);
  if (!table.has("fields") && same_topic != query.sources.end()) view.fields = view.declared = same_topic->declared;
  if (std::ranges::find(query.sources, name, &Source::name) != query.sources.end())
    table.refuse("",
                 fmt::format(R"(a name that no topic in `from` has: around.nearby = {{ topic = "{}", ... }})", name));
  view.around = true;
  view.before = read_span(table, "before");
  view.after = read_span(table, "after");
  view.last = read_span(table, "last");
  if (view.before + view.after + view.last == 0)
    table.refuse("", R"(how far to look: before = "10s", after = "2m" or last = "30d")");
  view.by = read_by(table, view);
  if (view.by && view.last == 0) table.refuse("by", R"(last too, such as last = "30d")");
  if (view.last > 0) add_computed_column(table, "last", view, "until_ms");
  return view;
}

TimeField read_time_field(const config::Table& times, const std::string& topic) {
  if (!times.is_table(topic)) return {times.required_text(topic)};
  const config::Table table = times.table(topic);
  const std::string unit = table.choice("unit", "auto", {"auto", "s", "ms", "us", "ns"});
  TimeField field{table.required_text("field")};
  if (unit == "s") field.per_second = 1;
  if (unit == "ms") field.per_second = 1'000;
  if (unit == "us") field.per_second = 1'000'000;
  if (unit == "ns") field.per_second = 1'000'000'000;
  return field;
}

void read_former_time(const config::Table& root, Query& query) {
  const std::string name = root.text("former_time", "");
  if (name.empty()) return;
  query.former_time = time_source_named(name);
  if (!query.former_time || root.is_table("time"))
    root.refuse("former_time", R"("event", "arrival", "record" or "device", beside a `time` that is one of these)");
}

// An alarm on windows may watch for a missing event, and a device with a slow clock would raise it too soon.
void read_time_keys(const config::Table& root, Query& query) {
  read_former_time(root, query);
  query.has_default_time = !root.has("time") || root.is_table("time");
  query.time_source = root.has("alarm") && root.has("window") ? TimeSource::record : TimeSource::event;
  if (!root.is_table("time")) {
    if (const auto named = time_source_named(root.text("time", std::string(name_of(query.time_source)))))
      query.time_source = *named;
    else
      root.refuse("time",
                  R"("event", "arrival", "record", "device", or a field of each topic: time.climate = "measured_at")");
    return;
  }
  const config::Table times = root.table("time");
  for (const std::string& topic : times.keys()) {
    const TimeField field = read_time_field(times, topic);
    if (std::ranges::find(query.sources, topic, &Source::topic) == query.sources.end())
      times.refuse(topic, R"(the name of a topic that the query reads: time.climate = "measured_at")");
    for (Source& source : query.sources)
      if (source.topic == topic) source.time = field;
  }
}

}  // namespace

std::string_view name_of(Type type) { return type_names[static_cast<std::size_t>(type)]; }

std::string_view name_of(TimeSource source) { return time_source_names[static_cast<std::size_t>(source)]; }

std::optional<TimeSource> time_source_named(std::string_view name) {
  const auto* const found = std::ranges::find(time_source_names, name);
  if (found == time_source_names.end()) return std::nullopt;
  return static_cast<TimeSource>(found - time_source_names.begin());
}

bool is_name(std::string_view name, std::string_view punctuation) {
  return !name.empty() && name.size() <= 200 && std::all_of(name.begin(), name.end(), [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || punctuation.find(c) != std::string_view::npos;
  });
}

void check_topic(const config::Table& table, std::string_view key, std::string_view topic) {
  if (!is_name(topic, "._-")) table.refuse(key, "a topic name of letters, digits, '.', '_' and '-'");
}

std::vector<Field> read_fields(const config::Table& table) {
  std::vector<Field> fields;
  for (const std::string& name : table.keys()) {
    std::string type = table.is_table(name) ? "" : table.text(name, "text");
    const bool optional = type.ends_with('?');
    if (optional) type.pop_back();
    const auto* const found = std::find(type_names.begin(), type_names.end(), type);
    if (found != type_names.end())
      fields.push_back({name, static_cast<Type>(found - type_names.begin()), optional});
    else if (table.is_table(name))
      table.refuse(name, R"(a type; a nested object has the type "json", and a name with dots needs quotes)");
    else
      table.refuse(
          name, R"("reading", "number", "integer", "boolean", "text" or "json", with ? at the end if it is optional)");
  }
  return fields;
}

std::optional<std::size_t> read_by(const config::Table& table, const Source& source) {
  const std::string name = table.text("by", "key");
  if (name == "key") return std::nullopt;
  const auto field = std::ranges::find(source.declared, name, &Field::name);
  if (field != source.declared.end()) return static_cast<std::size_t>(field - source.declared.begin());
  table.refuse("by", "a field that is declared for " + source.name);
  return std::nullopt;
}

void add_computed_column(const config::Table& table, std::string_view key, Source& source, const std::string& name) {
  if (std::ranges::find(source.fields, name, &Field::name) != source.fields.end())
    table.refuse(key, fmt::format("that {} declares no field {}, which is added as a column", source.name, name));
  source.fields.push_back({name, Type::integer});
}

void read_sources(const config::Table& root, Query& query) {
  for (const auto& [topic, table] : root.named_tables("from")) {
    check_topic(table, "", topic);
    declare_fields(table, query.sources.emplace_back(Source{topic, topic}));
  }
  const auto views = root.named_tables("around");
  if (views.size() > views_max) root.refuse("around", fmt::format("at most {} views", views_max));
  for (const auto& [name, table] : views) query.sources.push_back(read_view(name, table, query));
  for (Source& source : query.sources) {
    if (source.topic == query.to) root.refuse("to", "a topic that the query does not read");
    source.first_of_topic = static_cast<std::size_t>(std::ranges::find(query.sources, source.topic, &Source::topic) -
                                                     query.sources.begin());
    source.sees_corrections = std::ranges::find(source.declared, "retracted", &Field::name) != source.declared.end();
  }
  if (query.sources.empty())
    root.refuse("from", R"(a topic and its fields: from.climate = { temperature_c = "number" })");
  read_time_keys(root, query);
}

}  // namespace edgelog::streams
