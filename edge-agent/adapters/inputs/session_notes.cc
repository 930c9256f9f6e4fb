#include "edge-agent/adapters/inputs/session_notes.h"

#include <cstdio>
#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/log.h"

namespace edgelog::agent {
namespace {

using nlohmann::json;

SessionNote read_note(const json& from) {
  SessionNote note;
  if (const auto at = from.find("server"); at != from.end() && at->is_string()) note.server = at->get<std::string>();
  if (const auto at = from.find("dropped"); at != from.end() && at->is_number_unsigned())
    note.dropped = at->get<std::uint64_t>();
  if (const auto at = from.find("filters"); at != from.end() && at->is_array())
    for (const json& filter : *at)
      if (filter.is_string()) note.filters.push_back(filter.get<std::string>());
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

void SessionNotes::put(const std::string& input, SessionNote note) {
  SessionNote& mine = notes_[input];
  if (mine.server == note.server && mine.filters == note.filters && mine.dropped == note.dropped) return;
  mine = std::move(note);
  write();
}

void SessionNotes::write() const {
  json all = json::object();
  for (const auto& [input, note] : notes_) {
    json& one = all[input] = {{"server", note.server}, {"filters", note.filters}};
    if (note.dropped) one["dropped"] = *note.dropped;
  }
  const std::string fresh = path_ + ".new";
  std::ofstream file(fresh, std::ios::trunc);
  file << all.dump(1, ' ', false, json::error_handler_t::replace) << '\n';
  file.close();
  if (!file || std::rename(fresh.c_str(), path_.c_str()) != 0) LOG(warning, "{}: cannot be written", path_);
}

}  // namespace edgelog::agent
