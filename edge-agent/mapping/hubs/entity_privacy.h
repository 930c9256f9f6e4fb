#pragma once
// What the agent never takes from a hub, whoever announces it: secrets, pictures and people's positions. Pure.
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::agent {

bool is_private_domain(std::string_view domain);
// For the name of an entity, a field or a topic. `secrets` are the mapping's.
bool is_private_name(const std::vector<std::string>& secrets, std::string_view name);
// Whether it is a word or a number, and not a document, an address of the web or a pair of coordinates.
bool is_plain_state(std::string_view state);
// For a sensor that does not say what it measures: whether its state has the shape of a PIN, a password, a token or a
// coordinate, and its name gives no other reason for that.
bool looks_private(std::string_view name, std::string_view state);
// In lower case, with one underscore for each run of other characters than letters and digits of ASCII.
std::string entity_slug(std::string_view name);

}  // namespace edgelog::agent
