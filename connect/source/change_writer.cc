#include "connect/source/change_writer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/json/writer.h"
#include "connect/source/comparison.h"

namespace edgelog::connect {

Status ChangeWriter::write(Change change) {
  if (change.problem.empty() && change.key && !change.unchanged.empty()) {
    const auto status = complete(change);
    if (!status && status.error().code != Code::invalid) return status;
    if (!status) change.problem = status.error().what;
  }
  if (!change.problem.empty()) return set_aside(change);
  if (change.old_key && change.old_key != change.key) TRY(leave(change));
  if (!change.json) return Ok{};
  if (!change.key) return outbox_.add({std::nullopt, std::move(change.json), change.position, null_key_reason});
  return arrive(change);
}

Status ChangeWriter::complete(Change& change) {
  Result<std::optional<RowCache::Entry>> previous = std::optional<RowCache::Entry>();
  if (log_.continuous() && change.old_key) previous = cache_->get(*change.old_key);
  if (!previous) return Error{Code::io, previous.error().what};
  if (!*previous || (*previous)->position >= change.position)
    return Error{Code::invalid, fmt::format("the value of the large column \"{}\" is unknown, and null here; REPLICA "
                                            "IDENTITY FULL makes PostgreSQL log it",
                                            fmt::join(change.unchanged, "\", \""))};
  TRY(splice(*change.json, (*previous)->json, &change.unchanged));
  const auto generated = TAKE(log_.generated(change));
  return generated == "{}" ? Ok{} : splice(*change.json, generated, nullptr);
}

Status ChangeWriter::splice(std::string& json, std::string_view from, const std::vector<std::string>* names) {
  std::vector<json::Field> fields, others;
  json_.clear(json.size() + from.size(), 2);
  TRY(json_.read(json, fields));
  TRY(json_.read(from, others));
  std::string whole;
  for (const json::Field& field : fields) {
    const auto other =
        std::find_if(others.begin(), others.end(), [&](const auto& one) { return one.name == field.name; });
    const bool replaced =
        names == nullptr ? other != others.end() : std::find(names->begin(), names->end(), field.name) != names->end();
    if (replaced && other == others.end())
      return Error{Code::invalid, fmt::format("the key's previous record has no field \"{}\"", field.name)};
    whole += whole.empty() ? '{' : ',';
    json::append_string(whole, field.name);
    whole += ':';
    whole += replaced ? other->value.raw : field.value.raw;
  }
  json = whole + '}';
  return Ok{};
}

Status ChangeWriter::leave(const Change& change) {
  if (cache_ != nullptr) TRY(cache_->erase(*change.old_key));
  // Another row may still have this key. Only the table knows.
  if (change.shared_key && (log_.unsure().contains(*change.old_key) || !log_.continuous()))
    return log_.demand_comparison();
  return outbox_.add({change.old_key, std::nullopt, change.old_position});
}

Status ChangeWriter::arrive(Change& change) {
  const std::string& key = *change.key;
  if (change.shared_key && change.old_key != change.key) {
    const auto other = TAKE(cache_->get(key));
    if (other) {
      TRY(log_.demand_comparison());
      TRY(log_.add_unsure(key));
    }
  }
  if (cache_ != nullptr)
    TRY(change.shared_key && log_.unsure().contains(key) ? cache_->erase(key) : cache_->put(key, *change.json, ""));
  return outbox_.add({std::move(change.key), std::move(change.json), change.position});
}

Status ChangeWriter::set_aside(Change& change) {
  TRY(log_.demand_comparison());
  for (const auto* key : {&change.old_key, &change.key})
    if (cache_ != nullptr && *key) TRY(cache_->erase(**key));
  return outbox_.add({change.key ? change.key : change.old_key, std::move(change.json), change.position,
                      change.problem + "; a comparison writes the row's latest state"});
}

}  // namespace edgelog::connect
