#include "common/release/packing.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <zstd.h>

#include <algorithm>
#include <bit>
#include <functional>
#include <memory>
#include <set>

#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::release {
namespace {

constexpr std::string_view download_head = "edgelog download 1\n";
// Only the highest levels find most of a program again in its former version.
constexpr int whole_level = 12, difference_level = 19;

Error bad_download(std::string_view why) { return {Code::corrupt, fmt::format("the download {}", why)}; }

std::string compressed(std::string_view content, std::string_view former) {
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(), &ZSTD_freeCCtx);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, former.empty() ? whole_level : difference_level);
  if (!former.empty()) {
    const auto window_log = static_cast<int>(std::bit_width(former.size() + content.size()));
    ZSTD_CCtx_setParameter(context.get(), ZSTD_c_windowLog, std::clamp(window_log, 10, 27));
    ZSTD_CCtx_setParameter(context.get(), ZSTD_c_enableLongDistanceMatching, 1);
    ZSTD_CCtx_refPrefix(context.get(), former.data(), former.size());
  }
  std::string frame(ZSTD_compressBound(content.size()), '\0');
  const std::size_t size = ZSTD_compress2(context.get(), frame.data(), frame.size(), content.data(), content.size());
  ASSERT(ZSTD_isError(size) == 0);
  frame.resize(size);
  return frame;
}

struct PackedFile {
  char mode;  // x: executable, r: not, -: removed
  std::size_t size;
  std::string_view frame;
};
using PackedFiles = std::map<std::string, PackedFile>;

Result<std::string> expanded(const PackedFile& file, std::string_view former) {
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(), &ZSTD_freeDCtx);
  if (!former.empty()) ZSTD_DCtx_refPrefix(context.get(), former.data(), former.size());
  std::string content(file.size, '\0');
  if (ZSTD_decompressDCtx(context.get(), content.data(), content.size(), file.frame.data(), file.frame.size()) !=
      file.size)
    return bad_download("is damaged, or is a difference to other files");
  return content;
}

Result<PackedFiles> packed_files(std::string_view rest) {
  if (!rest.starts_with(download_head)) return bad_download("has an unknown format");
  rest.remove_prefix(download_head.size());
  PackedFiles files;
  while (!rest.empty()) {
    std::string_view line = text::take_until(rest, '\n');
    const std::string_view mode = text::take_until(line, ' ');
    const auto size = text::to_number<std::uint32_t>(text::take_until(line, ' '));
    const auto packed = text::to_number<std::uint32_t>(text::take_until(line, ' '));
    const bool fits = size && packed && *size <= tree_file_bytes_max && *packed <= rest.size();
    if (!fits || (mode != "x" && mode != "r" && mode != "-") || !is_tree_path(line) ||
        files.size() == 2 * tree_files_max ||
        !files.emplace(line, PackedFile{mode[0], *size, rest.substr(0, *packed)}).second)
      return bad_download("is damaged");
    rest.remove_prefix(*packed);
  }
  return files;
}

struct Unpacker {
  std::map<std::string, bool> base;  // whether each file is executable
  std::function<Result<std::string>(const std::string& path)> read_base;
  std::function<Status(const std::string& path, TreeFile file)> write;

  Status run(std::string_view download, std::int64_t bytes_left) const {
    const auto files = TAKE(packed_files(download));
    const auto put = [&](const std::string& path, bool executable, Result<std::string> content) -> Status {
      if (!content) return content.error();
      bytes_left -= std::ssize(*content);
      if (bytes_left < 0) return bad_download("holds more than was signed");
      return write(path, {executable, std::move(*content)});
    };
    for (const auto& [path, executable] : base)
      if (!files.contains(path)) TRY(put(path, executable, read_base(path)));
    for (const auto& [path, file] : files) {
      if (file.mode == '-') continue;
      if (static_cast<std::int64_t>(file.size) > bytes_left) return bad_download("holds more than was signed");
      const auto former = TAKE(base.contains(path) ? read_base(path) : Result<std::string>(std::string()));
      TRY(put(path, file.mode == 'x', expanded(file, former)));
    }
    return Ok{};
  }
};

