#include "common/release/tree.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>

#include "common/enrol/pki.h"
#include "common/io/files.h"
#include "common/text/strings.h"

namespace edgelog::release {
namespace {

class Listing {
 public:
  void add(const std::string& path, bool executable, std::string_view content) {
    lines_ += fmt::format("{} {} {}\n", executable ? 'x' : 'r', text::hex(enrol::sha256(content)), path);
    bytes_ += std::ssize(content);
  }
  std::int64_t bytes() const { return bytes_; }
  TreeDigest digest() const { return {text::hex(enrol::sha256(lines_)), bytes_}; }

 private:
  std::string lines_;
  std::int64_t bytes_ = 0;
};

}  // namespace

bool is_tree_path(std::string_view path) {
  if (path.empty() || path.size() > 255 || path.ends_with('/')) return false;
  if (!std::ranges::all_of(path, [](char c) { return c >= ' ' && c <= '~'; })) return false;
  while (!path.empty())
    if (const std::string_view part = text::take_until(path, '/'); part.empty() || part == "." || part == "..")
      return false;
  return true;
}

TreeDigest digest_of(const Tree& tree) {
  Listing listing;
  for (const auto& [path, file] : tree) listing.add(path, file.executable, file.content);
  return listing.digest();
}

Result<std::map<std::string, bool>> list_folder(const std::string& folder) {
  namespace fs = std::filesystem;
  std::map<std::string, bool> files;
  std::error_code error;
  for (fs::recursive_directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    const fs::file_status status = at->symlink_status(error);
    if (error) break;
    if (fs::is_directory(status)) continue;
    const std::string path = at->path().lexically_relative(folder).string();
    if (!fs::is_regular_file(status) || !is_tree_path(path) || files.size() == tree_files_max)
      return Error{Code::corrupt, fmt::format("{}: no release has such a file", at->path().string())};
    files[path] = (status.permissions() & fs::perms::owner_exec) != fs::perms::none;
  }
  if (!error) return files;
  return Error{error == std::errc::no_such_file_or_directory ? Code::not_found : Code::io,
               fmt::format("list {}: {}", folder, error.message())};
}

Result<TreeDigest> digest_of_folder(const std::string& folder) {
  const auto files = TAKE(list_folder(folder));
  Listing listing;
  for (const auto& [path, executable] : files) {
    const auto content = TAKE(io::read_file(fmt::format("{}/{}", folder, path)));
    listing.add(path, executable, content);
    if (listing.bytes() > tree_bytes_max) return Error{Code::corrupt, folder + ": no release is that large"};
  }
  return listing.digest();
}

}  // namespace edgelog::release
