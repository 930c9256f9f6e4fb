#include "edge-agent/upgrade/adapters/folder.h"

#include <filesystem>

#include "common/io/files.h"

namespace edgelog::upgrade {

Folder Folder::spare_in(const std::string& data) {
  Folder spare(data);
  spare.path_ += "-spare";
  return spare;
}

void Folder::remove(const std::string& name) const {
  std::error_code ignored;
  std::filesystem::remove_all(at(name), ignored);
}

std::optional<Offer> Folder::offer() const {
  const auto text = io::read_file(at("offer"));
  return text ? decode_offer(*text) : std::nullopt;
}

State Folder::state() const {
  const auto text = io::read_file(at("state"));
  return text ? decode_state(*text).value_or(State{}) : State{};
}

}  // namespace edgelog::upgrade
