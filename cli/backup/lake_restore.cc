#include "cli/backup/lake_restore.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "cli/backup/room.h"
#include "common/bucket/open.h"
#include "common/io/files.h"
#include "common/text/iso8601.h"
#include "lake/rescue/accounting.h"
#include "ops/model/format.h"

namespace edgelog::backup {
namespace {

// A lake passes over names that begin with a dot.
constexpr const char* lake_staging = ".restoring";
// In the order in which they come back. Until the tables have, a repeated restore begins again.
constexpr std::array lake_parts{"erasures", "copies", "edgelog", "topics"};

constexpr const char* lost_lake_text =
    "Any history that it had is MISSING. If you have its disk or its copy, put that in place first. Otherwise "
    "`edgelog setup` begins the server's lake again, from the log.";

enum class Survival : std::uint8_t { none, damaged, whole };

Survival survival_of(const ShelfIndex& copy, const Path& lake_folder) {
  const auto store = bucket::open({lake_folder});
  if (!store || !io::file_exists(lake_folder / lake::topic_prefix(copy.table))) return Survival::none;
  const lake::Folder folder{store->get(), lake::topic_prefix(copy.table)};
  const auto loaded = lake::load_table_files(folder);
  const auto listed = folder.list();
  if (!loaded || !*loaded || !listed) return Survival::damaged;
  const lake::TableFiles& table = **loaded;
  if (table.metadata.uuid != copy.uuid) return Survival::none;
  const auto missing = folder.find_missing(table.contents, *listed);
  return missing && missing->empty() && table.metadata.version >= copy.version ? Survival::whole : Survival::damaged;
}

bool is_table(const ShelfIndex& index) { return !index.table.empty(); }

// Creates the missing folders of `folder`, and gives the last one to the worker's user, if this machine has it.
Status make_folder_for(const std::string& owner, const Path& folder) {
  if (io::file_exists(folder)) return Ok{};
  TRY(io::make_folder(folder.parent_path(), 0755));
  TRY(io::make_folder(folder));
  const passwd* const user = ::geteuid() == 0 ? ::getpwnam(owner.c_str()) : nullptr;
  if (user != nullptr && ::lchown(folder.c_str(), user->pw_uid, user->pw_gid) != 0)
    return io::system_error("change the owner of", folder);
  return Ok{};
}

Result<std::shared_ptr<bucket::Bucket>> begin_lake_staging(const std::string& owner, const Path& lake_folder) {
  std::error_code ignored;
  std::filesystem::remove_all(lake_folder / lake_staging, ignored);
  for (const Path& folder : {lake_folder, lake_folder / lake_staging}) {
    TRY(make_folder_for(owner, folder));
    TRY(bucket::prepare({folder}));
  }
  return bucket::open({lake_folder / lake_staging});
}

// With its former time, the next backup need not copy the file again.
Status put_back(bucket::Bucket& staging, const ShelvedObject& object, const std::string& content) {
  TRY(staging.put(object.key, content));
  std::array<timespec, 2> times{};
  times[0].tv_sec = times[1].tv_sec = object.modified.value() / 1000;
  ::utimensat(AT_FDCWD, (Path(staging.url()) / object.key).c_str(), times.data(), AT_SYMLINK_NOFOLLOW);
  return Ok{};
}

Status move_part(const Path& from, const Path& to) {
  TRY(io::make_folder(to.parent_path()));
  if (::rename(from.c_str(), to.c_str()) != 0) return io::system_error("move", from);
  return sync_folder(to.parent_path());
}

// Paths within the lake. Without a related table it is another lake, such as that of a server that started empty.
std::vector<Path> parts_to_replace(const std::vector<ShelfIndex>& wanted, std::int64_t related_tables) {
  if (!wanted.empty() && related_tables == 0) return {lake_parts.begin(), lake_parts.end()};
  std::vector<Path> parts;
  for (const ShelfIndex& index : wanted) parts.emplace_back(lake::topic_prefix(index.table));
  return parts;
}

std::int64_t shelved_bytes(const Path& copy, const std::vector<ShelfIndex>& indexes) {
  std::int64_t sum = 0;
  for (const ShelfIndex& index : indexes)
    for (const ShelvedObject& object : index.objects) sum += size_of(copy / opaque_name(index.table) / object.file);
  return sum;
}

}  // namespace

LakeRestore::LakeRestore(LocalLake local, Path copy, std::string identity)
    : local_(std::move(local)), copy_(std::move(copy)), identity_(std::move(identity)) {
  const auto shelves = content_of(copy_);
  if (!shelves) failures_.push_back(shelves.error().what);
  for (const std::string& shelf : shelves ? *shelves : std::vector<std::string>()) read_shelf(copy_ / shelf);
  if (wanted_.size() == 1 && !is_table(wanted_.front()) && failures_.empty() && shelves->size() == 1)
    empty_at_ = wanted_.front().at;
  if (related_tables_ > 0 || std::ranges::none_of(wanted_, is_table)) std::erase_if(wanted_, std::not_fn(is_table));
}

void LakeRestore::read_shelf(const Path& shelf) {
  if (!io::file_exists(shelf / shelf_index_file)) return;  // Its first backup did not finish.
  const auto lines = read_shelved(shelf / shelf_index_file, identity_);
  if (!lines) return failures_.push_back(lines.error().what);
  ShelfIndex index = ShelfIndex::decode(*lines);
  if (shelf.filename() != opaque_name(index.table)) return;  // The operator has set it aside.
  if (is_table(index) && !bucket::is_valid_key(index.table)) return failures_.push_back(shelf.string() + " is damaged");
  const Survival survival = is_table(index) ? survival_of(index, local_.folder) : Survival::none;
  if (survival != Survival::none) ++related_tables_;
  if (survival != Survival::whole) wanted_.push_back(std::move(index));
}

std::vector<Path> LakeRestore::in_the_way() const {
  std::vector<Path> parts = parts_to_replace(wanted_, related_tables_);
  std::erase_if(parts, [this](const Path& part) { return !io::file_exists(local_.folder / part); });
  return parts;
}

std::string LakeRestore::plan() const {
  if (wanted_.empty() && related_tables_ > 0) return fmt::format("The lake {} has survived, and stays.", local_.name);
  if (empty_at_)
    return fmt::format("The lake {} had no tables when it was last copied, on {}, so none is restored.", local_.name,
                       text::format_iso8601(*empty_at_));
  if (wanted_.empty())
    return fmt::format("The lake {} is not restored, since {} has no copy that can be read. {}", local_.name,
                       copy_.string(),
                       io::file_exists(local_.folder / "topics") ? "It stays as it is." : lost_lake_text);
  std::vector<std::string> tables;
  for (const ShelfIndex& index : wanted_)
    if (is_table(index)) tables.push_back(index.table);
  std::ranges::sort(tables);
  const WallMillis oldest = std::ranges::min_element(wanted_, {}, &ShelfIndex::at)->at;
  return fmt::format(
      "The lake {} gets {} from its copy of {}, which takes {}.{}", local_.name, ops::joined(tables),
      text::format_iso8601(oldest), ops::size_text(shelved_bytes(copy_, wanted_)),
      replaces() ? " What it has in their place is damaged, older or another lake's, and is set aside." : "");
}

Path LakeRestore::carry_out(const Progress& progress) {
  Path aside;
  if (wanted_.empty()) return aside;
  Status done = stage(progress);
  if (done) done = swap_in(aside);
  if (!done) failures_.push_back(done.error().what + "; correct that, and run the restore again");
  std::error_code ignored;
  std::filesystem::remove_all(local_.folder / lake_staging, ignored);
  return aside;
}

// One damaged file must not cost the other years.
Status LakeRestore::stage(const Progress& progress) {
  const auto staging = TAKE(begin_lake_staging(wanted_.front().owner, local_.folder));
  const std::int64_t total = shelved_bytes(copy_, wanted_);
  std::int64_t bytes = 0;
  for (const ShelfIndex& index : wanted_)
    for (const ShelvedObject& object : index.objects) {
      const auto content = read_shelved(copy_ / opaque_name(index.table) / object.file, identity_);
      if (!content) {
        failures_.push_back(
            fmt::format("{} is missing (see `edgelog lake repair`): {}", object.key, content.error().what));
        continue;
      }
      TRY(put_back(*staging, object, *content));
      progress("Restoring the lake", bytes += std::ssize(*content), total);
    }
  return Ok{};
}

Status LakeRestore::swap_in(Path& aside) const {
  if (replaces()) {
    std::string name = local_.folder / ".replaced-XXXXXX";
    if (::mkdtemp(name.data()) == nullptr) return io::system_error("create", name);
    aside = name;
  }
  for (const Path& part : in_the_way()) TRY(move_part(local_.folder / part, aside / part));
  std::vector<Path> staged = parts_to_replace(wanted_, related_tables_);
  std::erase_if(staged, [this](const Path& part) { return !io::file_exists(local_.folder / lake_staging / part); });
  for (const Path& part : staged) TRY(move_part(local_.folder / lake_staging / part, local_.folder / part));
  return hand_to_owner(local_.folder);
}

}  // namespace edgelog::backup
