#include "edge-agent/upgrade/adapters/consent.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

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

}  // namespace

std::string consent_path(const std::string& config_file) {
  constexpr std::string_view suffix = ".toml";
  return config_file.substr(0, config_file.size() - (config_file.ends_with(suffix) ? suffix.size() : 0)) + ".upgrades";
}

Result<Consent> read_consent(const std::string& path) {
  if (!io::file_exists(path)) return Error{Code::not_found, "this site has not consented to upgrades"};
  TRY(check_owner(folder_of(path)));
  TRY(check_owner(path));
  const auto text = io::read_file(path);
  TRY(text);
  const Error damaged{Code::corrupt, path + " is damaged; run `edgelog-agent upgrades on --key FILE` again"};
  const auto fields = json::Object::parse(*text);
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

Status write_consent(const std::string& path, const Consent& consent) {
  if (!may_consent(::geteuid())) return Error{Code::invalid, "only root may decide that; use sudo"};
  TRY(check_owner(folder_of(path)));
  std::vector<std::string> keys;
  for (const enrol::Key& key : consent.keys) keys.push_back(json::Builder().text("pem", key.public_pem()).json());
  return io::replace_file(
      path, json::Builder().integer("v", 1).boolean("on", consent.on).array("keys", keys).json() + '\n', 0644);
}

}  // namespace edgelog::upgrade
