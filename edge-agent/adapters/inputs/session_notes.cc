#include "edge-agent/adapters/inputs/session_notes.h"

#include <fmt/core.h>

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/log.h"
#include "common/io/files.h"
#include "edge-agent/mapping/topic_pattern.h"

namespace edgelog::agent {
namespace {

using nlohmann::json;

SessionNote read_note(const json& from) {
  SessionNote note;
  if (const auto at = from.find("server"); at != from.end() && at->is_string()) note.server = at->get<std::string>();
  if (const auto at = from.find("renamed"); at != from.end() && at->is_string()) note.renamed = at->get<std::string>();
  if (const auto at = from.find("dropped"); at != from.end() && at->is_number_unsigned())
    note.dropped = at->get<std::uint64_t>();
  if (const auto at = from.find("filters"); at != from.end() && at->is_array())
    for (const json& filter : *at)
      if (filter.is_string()) note.filters.push_back(filter.get<std::string>());
  if (const auto at = from.find("others_drop"); at != from.end() && at->is_boolean())
    note.others_drop = at->get<bool>();
  if (const auto at = from.find("checks_logins"); at != from.end() && at->is_boolean())
    note.checks_logins = at->get<bool>();
  return note;
}

}  // namespace

SessionNotes::SessionNotes(std::string path) : path_(std::move(path)) {
  std::ifstream file(path_);
  if (!file) return;
  const json all = json::parse(file, nullptr, false);
  if (!all.is_object()) return;
  for (const auto& [input, note] : all.items())
    if (note.is_object()) notes_.emplace(input, read_note(note));
}

const SessionNote* SessionNotes::find(const std::string& input) const {
  const auto found = notes_.find(input);
  return found == notes_.end() ? nullptr : &found->second;
}

bool SessionNotes::knows_address(const std::string& address) const {
  return std::ranges::any_of(notes_, [&](const auto& entry) { return entry.second.server == address; });
}

void SessionNotes::put(const std::string& input, SessionNote note) {
  SessionNote& mine = notes_[input];
  if (mine.server == note.server && mine.filters == note.filters && mine.dropped == note.dropped &&
      mine.others_drop == note.others_drop && mine.checks_logins == note.checks_logins)
    return;
  note.renamed = mine.renamed;
  mine = std::move(note);
  write();
}

std::string SessionNotes::name_at(const std::string& identity) const {
  const std::string& renamed = notes_.at(identity).renamed;
  return renamed.empty() ? identity : renamed;
}

void SessionNotes::set_name(const std::string& identity, const std::string& name) {
  notes_[identity].renamed = name == identity ? "" : name;
  write();
}

// Of several, the one with the most filters in common. One that read other topics is another input.
std::string SessionNotes::predecessor_of(const Place& input, const std::vector<std::string>& taken) const {
  std::string best;
  std::size_t most = 0;
  for (const auto& [identity, note] : notes_) {
    if (input.address.empty() || note.server != input.address || std::ranges::count(taken, identity) > 0) continue;
    std::size_t common = input.filters.empty() ? 1 : 0;
    for (const std::string& ours : input.filters)
      for (const std::string& theirs : note.filters) common += ours == theirs ? 2 : filters_meet(ours, theirs) ? 1 : 0;
    if (common > most) best = identity;
    most = std::max(most, common);
  }
  return best;
}

std::string SessionNotes::identity_of(const std::string& name) {
  for (const auto& [identity, note] : notes_)
    if (name_at(identity) == name) return identity;
  std::string identity = name;
  for (int number = 2; notes_.contains(identity); ++number) identity = fmt::format("{}-{}", name, number);
  if (identity != name) set_name(identity, name);
  return identity;
}

void SessionNotes::note_listener(const std::string& identity, const std::string& address) {
  if (!address.empty() && notes_[identity].server != address)
    put(identity, {.server = address, .filters = {}, .dropped = {}, .checks_logins = true});
}

std::vector<std::string> SessionNotes::identify(const std::vector<Place>& inputs) {
  std::vector<std::string> identities(inputs.size());
  for (std::size_t i = 0; i < inputs.size(); ++i)
    for (const auto& [identity, note] : notes_)
      if (name_at(identity) == inputs[i].name && note.server == inputs[i].address) identities[i] = identity;
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    if (!identities[i].empty()) continue;
    identities[i] = predecessor_of(inputs[i], identities);
    if (identities[i].empty()) continue;
    LOG(info, "input {}: it was called {}, and goes on where that stopped", inputs[i].name, name_at(identities[i]));
    set_name(identities[i], inputs[i].name);
  }
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    if (identities[i].empty()) identities[i] = identity_of(inputs[i].name);
    // A subscriber makes its own note, once it has a session.
    if (inputs[i].filters.empty()) note_listener(identities[i], inputs[i].address);
  }
  return identities;
}

void SessionNotes::write() const {
  json all = json::object();
  for (const auto& [input, note] : notes_) {
    json& one = all[input] = {{"server", note.server}, {"filters", note.filters}};
    if (!note.renamed.empty()) one["renamed"] = note.renamed;
    if (!note.others_drop) one["others_drop"] = false;
    if (note.checks_logins) one["checks_logins"] = true;
    if (note.dropped) one["dropped"] = *note.dropped;
  }
  const Status written = io::replace_file(path_, all.dump(1, ' ', false, json::error_handler_t::replace) + '\n', 0644);
  if (!written) LOG(warning, "{}", written.error().what);
}

}  // namespace edgelog::agent
