#include "lake/reader/unstored_imports.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/uplink/imported.h"
#include "lake/reader/archive_state.h"
#include "ops/kafka/follower.h"
#include "ops/model/building.h"
#include "ops/model/object.h"
#include "ops/model/watched.h"

namespace edgelog::ops {
namespace {

// docs/internals/formats.md, "Imports", has the record.
struct ImportSpan {
  std::string site;
  std::int64_t began_ms = 0, ended_ms = 0;                 // when it ran
  std::int64_t first_ms = INT64_MAX, last_ms = INT64_MIN;  // the times of its events

  // The bounds of a gap are records that were kept, and those may be the last or the first of an import.
  bool arrived_in(const MissingPeriod& gap) const {
    constexpr std::int64_t write_ms = 5'000;
    return std::max(began_ms, ended_ms - write_ms) > gap.from_ms && std::min(began_ms + write_ms, ended_ms) < gap.to_ms;
  }

  bool meets(const lake::Selection& selection) const {
    const auto is_near = [this](const std::string& path) { return is_key_of(site, path) || is_key_of(path, site); };
    const auto allows = [&](const std::vector<std::string>& paths) {
      return paths.empty() || std::ranges::any_of(paths, is_near);
    };
    return first_ms < selection.to_ms && last_ms >= selection.from_ms && allows(selection.within) &&
           allows(selection.keys);
  }
};

// The record is written again when the import ends.
ImportSpan import_span_of(const Object& told, std::int64_t written_ms) {
  constexpr std::size_t numbers_max = 3'000;
  ImportSpan span{told.text("site"), told.count("imported_ms"), written_ms};
  if (span.began_ms < 0) span.began_ms = written_ms;
  const auto numbers = told.array("periods", numbers_max);
  for (std::size_t i = 0; i + 2 < numbers.size(); i += 3) {
    span.first_ms = std::min(span.first_ms, text::number_in<std::int64_t>(numbers[i + 1].raw));
    span.last_ms = std::max(span.last_ms, text::number_in<std::int64_t>(numbers[i + 2].raw));
  }
  return span;
}

// Code::denied if the login may not read them.
Result<std::map<std::string, ImportSpan>> read_import_spans(ClusterOptions login, const std::string& topic) {
  login.shows = {};
  Cluster cluster(std::move(login));
  TRY(cluster.refresh(watch_topic));
  if (const auto listed = cluster.topic(watch_topic); !listed && listed.error().code != Code::not_found)
    return Error{Code::denied, listed.error().what};
  std::map<std::string, ImportSpan> spans;
  json::Reader reader;
  TRY(Follower(cluster, watch_topic).read_on([&](const EventView& record) {
    if (!record.key().starts_with(uplink::import_key_prefix)) return true;
    const Object told = Object::parse(reader, record.value());
    spans.erase(std::string(record.key()));
    if (told.text("topic") == topic && !told.is_true("undone"))
      spans.emplace(record.key(), import_span_of(told, record.time_ms));
    return true;
  }));
  return spans;
}

}  // namespace

Result<MissingPeriods> unstored_imports(const ClusterOptions& login, const Archive& archive) {
  const Archive::State& state = archive.state();
  const lake::Selection& selection = state.selection;
  MissingPeriods gaps = state.unstored, missing;
  std::erase_if(gaps, [&](const MissingPeriod& gap) { return gap.from_ms <= selection.from_ms; });
  if (gaps.empty() || selection.clock == lake::Selection::Clock::arrival_time) return missing;
  const auto spans = read_import_spans(login, state.topic);
  if (!spans && spans.error().code != Code::denied) return spans.error();
  if (!spans)
    return MissingPeriods{{MissingPeriod::Kind::possible, INT64_MIN, gaps.back().from_ms,
                           fmt::format("imported events of {} may be missing", state.topic),
                           fmt::format("the lake has a later gap; let this login read {} to tell", watch_topic)}};
  for (const auto& [key, span] : *spans)
    for (const MissingPeriod& gap : gaps) {
      if (!span.arrived_in(gap) || !span.meets(selection)) continue;
      const std::int64_t to_ms = next_minute_ms(span.last_ms);
      add_missing(missing, {gap.kind, span.first_ms, to_ms,
                            "imported " + missing_sentence(state.topic, span.first_ms, to_ms), gap.cause});
    }
  return missing;
}

}  // namespace edgelog::ops
