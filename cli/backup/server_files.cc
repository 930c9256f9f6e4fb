#include "cli/backup/server_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>

#include <algorithm>
#include <set>

#include "common/enrol/form.h"
#include "common/enrol/succession.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "common/worker/pause.h"

namespace edgelog::backup {
namespace {

using Type = ServerFile::Type;

constexpr const char* units_folder = "etc/systemd/system";
constexpr const char* register_path = "var/lib/edgelog-enrol/register";
constexpr const char* site_ca_key = "var/lib/edgelog-enrol/ca.key";
constexpr const char* next_site_ca = "var/lib/edgelog-enrol/ca.next";
constexpr std::size_t server_bytes_max = 1 << 30;
constexpr mode_t kept_modes = 02777;  // without setuid

bool is_top_folder(const Path& path) {
  const std::string name = path.filename();
  if (path.parent_path() == units_folder) return name.starts_with("edgelog-") && name.ends_with(".d");
  return path == settings_folder || path == "var/lib/edgelog-enrol" || path == "var/lib/edgelog-mosquitto";
}

Result<std::string> content_at(const Path& path, const struct stat& about) {
  if (S_ISREG(about.st_mode)) return io::read_file(path);
  std::error_code ignored;
  return S_ISLNK(about.st_mode) ? std::filesystem::read_symlink(path, ignored).string() : std::string();
}

Status visit_tree(const Path& root, const Path& path, const VisitFile& visit) {
  struct stat about{};
  if ((is_top_folder(path) ? ::stat : ::lstat)((root / path).c_str(), &about) != 0)
    return errno == ENOENT ? Status(Ok{}) : io::system_error("read", root / path);
  if (!S_ISREG(about.st_mode) && !S_ISDIR(about.st_mode) && !S_ISLNK(about.st_mode)) return Ok{};
  const auto content = content_at(root / path, about);
  if (!content) return content.error().code == Code::not_found ? Status(Ok{}) : content.error();
  const passwd* const owner = ::getpwuid(about.st_uid);
  const group* const members = ::getgrgid(about.st_gid);
  const Type type = S_ISDIR(about.st_mode) ? Type::folder : S_ISLNK(about.st_mode) ? Type::link : Type::file;
  TRY(visit(ServerFile{path, type, static_cast<std::int32_t>(about.st_mode & kept_modes),
                       owner ? owner->pw_name : "root", members ? members->gr_name : "root", as_bytes(*content)}));
  if (type != Type::folder) return Ok{};
  const auto names = TAKE(content_of(root / path));
  for (const std::string& name : names)
    if (path / name != Path(settings_folder) / worker::pause_file) TRY(visit_tree(root, path / name, visit));
  return Ok{};
}

// A user or group that this machine lacks becomes root, which opens the file to nobody else.
Status set_owner_and_mode(const Path& path, const ServerFile& file, std::set<std::string>& missing) {
  if (::geteuid() == 0) {
    const passwd* const owner = ::getpwnam(file.owner.c_str());
    const group* const members = ::getgrnam(file.group.c_str());
    if (owner == nullptr) missing.insert(file.owner);
    if (members == nullptr) missing.insert(file.group);
    if (::lchown(path.c_str(), owner ? owner->pw_uid : 0, members ? members->gr_gid : 0) != 0)
      return io::system_error("change the owner of", path);
  }
  const mode_t mode = static_cast<mode_t>(file.mode) & (file.type == Type::folder ? kept_modes : 0777);
  if (file.type != Type::link && ::chmod(path.c_str(), mode) != 0) return io::system_error("chmod", path);
  return Ok{};
}

Status create_entry(const Path& path, Type type, const std::string& content) {
  if (type == Type::file) return io::replace_file(path, content);
  const int made = type == Type::folder ? ::mkdir(path.c_str(), 0700) : ::symlink(content.c_str(), path.c_str());
  return made == 0 ? sync_folder(path.parent_path()) : io::system_error("create", path);
}

// A last line without its end was never confirmed to anybody.
std::string whole_lines(std::string lines) {
  lines.erase(lines.rfind('\n') + 1);
  return lines;
}

// Both are texts of ca.key.
bool is_successor(const std::string& newer, const std::string& older) {
  const auto key = enrol::Key::from_private_pem(older);
  return key && newer != older && enrol::descends_from(enrol::certificates_in(newer), key->fingerprint());
}

}  // namespace

Result<std::vector<std::string>> visit_server_files(const Path& root, const VisitFile& visit) {
  std::vector<std::string> folders;
  for (const Path parent : {"etc", units_folder, "var/lib"}) {
    const auto names = TAKE(content_of(root / parent));
    for (const std::string& name : names) {
      if (!is_top_folder(parent / name)) continue;
      if (const Status added = visit_tree(root, parent / name, visit); !added)
        return Error{Code::io, added.error().what + (::geteuid() == 0 ? "" : "; run the backup with sudo")};
      folders.push_back(parent / name);
    }
  }
  return folders;
}

Status ServerFiles::add(const ServerFile& file) {
  const Path path = file.path;
  const auto parent = entries_.find(path.parent_path());
  const bool inside = parent != entries_.end() && parent->second.file.type == Type::folder;
  const bool top = is_top_folder(path) && file.type == Type::folder;
  const bool plain =
      path.lexically_normal().native() == file.path && path.has_filename() && file.path.find('\0') == std::string::npos;
  if (!plain || !(top || inside) || entries_.contains(file.path))
    return Error{Code::corrupt, fmt::format("it holds the path {:?}, which is no file of a server", file.path)};
  bytes_ += file.content.size() + file.path.size();
  if (bytes_ > server_bytes_max) return Error{Code::corrupt, "its settings are larger than 1 GiB"};
  Entry& entry = entries_[file.path] = {file, std::string(as_text(file.content))};
  entry.file.content = {};
  if (top) folders_.push_back(file.path);
  return Ok{};
}

std::string ServerFiles::text(const std::string& path) const {
  const auto found = entries_.find(path);
  return found != entries_.end() && found->second.file.type == Type::file ? found->second.content : "";
}

bool ServerFiles::covers(const std::string& path) const {
  return std::ranges::any_of(folders_, [&](const std::string& folder) { return path.starts_with(folder + '/'); });
}

std::vector<std::string> ServerFiles::settings_files() const {
  std::vector<std::string> paths;
  for (const auto& [path, entry] : entries_)
    if (path.ends_with(".toml") && entry.file.type == Type::file) paths.push_back(path);
  return paths;
}

// A recovered server must not send its sites to servers that it lacks.
std::vector<std::string> ServerFiles::lines_of_sites() const {
  std::vector<std::string> lines = text::split(whole_lines(text(register_path)), '\n');
  std::erase_if(lines, [](std::string_view line) {
    text::take_until(line, ' ');
    return line.empty() || line.starts_with("server ");
  });
  return lines;
}

// A backup that has ca.next was made just before the switch, so sites may have moved to it. edgelog-enrol makes its
// other files fit ca.key.
ServerFiles::Sites ServerFiles::keep_newest_ca(const std::string& present) {
  const std::string saved = text(site_ca_key), next = text(next_site_ca);
  if (saved.empty()) return {};
  const bool is_newer = is_successor(present, saved);
  entries_.erase(next_site_ca);
  entries_.erase("var/lib/edgelog-enrol/ca.replacing");
  if (is_newer || is_successor(next, saved)) {
    entries_.at(site_ca_key).content = is_newer ? present : next;
    std::erase_if(entries_, [](const auto& each) { return each.first.starts_with("var/lib/edgelog-enrol/joins/"); });
  }
  return {{}, is_newer || present == saved || is_successor(saved, present), is_newer};
}

// The register is a set of lines, each with a checksum of its own (enrol/README.md).
ServerFiles::Sites ServerFiles::merge_register(const Path& root, const std::string& recorded) {
  const auto present = io::read_file(root / register_path), key = io::read_file(root / site_ca_key);
  Sites sites = keep_newest_ca(key ? *key : "");
  const std::string later = (sites.merged && present ? whole_lines(*present) : "") + recorded;
  sites.merged = !later.empty() && !text(register_path).empty();
  if (!sites.merged) return sites;
  std::string& restored = entries_.at(register_path).content;
  restored = whole_lines(restored);
  const std::vector<std::string> known_lines = text::split(restored, '\n');
  std::set<std::string> known(known_lines.begin(), known_lines.end());
  for (const std::string& line : text::split(later, '\n')) {
    const std::vector<std::string> words = text::split(line, ' ');
    if (line.empty() || !known.insert(line).second) continue;
    restored += line + '\n';
    if (words.size() == 3 && words[1] == "revoke")
      sites.revoked_since.push_back(enrol::Form::parse(words[2]).text("name"));
  }
  return sites;
}

void ServerFiles::add_setting_file(const std::string& name, std::string content) {
  const std::string path = Path(settings_folder) / name;
  if (entries_.contains(settings_folder))
    entries_[path] = {{path, Type::file, 0644, "root", "root", {}}, std::move(content)};
}

void ServerFiles::pause_workers(const std::string& lines) {
  add_setting_file(worker::pause_file, std::string(worker::pause_reason) + '\n' + lines);
}

Result<std::vector<std::string>> ServerFiles::stage(const Path& root) const {
  std::set<std::string> missing;
  for (const std::string& folder : folders_) {
    const auto staging = TAKE(begin_staging(root / folder));
    for (const auto& [path, entry] : entries_) {
      if (!path.starts_with(folder + '/')) continue;
      const Path staged = staging / path.substr(folder.size() + 1);
      TRY(create_entry(staged, entry.file.type, entry.content));
      TRY(set_owner_and_mode(staged, entry.file, missing));
    }
    TRY(set_owner_and_mode(root / folder, entries_.at(folder).file, missing));
  }
  std::vector<std::string> warnings;
  warnings.reserve(missing.size());
  for (const std::string& name : missing)
    warnings.push_back(
        fmt::format("This machine has no user or group {:?}, so its files belong to root. Install its "
                    "package, and restore again.",
                    name));
  return warnings;
}

}  // namespace edgelog::backup
