#include "streams/ask/lake_fields.h"

#include <algorithm>

#include "common/sites/selection.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t selected_keys_max = 4'096;

bool marks_uncertain_time(const lake::Column& column) {
  return column.field == "time_uncertain" && column.type == lake::Type::boolean;
}

bool holds_field(const lake::Column& column) {
  return !column.field.empty() && !column.nested && !marks_uncertain_time(column);
}

std::vector<std::string> keys_in(const Scope& scope) {
  std::vector<std::string> keys;
  if (scope.sites.names.size() * scope.devices.size() > selected_keys_max) return keys;
  for (const std::string& path : scope.sites.names)
    for (const std::string& device : scope.devices) {
      keys.push_back(std::string(sites::site_of(path)).append("/").append(device));
      if (device == path) keys.push_back(device);
    }
  return keys;
}

void add_built_in_columns(const Query& outline, const Survey& survey, std::vector<std::size_t>& columns) {
  if (outline.names_times && survey.wants("event_time")) columns.push_back(lake::fixed::event_time);
  if (outline.names_times && survey.wants("arrival_time")) columns.push_back(lake::fixed::arrival_time);
  if (outline.silence > 0) columns.insert(columns.end(), {lake::fixed::partition, lake::fixed::offset});
}

}  // namespace

LakeFields::LakeFields(const lake::Columns& columns, const Query& outline, const Survey& survey,
                       std::vector<std::string>& typed_fields)
    : odd{lake::fixed::misfits, lake::fixed::raw},
      time(outline.time_source == TimeSource::arrival ? lake::fixed::arrival_time : lake::fixed::event_time),
      all{time, lake::fixed::site, lake::fixed::device, lake::fixed::tombstone} {
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const std::string& field = columns[i].field;
    if (marks_uncertain_time(columns[i])) uncertain = all.emplace_back(i);
    if (!holds_field(columns[i])) continue;
    if (survey.may_rename(field)) odd.push_back(i);
    if (survey.may_rename(field) || !survey.wants(field)) continue;
    const auto place = static_cast<std::size_t>(std::ranges::find(typed_fields, field) - typed_fields.begin());
    if (place == typed_fields.size()) typed_fields.push_back(field);
    of_field.resize(typed_fields.size());
    of_field[place].push_back(all.emplace_back(i));
  }
  all.insert(all.end(), odd.begin(), odd.end());
  add_built_in_columns(outline, survey, all);
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
}

Names fields_in(const lake::Columns& columns) {
  Names names;
  for (const lake::Column& column : columns)
    if (holds_field(column)) names.insert(column.field);
  return names;
}

lake::Selection lake_selection(const Scope& scope, const Query& outline) {
  lake::Selection selection;
  if (scope.read.from > no_time) selection.from_ms = scope.read.from;
  if (scope.read.to < end_of_time) selection.to_ms = scope.read.to;
  if (outline.time_source == TimeSource::arrival) selection.clock = lake::Selection::Clock::arrival_time;
  if (scope.sites.any_case) return selection;
  selection.within.assign(scope.sites.names.begin(), scope.sites.names.end());
  selection.keys = keys_in(scope);
  return selection;
}

}  // namespace edgelog::streams
