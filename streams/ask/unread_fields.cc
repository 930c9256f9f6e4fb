// What a period learns from the records that it has not read.
#include <algorithm>

#include "common/text/strings.h"
#include "streams/ask/lake_hiding.h"
#include "streams/ask/period.h"
#include "streams/ask/progress_line.h"
#include "streams/ask/topics.h"

namespace edgelog::streams {

// Until `visit` returns false.
Status Period::visit_ranges(ops::Cluster& cluster, std::size_t source, std::vector<ops::Range> ranges,
                            const ops::Reader::Visit& visit) const {
  ops::Reader reader(cluster);
  bool goes_on = true;
  ProgressLine progress;
  const std::int64_t total = offsets_in(ranges);
  const ops::Reader::Visit until_done = [&](const ops::EventView& view) { return goes_on = visit(view); };
  for (ops::Range& range : ranges)
    while (goes_on && range.size() > 0) {
      progress.show("Checked the fields of", total - offsets_in(ranges), total);
      TRY(reader.read_retrying(outline_.sources[source].topic, range, until_done));
    }
  return Ok{};
}

std::vector<ops::Range> Period::newest_ranges(std::size_t source) const {
  constexpr std::int64_t sample_offsets = 1'000;
  std::vector<ops::Range> ranges = inputs_[source].whole;
  for (ops::Range& range : ranges) range.from = std::max(range.from, range.to - sample_offsets);
  return ranges;
}

// Without a record, every field would be unknown, so the topic's newest records tell them.
Status Period::survey_silent_topic(ops::Cluster& cluster, std::size_t source) {
  Input& input = inputs_[source];
  const ops::Reader::Visit learn = [&](const ops::EventView& view) {
    const Event event = asked_event(outline_, source, view);
    input.holds_rows |= origin_of(view) == Origin::source;
    input.has_results |= static_cast<bool>(event.revision);
    if (!event.revision.retracted) input.survey.learn(event, origin_of(view));
    return true;
  };
  TRY(visit_ranges(cluster, source, newest_ranges(source), learn));
  const auto is_overruled = TAKE(find_overruled_site(cluster, source));
  input.has_overruled_site = is_overruled;
  return Ok{};
}

// It reads the period again only if the newest records or the lake's columns have such a field.
Result<bool> Period::find_overruled_site(ops::Cluster& cluster, std::size_t source) {
  Input& input = inputs_[source];
  const NamedSites& sites = input.scope.sites;
  if (!sites.by_column || input.survey.has_word("site_text")) return false;
  if (std::ranges::any_of(input.survey.passed_over_sites(), [&](const std::string& site) { return sites.has(site); }))
    return true;
  const auto is_site = [](const std::string& field) { return text::lower_case(field) == "site"; };
  if (input.survey.passed_over_sites().empty() && std::ranges::none_of(input.lake_fields, is_site)) return false;
  const auto history = TAKE(open_history(cluster, source, input.scope));
  auto found = has_overruled_site(history.archive(), sites);
  if (!found || *found) return found;
  const auto ranges = TAKE(history.log_ranges(cluster));
  TRY(visit_ranges(cluster, source, ranges, [&](const ops::EventView& view) {
    const json::Field* const field = input.survey.member_of(view.value(), "site");
    *found = field != nullptr && sites.has(field->value.text) && !sites.has(view.key()) &&
             !may_name_own_site(asked_event(outline_, source, view));
    return !*found;
  }));
  return found;
}

// The lake's columns or the newest records usually have it, so only a misspelled name costs a scan.
Result<bool> Period::find_field_of(ops::Cluster& cluster, std::size_t source, const std::string& name) {
  Input& input = inputs_[source];
  if (input.survey.has_field(name)) return false;
  for (const std::string& field : input.lake_fields)
    if (text::lower_case(field) == name)
      input.survey.learn_column(field, {});
    else if (text::lower_case(field) == field_behind(name))
      input.survey.learn_column(name, {});
  if (input.survey.has_field(name)) return true;
  bool found = false;
  const ops::Reader::Visit learn = [&](const ops::EventView& view) {
    found = input.survey.learn_field(view.value(), name);
    return !found;
  };
  TRY(turn_to(cluster, outline_.sources[source].topic));
  TRY(visit_ranges(cluster, source, newest_ranges(source), learn));
  if (found) return true;
  TRY(visit_ranges(cluster, source, input.whole, learn));
  return found;
}

Result<bool> Period::find_field(ops::Cluster& cluster, const std::string& name) {
  for (std::size_t source = 0; source < inputs_.size() && has_input(); ++source) {
    const Input& input = inputs_[source];
    const bool has_read_all = !is_narrow(source) && input.scope.times == all_times && input.lake_fields.empty();
    if (has_read_all && input.heard) continue;
    if (auto found = find_field_of(cluster, source, name); !found || *found) return found;
  }
  return false;
}

}  // namespace edgelog::streams
