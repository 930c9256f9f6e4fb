#pragma once
// The files in DATA/upgrade, or in DATA/upgrade-spare (docs/internals/formats.md, "The launcher").
#include <optional>
#include <string>

#include "edge-agent/upgrade/protocol.h"

namespace edgelog::upgrade {

class Folder {
 public:
  explicit Folder(const std::string& data) : path_(data + "/upgrade") {}
  // A version on trial rehearses an upgrade there, and what it unpacks stays as the second copy of its files.
  static Folder spare_in(const std::string& data);

  const std::string& path() const { return path_; }
  // `name`: name_of() a version, or one of "order", "download", "unpacking", "copying", "offer", "state" and "lock".
  std::string at(const std::string& name) const { return path_ + "/" + name; }
  // A file or a folder with all that is in it. What cannot be removed stays.
  void remove(const std::string& name) const;

  std::optional<Offer> offer() const;
  // An empty one if there is none that can be read. The log still knows which programs are too old for it.
  State state() const;

 private:
  std::string path_;
};

}  // namespace edgelog::upgrade
