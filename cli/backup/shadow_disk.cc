#include "cli/backup/shadow_disk.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <set>

#include "common/io/files.h"

namespace edgelog::backup {

Result<std::shared_ptr<ShadowDisk::File>> ShadowDisk::find(const std::string& path) {
  if (const auto known = files_.find(path); known != files_.end()) {
    if (known->second) return known->second;
    return Error{Code::not_found, "open " + path + ": it was removed"};
  }
  struct stat about{};
  if (::stat((directory_ / path).c_str(), &about) != 0) return io::system_error("open", directory_ / path);
  const auto bytes = static_cast<std::uint64_t>(about.st_size);
  return files_[path] = std::make_shared<File>(File{directory_ / path, bytes, bytes});
}

Result<port::FileId> ShadowDisk::open(std::string_view path, port::OpenMode mode) {
  auto file = find(std::string(path));
  if (!file && (file.error().code != Code::not_found || mode == port::OpenMode::existing)) return file.error();
  if (!file || mode == port::OpenMode::fresh) file = files_[std::string(path)] = std::make_shared<File>();
  const File& found = **file;
  io::OwnedDescriptor real(found.real_bytes > 0 ? ::open(found.real.c_str(), O_RDONLY | O_CLOEXEC) : -1);
  if (found.real_bytes > 0 && !real) return io::system_error("open", found.real);
  const port::FileId id{++handles_made_};
  handles_.emplace(id, Handle{*file, std::move(real)});
  return id;
}

Result<std::size_t> ShadowDisk::read(port::FileId file, std::uint64_t at, MutableBytes to) {
  const Handle& handle = handles_.at(file);
  const File& shown = *handle.file;
  to = to.first(std::min<std::uint64_t>(to.size(), shown.size - std::min(at, shown.size)));
  std::ranges::fill(to, std::byte{0});
  const std::uint64_t end = at + to.size(), real_end = std::min(end, shown.real_bytes);
  for (std::uint64_t next = at; next < real_end;) {
    const ssize_t got = ::pread(handle.real.get(), to.data() + (next - at), real_end - next, static_cast<off_t>(next));
    if (got < 0) return io::system_error("read", shown.real);
    if (got == 0) return Error{Code::io, "read " + shown.real.string() + ": it has become shorter"};
    next += static_cast<std::uint64_t>(got);
  }
  for (const auto& [position, bytes] : shown.writes) {
    const std::uint64_t from = std::max(position, at), until = std::min<std::uint64_t>(position + bytes.size(), end);
    if (from < until) std::copy_n(bytes.data() + (from - position), until - from, to.data() + (from - at));
  }
  return to.size();
}

Status ShadowDisk::write(port::FileId file, std::uint64_t at, std::span<const Bytes> pieces) {
  File& shown = *handles_.at(file).file;
  const bool continues = !shown.writes.empty() && shown.writes.back().first + shown.writes.back().second.size() == at;
  auto& [position, bytes] = continues ? shown.writes.back() : shown.writes.emplace_back(at, Buffer{});
  for (const Bytes piece : pieces) append(bytes, piece);
  shown.size = std::max<std::uint64_t>(shown.size, position + bytes.size());
  return Ok{};
}

Status ShadowDisk::truncate(port::FileId file, std::uint64_t size) {
  File& shown = *handles_.at(file).file;
  shown.size = size;
  shown.real_bytes = std::min(shown.real_bytes, size);
  for (auto& [position, bytes] : shown.writes)
    bytes.resize(std::min<std::uint64_t>(bytes.size(), size - std::min(position, size)));
  return Ok{};
}

Status ShadowDisk::rename(std::string_view from, std::string_view to) {
  const auto file = TAKE(find(std::string(from)));
  TRY(remove(from));
  files_[std::string(to)] = file;
  return Ok{};
}

Status ShadowDisk::remove(std::string_view path) {
  files_[std::string(path)] = nullptr;
  return Ok{};
}

Status ShadowDisk::make_directory(std::string_view path) {
  if (!find(std::string(path))) files_[std::string(path)] = std::make_shared<File>();
  return Ok{};
}

Result<std::vector<std::string>> ShadowDisk::list(std::string_view directory) {
  const auto folder = TAKE(find(std::string(directory)));
  std::set<std::string> names;
  if (const Path& real = folder->real; !real.empty()) {
    std::error_code failure;
    for (std::filesystem::directory_iterator entry(real, failure), end; !failure && entry != end;
         entry.increment(failure))
      names.insert(entry->path().filename());
    if (failure) return Error{Code::io, "list " + real.string() + ": " + failure.message()};
  }
  const std::string prefix = directory.empty() ? "" : std::string(directory) + '/';
  for (auto each = files_.upper_bound(prefix); each != files_.end() && each->first.starts_with(prefix); ++each) {
    const std::string name = each->first.substr(prefix.size());
    if (name.find('/') != std::string::npos) continue;
    each->second ? void(names.insert(name)) : void(names.erase(name));
  }
  return std::vector<std::string>(names.begin(), names.end());
}

}  // namespace edgelog::backup
