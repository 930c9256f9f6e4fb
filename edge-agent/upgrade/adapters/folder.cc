#include "edge-agent/upgrade/adapters/folder.h"

#include <filesystem>

#include "common/io/files.h"

namespace edgelog::upgrade {

void Folder::remove(const std::string& name) const {
  std::error_code ignored;
  std::filesystem::remove_all(at(name), ignored);
}

std::optional<Offer> Folder::offer() const {
  const auto text = io::read_file(at("offer"));
  return text ? decode_offer(*text) : std::nullopt;
}

State Folder::state() const {
  // Without the name and the signature of the good version, no program could open the log.
  for (const char* name : {"state", "applied"})
    if (const auto text = io::read_file(at(name)))
      if (const auto found = decode_state(*text)) return *found;
  return {};
}

}  // namespace edgelog::upgrade
