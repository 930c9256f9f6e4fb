#include "cli/backup/remote_settings.h"

#include <fmt/format.h>
#include <sys/mman.h>

#include "common/config/table.h"
#include "common/io/files.h"

namespace edgelog::backup {
namespace {

bucket::Settings remote_in(const std::string& text) {
  const auto document = config::Document::from_text(text, broker_settings);
  if (!document) return {};
  const config::Table table = document->root().table("remote");
  return {table.text("url", ""),
          table.text("endpoint", ""),
          table.text("region", bucket::Settings{}.region),
          table.text("credentials_file", ""),
          table.text("ca_file", ""),
          table.text("credentials_command", "")};
}

}  // namespace

Result<RemoteSettings> remote_settings(const RemoteFlags& flags, const Path& root, const ServerFiles& saved) {
  const auto present = io::read_file(root / broker_settings);
  RemoteSettings found{remote_in(present ? *present : "")};
  bucket::Settings& settings = found.settings;
  const bool from_backup = settings.url.empty();
  if (from_backup) settings = remote_in(saved.text(broker_settings));
  if (from_backup || flags.contains("credentials_file"))
    settings.credentials_command.clear();  // A backup runs nothing.
  if (const auto url = flags.find("url");
      url != flags.end() && !(bucket::is_s3(settings) && bucket::is_s3({url->second})))
    settings = {};
  for (std::string* const file : {&settings.credentials_file, &settings.ca_file}) {
    if (file->empty()) continue;
    const Path relative = (Path("/") / settings_folder / *file).relative_path();
    const std::string text = from_backup ? saved.text(relative) : "";
    if (io::file_exists(root / relative)) *file = root / relative;
    if (text.empty()) continue;
    const io::OwnedDescriptor& memory = found.memory_files.emplace_back(::memfd_create("edgelog", MFD_CLOEXEC));
    if (!memory) return io::system_error("hold a copy of", relative);
    TRY(io::write_all(memory.get(), text, relative));
    *file = fmt::format("/proc/self/fd/{}", memory.get());
  }
  const std::map<std::string, std::string*> targets{{"url", &settings.url},
                                                    {"endpoint", &settings.endpoint},
                                                    {"region", &settings.region},
                                                    {"credentials_file", &settings.credentials_file},
                                                    {"ca_file", &settings.ca_file}};
  for (const auto& [name, value] : flags) *targets.at(name) = value;
  return found;
}

}  // namespace edgelog::backup
