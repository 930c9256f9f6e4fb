#include "cli/pipeline/samples.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "cli/pipeline/layout.h"
#include "cli/pipeline/programs.h"
#include "common/config/quantity.h"
#include "common/csv/time_reader.h"
#include "common/fleet/bundle.h"
#include "common/io/files.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/lines.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/try_command.h"

namespace edgelog::ops::applying {
namespace {

// 2026-01-01T00:00:00Z. A record without a time of its own has that of the one before it, and the first has this.
constexpr std::int64_t samples_begin_ms = 1'767'225'600'000;

struct SampleSite {
  std::string agent, input, mapping, time_zone = {};
};

Status choose_mapping(const Folder& folder, const std::string& directory, SampleSite& site) {
  for (const cli::PlannedSite& planned : folder.sites) {
    if (!planned.bundle || (!site.agent.empty() && planned.row.agent != site.agent)) continue;
    const std::string bundle = fmt::format("{}/fleet/{}", folder.path, planned.row.bundle);
    const auto settings = TAKE(fleet::read_bundle(*planned.bundle, bundle));
    for (const fleet::BundleInput& input : settings.inputs) {
      if (!input.mapping || (!site.input.empty() && input.name != site.input)) continue;
      site = {planned.row.agent, input.name,
              fleet::is_mapping_file(*input.mapping) ? cli::path_of_mapping(bundle, *input.mapping) : *input.mapping,
              input.time_zone.value_or("")};
      return Ok{};
    }
  }
  return Error{Code::invalid,
               fmt::format("{0}: no bundle has a mapping for these messages; in {0}/test.toml, name an `agent` of "
                           "sites.csv and its `input`, or a `mapping` that ships",
                           directory)};
}

Result<SampleSite> site_of_case(const Folder& folder, const std::string& directory) {
  const std::string path = directory + "/test.toml";
  const auto document = TAKE(io::file_exists(path) ? config::Document::from_file(path) : config::Document::empty(path));
  const config::Table root = document.root();
  SampleSite site{root.text("agent", ""), root.text("input", ""), root.text("mapping", "")};
  TRY(document.finish());
  if (site.mapping.empty()) TRY(choose_mapping(folder, directory, site));
  if (site.agent.empty()) site.agent = "home";
  return site;
}

void add_record(Samples& samples, std::string_view topic, std::string_view key, std::int64_t time_ms,
                std::string_view value, std::string_view headers) {
  json::Builder line;
  line.text("topic", topic).text("key", key).integer("ts", time_ms).text("payload", value).raw("headers", headers);
  samples.records += line.json() + '\n';
}

Status add_messages(const SampleSite& site, const std::string& path, Samples& samples) {
  const auto messages = TAKE(cli::read_given_file(path));
  const auto translate = [&] {
    const std::array words{"try",    "--log-level",      "warning",     "--mapping",           site.mapping.c_str(),
                           "--site", site.agent.c_str(), "--time-zone", site.time_zone.c_str()};
    return agent::run_try_command(static_cast<int>(words.size()) - (site.time_zone.empty() ? 2 : 0), words.data());
  };
  const auto ended = TAKE(run_in_child(translate, messages));
  std::int64_t time_ms = samples_begin_ms;
  for (const std::string& line : text::split(ended.output, '\n')) {
    const json::Object event = json::Object::parse(line).value_or(json::Object());
    if (event.has("refused"))
      samples.refusals.push_back(fmt::format("{}: {}", event.text("topic"), event.text("refused")));
    if (!event.has("stream")) continue;
    if (const auto own = config::parse_integer(event.object("headers").text("edgelog.time"))) time_ms = *own;
    add_record(samples, event.text("stream"), event.text("key"), time_ms, event.value("value").raw,
               event.nested("headers"));
    const auto headers = event.object("headers").texts();
    samples.events.push_back({event.text("stream"),
                              event.text("key"),
                              std::string(event.value("value").raw),
                              time_ms,
                              {headers.begin(), headers.end()}});
  }
  if (ended.code == 0 || !samples.refusals.empty()) return Ok{};
  return Error{Code::invalid, path + ": the mapping cannot run; see above"};
}

// A row without a time has that of the row before it.
Result<std::int64_t> time_of_given(const json::Object& row, std::int64_t time_ms, const std::string& place) {
  for (const json::Field& field : row) {
    if (field.name != "time_ms" && field.name != "window_start_ms") continue;
    const bool is_text = field.value.raw.starts_with('"');
    const auto instant = is_text ? csv::instant_in(field.value.text) : row.integer(field.name);
    if (!instant)
      return Error{Code::invalid, fmt::format("{}: {} is {}: expected milliseconds, or a time with its UTC offset",
                                              place, field.name, field.value.raw)};
    time_ms = *instant;
  }
  return time_ms;
}

Status add_given(const std::string& topic, const std::string& path, Samples& samples) {
  const auto bytes = TAKE(cli::read_given_file(path));
  const auto content = TAKE(text::read_whole(bytes, path));
  std::int64_t time_ms = samples_begin_ms, number = 0;
  for (std::string_view rest = content; !rest.empty();) {
    const std::string_view line = text::take_until(rest, '\n');
    ++number;
    if (line.find_first_not_of(" \t") == std::string_view::npos) continue;
    const auto row = json::Object::parse(line);
    if (!row)
      return Error{Code::invalid, fmt::format("{}:{}: expected a JSON object with `key` and the fields", path, number)};
    json::Builder value;
    time_ms = TAKE(time_of_given(*row, time_ms, fmt::format("{}:{}", path, number)));
    for (const json::Field& field : *row) {
      if (field.name != "key" && field.name != "time_ms") value.raw(field.name, field.value.raw);
    }
    add_record(samples, topic, row->text("key"), time_ms, value.json(), "{}");
  }
  return Ok{};
}

}  // namespace

std::vector<std::string> names_in(const std::string& directory, std::string_view extension) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->path().filename().string().starts_with('.')) continue;
    if (extension.empty() && entry->is_directory(error)) names.push_back(entry->path().filename());
    if (!extension.empty() && entry->path().extension() == extension) names.push_back(entry->path().stem());
  }
  std::ranges::sort(names);
  return names;
}

Result<Samples> read_samples(const Folder& folder, const std::string& directory) {
  TRY(check_case_layout(directory));
  Samples samples;
  for (const std::string& topic : names_in(directory + "/given", ".jsonl"))
    TRY(add_given(topic, fmt::format("{}/given/{}.jsonl", directory, topic), samples));
  if (const std::string messages = directory + "/messages.txt"; io::file_exists(messages)) {
    const auto site = TAKE(site_of_case(folder, directory));
    TRY(add_messages(site, messages, samples));
  }
  if (!samples.records.empty() || !samples.refusals.empty()) return samples;
  return Error{Code::invalid,
               directory + ": expected messages.txt with a message that makes an event, or given/TOPIC.jsonl"};
}

}  // namespace edgelog::ops::applying
