#include "edge-agent/upgrade/adapters/consent.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <span>

#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/json/builder.h"
#include "common/json/object.h"

namespace edgelog::upgrade {
namespace {

// Whoever owns the installed program could replace the launcher anyway.
bool may_consent(uid_t user) {
  struct stat program{};
  return user == 0 || (::stat("/proc/self/exe", &program) == 0 && program.st_uid == user);
}

Status check_owner(const std::string& path) {
  struct stat found{};
  if (::stat(path.c_str(), &found) != 0) return io::system_error("read", path);
  if (may_consent(found.st_uid) && (found.st_mode & (S_IWGRP | S_IWOTH)) == 0) return Ok{};
  return Error{Code::invalid,
               fmt::format("others than root can write {0}; run `chown root {0}` and `chmod go-w {0}`", path)};
}

std::string folder_of(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path();
  return parent.empty() ? "." : parent;
}

Result<Consent> decode_consent(std::string_view text, const std::string& path) {
  const Error damaged{Code::corrupt, path + " is damaged; run `edgelog-agent upgrades on --key FILE` again"};
  const auto fields = json::Object::parse(text);
  if (!fields || fields->integer("v") != 1) return damaged;
  Consent consent{fields->is_true("on")};
  for (const json::Object& entry : fields->objects("keys")) {
    auto key = enrol::Key::from_public_pem(entry.text("pem"));
    if (!key) return damaged;
    consent.keys.push_back(std::move(*key));
  }
  if (consent.keys.empty()) return damaged;
  return consent;
}

std::string encode_consent(bool on, std::span<const enrol::Key> keys) {
  std::vector<std::string> entries;
  for (const enrol::Key& key : keys) entries.push_back(json::Builder().text("pem", key.public_pem()).json());
  return json::Builder().integer("v", 1).boolean("on", on).array("keys", entries).json();
}

// The target of these links is a copy of the keys, because no chmod makes a link writable. The first lies outside the
// settings' folder, where `chown -R` does not reach it.
std::string link_above(const std::string& path) {
  std::error_code ignored;
  const std::filesystem::path folder = std::filesystem::canonical(folder_of(path), ignored);
  return folder.parent_path() /
         fmt::format(".{}-{}-keys", folder.filename().string(), std::filesystem::path(path).filename().string());
}
std::string link_beside(const std::string& path) { return path + "-keys"; }
constexpr std::string_view link_prefix = "edgelog release keys ";
constexpr std::size_t linked_keys_max = 4;  // XFS allows a target 1 KiB

// Others may rename things in the folder, so owner and content must come from one descriptor.
std::string written_by_root(const std::string& path) {
  const io::OwnedDescriptor link(::open(path.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  const io::OwnedDescriptor file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  struct stat found{};
  if (::fstat(file ? file.get() : link.get(), &found) != 0 || !may_consent(found.st_uid)) return "";
  if (file && (!S_ISREG(found.st_mode) || (found.st_mode & (S_IWGRP | S_IWOTH)) != 0)) return "";
  std::string text(64 << 10, '\0');
  const ssize_t size =
      file ? ::read(file.get(), text.data(), text.size()) : ::readlinkat(link.get(), "", text.data(), text.size());
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  if (file) return text;
  return text.starts_with(link_prefix) ? text.substr(link_prefix.size()) : "";
}

}  // namespace

std::string consent_path(const std::string& config_file) {
  constexpr std::string_view suffix = ".toml";
  return config_file.substr(0, config_file.size() - (config_file.ends_with(suffix) ? suffix.size() : 0)) + ".upgrades";
}

Result<Consent> read_consent(const std::string& path) {
  if (!io::file_exists(path)) return Error{Code::not_found, "this site has not consented to upgrades"};
  TRY(check_owner(folder_of(path)));
  TRY(check_owner(path));
  const auto text = TAKE(io::read_file(path));
  return decode_consent(text, path);
}

std::vector<enrol::Key> keys_of_root(const std::string& path) {
  for (const std::string& place : {path, link_beside(path), link_above(path)})
    if (auto consent = decode_consent(written_by_root(place), place)) return std::move(consent->keys);
  return {};
}

Status write_consent(const std::string& path, const Consent& consent) {
  if (!may_consent(::geteuid())) return Error{Code::invalid, "only root may decide that; use sudo"};
  TRY(check_owner(folder_of(path)));
  const auto newest = std::span(consent.keys).first(std::min(consent.keys.size(), linked_keys_max));
  for (const std::string& link : {link_above(path), link_beside(path)}) {
    if (!check_owner(folder_of(link))) continue;
    std::error_code ignored;  // A file system without links only lacks the copy.
    std::filesystem::remove(link, ignored);
    std::filesystem::create_symlink(std::string(link_prefix) + encode_consent(false, newest), link, ignored);
  }
  return io::replace_file(path, encode_consent(consent.on, consent.keys) + '\n', 0644);
}

}  // namespace edgelog::upgrade
