#include "cli/backup/lake_shelf.h"

#include "cli/backup/archive_file.h"
#include "cli/backup/series.h"
#include "common/config/table.h"
#include "common/enrol/form.h"
#include "common/enrol/pki.h"
#include "common/io/files.h"
#include "common/text/strings.h"

namespace edgelog::backup {

Path LocalLake::copy_in(const Path& backups, const std::string& cluster_id) const {
  return real_path(backups) / (prefix_of_cluster(cluster_id) + "lake-" + name);
}

Result<std::vector<LocalLake>> local_lakes(const Path& root, const std::string& settings) {
  constexpr std::string_view file_scheme = "file://";
  const auto document = TAKE(config::Document::from_text(settings, root / connect_settings));
  std::vector<LocalLake> lakes;
  for (const auto& [name, table] : document.root().named_tables("lake")) {
    std::string url = table.text("url", "");
    if (url.starts_with(file_scheme)) url.erase(0, file_scheme.size());
    if (url.empty() || url.find("://") != std::string::npos) continue;
    const Path folder = (Path("/var/lib/edgelog-connect") / url).lexically_normal();  // the service's working directory
    lakes.push_back({name, real_path(lies_within(folder, root) ? folder : root / folder.relative_path()),
                     table.bytes("keep_free", {}).value()});
  }
  return lakes;
}

Result<std::vector<LocalLake>> present_lakes(const Path& root) {
  const auto settings = io::read_file(root / connect_settings);
  if (!settings && settings.error().code != Code::not_found) return settings.error();
  return local_lakes(root, settings ? *settings : "");
}

std::string ShelfIndex::encode() const {
  const enrol::Form head{{"table", table},
                         {"uuid", uuid},
                         {"version", std::to_string(version)},
                         {"owner", owner},
                         {"at", std::to_string(at.value())}};
  std::string lines = head.encode() + '\n';
  for (const ShelvedObject& object : objects) {
    const enrol::Form line{{"key", object.key}, {"file", object.file}, {"at", std::to_string(object.modified.value())}};
    lines += line.encode() + '\n';
  }
  return lines;
}

ShelfIndex ShelfIndex::decode(std::string_view lines) {
  const auto head = enrol::Form::parse(text::take_until(lines, '\n'));
  ShelfIndex index{head.text("table"), head.text("uuid"), head.number("version"), head.text("owner"),
                   WallMillis{head.number("at")}};
  while (!lines.empty()) {
    const auto line = enrol::Form::parse(text::take_until(lines, '\n'));
    index.objects.push_back({line.text("key"), Path(line.text("file")).filename(), WallMillis{line.number("at")}});
  }
  return index;
}

std::string opaque_name(std::string_view meaning) { return text::hex(enrol::sha256(meaning).substr(0, 16)); }

Status write_shelved(const Path& path, std::string_view content, const std::vector<std::string>& recipients) {
  ArchiveWriter archive(path);
  TRY(archive.begin_replacing(recipients));
  TRY(archive.add(Heading{}));
  TRY(archive.add(ServerFile{path.filename(), ServerFile::Type::file, 0600, "", "", as_bytes(content)}));
  return archive.finish();
}

Result<std::string> read_shelved(const Path& path, const std::string& identity) {
  Result<std::string> content = Error{Code::corrupt, path.string() + " holds another file than its name says"};
  TRY(read_archive_file(path, identity, [&](const Frame& frame, std::int64_t) -> Status {
    const auto* const file = std::get_if<ServerFile>(&frame);
    if (file != nullptr && file->path == path.filename()) content = std::string(as_text(file->content));
    return Ok{};
  }));
  return content;
}

}  // namespace edgelog::backup
