// Which of a server's files hold secrets, and how a restore keeps the later ones.
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>

#include "cli/backup/server_files.h"
#include "common/enrol/pki.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::backup {
namespace {

constexpr const char* stale_secrets_file = "stale-after-restore";  // setup/renewal.py reads it

bool speaks_of_secret(std::string_view words) {
  constexpr std::array marks{"passw", "token", "secret", "credentials", "key_file", "url_file"};
  return std::ranges::any_of(marks, [&](const char* mark) { return words.find(mark) != std::string_view::npos; });
}

// The sites' CA has rules of its own.
bool has_name_of_secret(const Path& path) {
  if (path.extension() == ".toml") return path == Path(settings_folder) / "backup.toml";
  const bool is_key = path.extension() == ".key" || path.extension() == ".pem";
  return speaks_of_secret(path.filename().native()) || (is_key && path.native().starts_with(settings_folder));
}

// The line of a settings file that names `path` as a secret's file, in full or relative to itself. Empty: none does.
std::string line_naming_secret(const Path& file, std::string_view settings, const Path& path) {
  if (settings.find(path.filename().native()) == std::string_view::npos) return "";
  for (std::string& line : text::split(settings, '\n')) {
    std::ranges::replace(line, '\'', '"');
    const std::vector<std::string> parts = text::split(line.substr(0, line.find('#')), '"');
    const auto names_it = [&](const std::string& part) {
      return ("/" / file.parent_path() / part).lexically_normal() == "/" / path;
    };
    if (speaks_of_secret(line.substr(0, line.rfind('='))) && std::ranges::any_of(parts, names_it)) return line;
  }
  return "";
}

// Whether our own program admits those who show it. Any other secret is a login elsewhere.
bool admits_callers(const Path& file, std::string_view line) {
  if (line.find("lake_token_file") != std::string_view::npos) return false;
  const bool serves = file.filename() == "console.toml" || file.filename() == "streams.toml";
  return serves && (line.find("token_file") != std::string_view::npos ||
                    line.find("proxy_secret_file") != std::string_view::npos);
}

// Whether our own broker checks it.
bool is_login_at_broker(const Path& file, std::string_view line) {
  return line.find("sasl.password_file") != std::string_view::npos ||
         (file == broker_settings && (line.find("superuser_password_file") != std::string_view::npos ||
                                      line.find("cluster_secret") != std::string_view::npos));
}

// Moving or copying a file into place keeps its modification time, but not that of its inode or of its folder.
bool was_touched_since(const struct stat& about, WallMillis since) {
  return std::int64_t{about.st_ctim.tv_sec} * 1000 + about.st_ctim.tv_nsec / 1'000'000 >= since.value();
}

// Nothing unless it is a regular file. Nothing also on a disk that went back to a snapshot from before that time.
std::optional<std::string> content_since(const Path& file, WallMillis since) {
  struct stat about{}, folder{};
  if (::lstat(file.c_str(), &about) != 0 || !S_ISREG(about.st_mode)) return std::nullopt;
  if (::stat(file.parent_path().c_str(), &folder) != 0) return std::nullopt;
  if (!was_touched_since(about, since) && !was_touched_since(folder, since)) return std::nullopt;
  auto content = io::read_file(file);
  return content ? std::optional(std::move(*content)) : std::nullopt;
}

std::string random_secret() {
  constexpr std::size_t secret_bytes = 24;
  return text::hex(enrol::random_bytes(secret_bytes)) + '\n';
}

// Empty for a line without a secret.
std::string mark_of_line(std::string_view line) {
  constexpr std::size_t mark_bytes = 6;
  line = text::trim(line);
  return line.empty() || line.starts_with('#') ? "" : text::hex(enrol::sha256(line).substr(0, mark_bytes));
}

std::string without_revoked_lines(std::string_view content, const std::set<std::string>& valid) {
  std::string rest;
  while (!content.empty()) {
    const std::string_view line = text::take_until(content, '\n');
    if (const std::string mark = mark_of_line(line); mark.empty() || valid.contains(mark))
      rest.append(line).push_back('\n');
  }
  return rest;
}

// Certificates are renewed all the time, and Mosquitto's folder is made from the register.
bool is_worth_recording(const Path& path) {
  return path.extension() != ".pem" && path.extension() != ".toml" &&
         !path.native().starts_with("var/lib/edgelog-mosquitto/");
}

}  // namespace

std::vector<std::string> ServerFiles::settings_with_secret(const std::string& path) const {
  std::vector<std::string> settings;
  for (const auto& [name, entry] : entries_)
    if (name.ends_with(".toml") && !line_naming_secret(name, entry.content, path).empty()) settings.push_back(name);
  return settings;
}

bool ServerFiles::is_named(const std::string& path, bool (*is_meant)(const Path&, std::string_view)) const {
  return std::ranges::any_of(settings_with_secret(path), [&](const std::string& file) {
    return is_meant(file, line_naming_secret(file, text(file), path));
  });
}

SecretMarks ServerFiles::secret_marks() const {
  SecretMarks all;
  for (const auto& [path, entry] : entries_) {
    if (entry.file.type != ServerFile::Type::file || !is_worth_recording(path)) continue;
    if (!has_name_of_secret(path) && settings_with_secret(path).empty()) continue;
    std::set<std::string>& marks = all[path];
    for (const std::string& line : text::split(entry.content, '\n')) marks.insert(mark_of_line(line));
    marks.erase("");
    if (is_named(path, admits_callers)) marks.insert("admits");  // Removing the setting revokes the token.
  }
  return all;
}

ServerFiles::Secrets ServerFiles::keep_later_secrets(const Path& root, WallMillis since) {
  Secrets secrets;
  for (auto& [name, entry] : entries_) {
    const std::string& path = name;
    const std::vector<std::string> settings = settings_with_secret(path);
    if (entry.file.type != ServerFile::Type::file || (settings.empty() && !has_name_of_secret(path))) continue;
    std::optional<std::string> later = content_since(root / path, since);
    const auto has_dropped_it = [&](const std::string& file) {
      const auto present = content_since(root / file, since);
      return present && line_naming_secret(file, *present, path).empty() &&
             admits_callers(file, line_naming_secret(file, text(file), path));
    };
    if (!settings.empty() && std::ranges::all_of(settings, has_dropped_it)) later = random_secret();
    if (!later) continue;
    secrets.present.insert(path);
    secrets.kept += static_cast<int>(*later != entry.content);
    entry.content = std::move(*later);
  }
  return secrets;
}

void ServerFiles::revoke_secrets(const SecretMarks& recorded, Secrets& secrets) {
  std::map<std::string, std::string> successors;  // The broker and its clients have copies of one password.
  for (const auto& [path, marks] : secret_marks()) {
    const auto valid = recorded.find(path);
    const bool is_gone = valid == recorded.end();
    if (secrets.present.contains(path) || (!is_gone && std::ranges::includes(valid->second, marks))) continue;
    const bool admits = is_named(path, admits_callers);
    if (is_gone && !admits) continue;  // The restore may be meant to bring it back.
    std::string& content = entries_.at(path).content;
    if (admits || is_named(path, is_login_at_broker)) {
      content = successors.try_emplace(std::string(text::trim(content)), random_secret()).first->second;
    } else if (path.ends_with(".tokens")) {
      content = without_revoked_lines(content, valid->second);
    } else {
      secrets.stale.push_back(path);
      continue;
    }
    secrets.renewed.push_back(path);
  }
  if (!secrets.stale.empty()) add_setting_file(stale_secrets_file, fmt::format("{}\n", fmt::join(secrets.stale, "\n")));
}

}  // namespace edgelog::backup
