#pragma once
// Keeps secrets out of events and dead letters. Every mapping leaves out the fields of common/text/secrets.h, except
// those that its rules name. What its `secrets` list names is left out in any case, also where it is a level of a
// topic.
//
// In a pattern, `*` stands for any text and `#` for a digit; the case of ASCII letters does not matter. A pattern that
// ends with a colon names only fields. Pure.
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"

namespace edgelog::agent {

class Mapping;

// The common names of secrets under which an input has left something out, so that it can tell its owner. What the
// mapping's author has listed is no news.
class LeftOutSecrets {
 public:
  void add(std::string_view name);
  // Empty if there was none, or if `mapping` asks for them by now.
  std::string advice(const Mapping& mapping) const;

 private:
  std::set<std::string, std::less<>> names_;
};

// For `hide_secrets`: adds the common names to a mapping's list.
void add_common_secrets(std::vector<std::string>& secrets);
// Fills `asked_secrets`. One that only selects a rule or a device is read, but stays out of the event's other fields.
void find_asked_secrets(Mapping& mapping);

bool fits_any(const std::vector<std::string>& patterns, std::string_view text);

// Whether the mapping leaves out a field of this name.
bool is_secret(const Mapping& mapping, std::string_view field);
// The same, where its value is known as JSON: a GPIO's pin stays.
bool is_secret(const Mapping& mapping, std::string_view field, std::string_view value);
bool any_is_secret(const Mapping& mapping, const std::vector<std::string>& fields);
bool any_is_secret(const std::vector<std::string>& secrets, const std::vector<std::string>& names);

// The first level of the topic that is the name of a secret, so that the payload is its value. Empty: there is none.
std::string_view secret_level(const std::vector<std::string>& secrets, std::string_view topic);
inline bool names_a_secret(const std::vector<std::string>& secrets, std::string_view topic) {
  return !secret_level(secrets, topic).empty();
}

// True if `json` has such members, at any depth; `out` is then `json` without them. It need not be valid.
bool remove_secrets(const Mapping& mapping, std::string_view json, std::string& out, LeftOutSecrets* told = nullptr);
// The same for valid JSON that no rule has read. With a list of `secrets`, binary data in a field `base64` goes too.
bool remove_unread_secrets(const Mapping& mapping, std::string_view json, std::string& out);

// What may be shown of a payload that is no valid JSON: the part before the first name of a secret. With a list of
// `secrets`, it also ends before binary data, in which a secret could not be found.
Bytes before_secrets(const Mapping& mapping, Bytes payload);

}  // namespace edgelog::agent
