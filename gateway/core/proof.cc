#include "gateway/core/proof.h"

#include <fmt/format.h>

#include <initializer_list>
#include <string>

#include "common/uplink/names.h"

namespace edgelog::gateway {

// With its length before each text, no input begins with another. Only a quarter of the hash is shown, too, so it
// cannot be extended.
std::int64_t proof_of(std::string_view secret, const Offered& offered) {
  const fleet::CommandId& id = offered.id;
  std::string input;
  for (const std::string_view part : std::initializer_list<std::string_view>{
           secret, offered.agent, offered.key, offered.correlation.name, offered.correlation.value, id.topic})
    input += fmt::format("{}:{}", part.size(), part);
  input += fmt::format("{};{};{};", id.epoch.value(), id.offset.value(), id.sent.value());
  return static_cast<std::int64_t>(uplink::sha256_prefix(input));
}

}  // namespace edgelog::gateway
