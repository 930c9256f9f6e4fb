#pragma once
// What the agent remembers of its sessions at MQTT servers from one start to the next: a file of JSON beside the log.
// With it, a session that the server did not keep is noticed, and subscriptions that are no longer wanted are taken
// back. It also knows an input again that has got another name. Loop thread.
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
  std::string renamed = {};              // the input's present name, if that is not its identity
  bool others_drop = true;               // as in ServerQueue; it is assumed for a note of 0.6
  bool checks_logins = false;            // It was made by 0.10 or later, so a proxy has a LoginGate.
};

class SessionNotes {
 public:
  explicit SessionNotes(std::string path);  // reads it; what is no such file counts as empty

  struct Place {
    std::string name;
    std::string address;                    // empty: it has none, and nothing can wait for it
    std::vector<std::string> filters = {};  // only a subscriber has any
  };
  // An input's identity is the name that it had first. Its MQTT session and its devices' numbers go by that, so a new
  // name at an old place takes over the identity of the input that is gone from there. Returns one for each input.
  std::vector<std::string> identify(const std::vector<Place>& inputs);
  // For an input that is no other's heir.
  std::string identity_of(const std::string& name);

  // Whether an input has run at this address.
  bool knows_address(const std::string& address) const;

  // These take an identity. Null: there was no session of this input.
  const SessionNote* find(const std::string& input) const;
  void put(const std::string& input, SessionNote note);  // writes the file where something changed

 private:
  std::string name_at(const std::string& identity) const;
  std::string predecessor_of(const Place& input, const std::vector<std::string>& taken) const;
  void set_name(const std::string& identity, const std::string& name);
  void note_listener(const std::string& identity, const std::string& address);
  void write() const;
  std::string path_;
  std::map<std::string, SessionNote> notes_;
};

}  // namespace edgelog::agent
