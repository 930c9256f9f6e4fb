// Which of a server's files hold secrets, and how a restore keeps the later ones.
#include <sys/stat.h>

#include <algorithm>
#include <array>

#include "cli/backup/server_files.h"
#include "common/enrol/pki.h"
#include "common/io/files.h"
#include "common/text/strings.h"

namespace edgelog::backup {
namespace {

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

// Nothing unless it is a regular file that was written at that time or later.
std::optional<std::string> content_since(const Path& file, WallMillis since) {
  struct stat about{};
  if (::lstat(file.c_str(), &about) != 0 || !S_ISREG(about.st_mode)) return std::nullopt;
  if (std::int64_t{about.st_mtim.tv_sec} * 1000 + about.st_mtim.tv_nsec / 1'000'000 < since.value())
    return std::nullopt;
  auto content = io::read_file(file);
  return content ? std::optional(std::move(*content)) : std::nullopt;
}

}  // namespace

std::vector<std::string> ServerFiles::settings_with_secret(const std::string& path) const {
  std::vector<std::string> settings;
  for (const auto& [name, entry] : entries_)
    if (name.ends_with(".toml") && !line_naming_secret(name, entry.content, path).empty()) settings.push_back(name);
  return settings;
}

std::size_t ServerFiles::keep_later_secrets(const Path& root, WallMillis since) {
  constexpr std::size_t token_bytes = 24;
  std::size_t kept = 0;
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
    if (!settings.empty() && std::ranges::all_of(settings, has_dropped_it))
      later = text::hex(enrol::random_bytes(token_bytes)) + '\n';
    if (!later || *later == entry.content) continue;
    entry.content = std::move(*later);
    ++kept;
  }
  return kept;
}

}  // namespace edgelog::backup
