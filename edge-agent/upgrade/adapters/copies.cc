#include "edge-agent/upgrade/adapters/copies.h"

#include <fcntl.h>
#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <vector>

#include "common/base/log.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/release/packing.h"
#include "edge-agent/upgrade/adapters/download_file.h"
#include "edge-agent/upgrade/adapters/program.h"
#include "edge-agent/upgrade/download_pace.h"

namespace edgelog::upgrade {
namespace {

Result<Files> files_in(const std::string& folder, const std::string& digest) {
  const auto found = TAKE(release::digest_of_folder(folder));
  if (found.sha256 != digest) return Error{Code::corrupt, "its files are not those that were signed"};
  return Files{folder, digest, found.bytes};
}

// The kernel may keep files in memory for years, while their sectors fail.
void drop_from_cache(const std::string& folder) {
  const auto files = release::list_folder(folder);
  if (!files) return;
  for (const auto& [path, executable] : *files) {
    const io::OwnedDescriptor file(::open(fmt::format("{}/{}", folder, path).c_str(), O_RDONLY | O_CLOEXEC));
    if (file) ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
  }
}

Status write_state(const Folder& folder, const State& state) {
  TRY(io::make_folder(folder.path()));
  return io::replace_file(folder.at("state"), encode(state));
}

// The damaged files go last, because the agent may be running from them.
Status copy_files(const Files& intact, const Folder& folder, const std::string& name) {
  TRY(io::make_folder(folder.path()));
  TRY(release::unpack_to_folder({"", intact.folder, folder.at("copying")}, {intact.digest, intact.bytes}));
  folder.remove(name);
  if (std::rename(folder.at("copying").c_str(), folder.at(name).c_str()) != 0)
    return io::system_error("create", folder.at(name));
  return Ok{};
}

std::vector<std::string> names_in(const Folder& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder.path(), error), end; !error && at != end; at.increment(error))
    names.push_back(at->path().filename());
  return names;
}

}  // namespace

bool Copies::names_signed_version(const State& state) const {
  const auto opened = open_release(keys_, state.good_release);
  return opened && opened->version == state.good;
}

State Copies::state() const {
  const State first = first_.state(), spare = spare_.state();
  return !names_signed_version(first) && names_signed_version(spare) ? spare : first;
}

Status Copies::save(const State& state) const {
  TRY(write_state(first_, state));
  if (const Status copied = save_spare(state); !copied) LOG(warning, "{}", copied.error().what);
  return Ok{};
}

// It has no serial, so that a rehearsal takes its order for a new one.
Status Copies::save_spare(const State& state) const {
  const State good{.good = state.good, .good_release = state.good_release, .probation = state.probation};
  // After a return to the installed version, the spare state would bring the failed one back.
  if (state.phase == Phase::retreat && state.good.number.empty()) spare_.remove("state");
  if (spare_.state() == good || !names_signed_version(good)) return Ok{};
  return write_state(spare_, good);
}

Status Copies::repair_state(const State& state) const {
  TRY(io::make_folder(first_.path()));
  return first_.state() == state ? save_spare(state) : save(state);
}

Result<Files> Copies::check(Role role, const fleet::Version& version, const std::string& signed_release) const {
  const auto wanted = TAKE(open_release(role == Role::good ? keys_ : keys_.first(1), signed_release));
  if (wanted.version != version) return Error{Code::invalid, "its release is of another version"};
  auto first = files_in(first_.at(name_of(version)), wanted.sha256);
  if (first || role != Role::good) return first;
  auto spare = files_in(spare_.at(name_of(version)), wanted.sha256);
  if (spare) return spare;
  return Error{Code::corrupt, fmt::format("{}; of its spare copy: {}", first.error().what, spare.error().what)};
}

Status Copies::repair_files(const Start& start, std::int64_t free_bytes) const {
  const std::string name = name_of(start.version);
  const Folder& other = start.files.folder == first_.at(name) ? spare_ : first_;
  other.remove("copying");
  drop_from_cache(other.at(name));
  const auto found = files_in(other.at(name), start.files.digest);
  if (found) return Ok{};
  LOG(warning, "{}: {}; repairing it from {}", other.at(name), found.error().what, start.files.folder);
  if (room_for({free_bytes, start.files.bytes}) != Room::enough)
    return Error{Code::full, fmt::format("repairing {} needs {} MiB of free space", other.at(name),
                                         ((start.files.bytes + spare_bytes) >> 20) + 1)};
  Status copied = copy_files(start.files, other, name);
  other.remove("copying");
  return copied;
}

void Copies::give_spare_back(const Start& running) const {
  const std::string name = name_of(running.version);
  if (running.files.folder != first_.at(name) || !io::file_exists(spare_.at(name))) return;
  drop_from_cache(running.files.folder);
  if (!files_in(running.files.folder, running.files.digest)) return;
  LOG(warning, "events need the room of {}; removing it until the disk has room again", spare_.at(name));
  spare_.remove(name);
}

void Copies::remove_versions_but(const std::function<bool(const fleet::Version&)>& is_needed) const {
  for (const Folder* folder : {&first_, &spare_})
    for (const std::string& name : names_in(*folder))
      if (const auto version = version_named(name); version && !is_needed(*version)) folder->remove(name);
}

void Copies::clear_rehearsal(const State& state) const {
  for (const char* name : {"offer", "order", "download", "unpacking"}) spare_.remove(name);
  if (is_undecided(state.phase) && is_newer(state.version, state.good)) spare_.remove(name_of(state.version));
}

void Copies::prepare_rehearsal() const {
  if (!io::make_folder(spare_.path())) return;
  std::error_code ignored;
  const std::string download = spare_.at("download");
  std::filesystem::copy_file(first_.at("download"), download, ignored);
  const std::int64_t kept = std::max<std::int64_t>(length_of(download) - rehearsed_bytes, 0);
  std::filesystem::resize_file(download, static_cast<std::uintmax_t>(kept), ignored);
}

Status Copies::check_rehearsal(const State& state) const {
  const auto offer = spare_.offer();
  if (!offer || offer->version != state.version || offer->serial < state.serial)
    return Error{Code::invalid, "it has written no offer that the launcher understands"};
  const auto wanted = TAKE(open_release(keys_.first(1), offer->release));
  TRY(files_in(spare_.at(name_of(state.version)), wanted.sha256));
  return Ok{};
}

}  // namespace edgelog::upgrade
