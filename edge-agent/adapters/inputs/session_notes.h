#pragma once
// What the agent remembers of its sessions at MQTT servers from one start to the next: a file of JSON beside the log.
// With it, a session that the server did not keep is noticed, and subscriptions that are no longer wanted are taken
// back. A file that is lost costs a warning at most, so it is not synced. Loop thread.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace edgelog::agent {

struct SessionNote {
  std::string server;                    // HOST:PORT
  std::vector<std::string> filters;      // subscribed to there
  std::optional<std::uint64_t> dropped;  // messages that the server has dropped since its start, as it said last
};

class SessionNotes {
 public:
  explicit SessionNotes(std::string path);  // reads it; what is no such file counts as empty
  // Null: there was no session of this input.
  const SessionNote* find(const std::string& input) const;
  void put(const std::string& input, SessionNote note);  // writes the file where something changed

 private:
  void write() const;
  std::string path_;
  std::map<std::string, SessionNote> notes_;
};

}  // namespace edgelog::agent
