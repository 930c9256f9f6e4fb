#include "edge-agent/adapters/enrolment/owned_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "common/io/descriptor.h"
#include "common/io/files.h"

namespace edgelog::agent {

Status replace_for_owner(const std::string& named, std::string_view content, const std::string& model) {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::weakly_canonical(std::filesystem::absolute(named, error), error);
  if (error) return Error{Code::io, fmt::format("find {}: {}", named, error.message())};
  struct stat before{};
  const bool exists = ::stat(path.c_str(), &before) == 0;
  if (!exists && ::stat(model.c_str(), &before) != 0) return io::system_error("find the owner of", model);
  const std::string draft = path.string() + ".draft";
  TRY(io::replace_file(draft, content, exists ? before.st_mode & 0777 : 0600));
  if (::geteuid() == 0 && ::lchown(draft.c_str(), before.st_uid, before.st_gid) != 0)
    return io::system_error("set the owner of", draft);
  if (::rename(draft.c_str(), path.c_str()) != 0) return io::system_error("replace", path);
  const io::OwnedDescriptor folder(::open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder || ::fsync(folder.get()) != 0) return io::system_error("sync the folder of", path);
  return Ok{};
}

}  // namespace edgelog::agent