Status check_digest(const TreeDigest& found, const TreeDigest& expected) {
  if (found == expected) return Ok{};
  return bad_download("does not give the files that were signed");
}

Status write_new_file(const std::string& path, const TreeFile& file) {
  const mode_t mode = file.executable ? 0755 : 0644;
  const io::OwnedDescriptor out(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  if (!out || ::fchmod(out.get(), mode) != 0) return io::system_error("create", path);
  TRY(io::write_all(out.get(), file.content, path));
  if (::fsync(out.get()) != 0) return io::system_error("sync", path);
  return Ok{};
}

Status sync_folder(const std::string& path) {
  const io::OwnedDescriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder || ::fsync(folder.get()) != 0) return io::system_error("sync", path);
  return Ok{};
}

// The file is mapped, because a router has little memory.
Status with_content_of(const std::string& path, const std::function<Status(std::string_view)>& use) {
  const io::OwnedDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat found{};
  if (!file || ::fstat(file.get(), &found) != 0) return io::system_error("open", path);
  if (found.st_size == 0 || found.st_size > 2 * tree_bytes_max) return bad_download("is damaged");
  const auto size = static_cast<std::size_t>(found.st_size);
  void* const bytes = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file.get(), 0);
  if (bytes == MAP_FAILED) return io::system_error("map", path);
  Status outcome = use({static_cast<const char*>(bytes), size});
  ::munmap(bytes, size);
  return outcome;
}

}  // namespace

std::string pack(const Tree& tree, const Tree& base) {
  std::string download(download_head);
  for (const auto& [path, file] : base)
    if (!tree.contains(path)) download += fmt::format("- 0 0 {}\n", path);
  for (const auto& [path, file] : tree) {
    const auto former = base.find(path);
    if (former != base.end() && former->second == file) continue;
    const std::string frame =
        compressed(file.content, former == base.end() ? std::string_view() : std::string_view(former->second.content));
    download += fmt::format("{} {} {} {}\n", file.executable ? 'x' : 'r', file.content.size(), frame.size(), path);
    download += frame;
  }
  return download;
}

Result<Tree> unpack(std::string_view download, const Tree& base, const TreeDigest& expected) {
  Tree tree;
  Unpacker unpacker;
  for (const auto& [path, file] : base) unpacker.base[path] = file.executable;
  unpacker.read_base = [&](const std::string& path) -> Result<std::string> { return base.at(path).content; };
  unpacker.write = [&](const std::string& path, TreeFile file) -> Status {
    tree[path] = std::move(file);
    return Ok{};
  };
  TRY(unpacker.run(download, expected.bytes));
  TRY(check_digest(digest_of(tree), expected));
  return tree;
}

Status unpack_to_folder(const UnpackPaths& paths, const TreeDigest& expected) {
  if (io::file_exists(paths.target)) return Error{Code::exists, paths.target + " exists already"};
  Unpacker unpacker;
  if (!paths.base.empty()) {
    auto listed = TAKE(list_folder(paths.base));
    unpacker.base = std::move(listed);
  }
  std::set<std::string> folders;
  unpacker.read_base = [&](const std::string& path) { return io::read_file(paths.base + '/' + path); };
  unpacker.write = [&](const std::string& path, const TreeFile& file) -> Status {
    const std::string whole = paths.target + '/' + path;
    TRY(io::make_folder(*folders.insert(whole.substr(0, whole.rfind('/'))).first, 0755));
    return write_new_file(whole, file);
  };
  const auto run = [&](std::string_view bytes) { return unpacker.run(bytes, expected.bytes); };
  TRY(paths.download.empty() ? run(download_head) : with_content_of(paths.download, run));
  for (const std::string& folder : folders) TRY(sync_folder(folder));
  const auto found = TAKE(digest_of_folder(paths.target));
  return check_digest(found, expected);
}

}  // namespace edgelog::release
