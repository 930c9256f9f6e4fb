#include "cli/backup/lake_backup.h"

#include <fmt/core.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <set>

#include "cli/backup/disks.h"
#include "common/bucket/open.h"
#include "common/enrol/form.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "lake/rescue/accounting.h"
#include "lake/tables/records.h"

namespace edgelog::backup {
namespace {

constexpr const char* lineage_file = "lineage";
constexpr const char* claims_key = "edgelog/agents.txt";

// The worker deletes replaced files after a while, so a file is missing only if the next version needs it too.
Status repeat_while_changing(const std::function<Status()>& attempt) {
  constexpr int attempts_max = 10;
  const auto has_changed = [](Code code) { return code == Code::not_found || code == Code::exists; };
  Status outcome = attempt();
  for (int count = 1; count < attempts_max && !outcome && has_changed(outcome.error().code); ++count)
    outcome = attempt();
  return outcome;
}

std::string owner_of(const Path& folder) {
  struct stat about{};
  const passwd* const user = ::stat(folder.c_str(), &about) == 0 ? ::getpwuid(about.st_uid) : nullptr;
  return user != nullptr ? user->pw_name : "root";
}

std::string keys_of(const std::vector<std::string>& recipients) {
  std::string keys;
  for (const std::string& recipient : recipients) {
    const auto listed = io::read_file(recipient);
    keys += (listed ? *listed : recipient) + '\n';
  }
  return keys;
}

std::int64_t erased_rows_of(const lake::Metadata& table) {
  std::int64_t rows = 0;
  for (const auto& [id, erased] : table.progress.erased) rows += erased.rows;
  return rows;
}

// This is all that a backup can read of an encrypted shelf.
enrol::Form lineage_of(const lake::Metadata& table) {
  return {{"uuid", table.uuid},
          {"version", std::to_string(table.version)},
          {"repaired", std::to_string(table.progress.repaired_at.value())},
          {"erased", std::to_string(erased_rows_of(table))}};
}

bool has_erased_rows(const Path& shelf, const lake::Metadata& table) {
  const auto stored = io::read_file(shelf / lineage_file);
  return stored && std::max<std::int64_t>(0, enrol::Form::parse(*stored).number("erased")) < erased_rows_of(table);
}

Error copy_has_more(std::string_view why, const Path& shelf) {
  return {Code::invalid, fmt::format("{}, so its copy may have rows that the lake lacks. Restore it, or delete {} if "
                                     "that was meant",
                                     why, shelf.string())};
}

Status check_lineage(const Path& shelf, const lake::Metadata& table) {
  const auto stored = io::read_file(shelf / lineage_file);
  if (!stored) return stored.error().code == Code::not_found ? Status(Ok{}) : stored.error();
  const auto copy = enrol::Form::parse(*stored);
  if (copy.text("uuid") != table.uuid) return copy_has_more("the table was rebuilt", shelf);
  if (copy.number("repaired") != table.progress.repaired_at.value())
    return copy_has_more("a repair has given up rows of the table", shelf);
  if (copy.number("version") > table.version) return copy_has_more("the table has gone back", shelf);
  return Ok{};
}

// The folder of a copy may have been deleted since.
bool is_on_disk_of(const Path& lake_folder, const std::string& copy_url) {
  Path copy = copy_url;
  if (!copy.is_absolute()) return false;  // a bucket
  while (!io::file_exists(copy) && copy.has_relative_path()) copy = copy.parent_path();
  return are_on_one_disk(lake_folder, copy);
}

class LakeSaver {
 public:
  LakeSaver(bucket::Bucket& source, const LakeBackupOptions& options)
      : source_(source), options_(options), keys_(keys_of(options.recipients)) {}

  Result<SavedLake> run();

 private:
  Path shelf_of(const std::string& table) const { return options_.copy / opaque_name(table); }
  Status save_table(const std::string& name);
  Status save_rest(const std::optional<std::string>& claims);
  Result<std::set<std::string>> keys_of_rest() const;
  Status name_removed_tables(const std::vector<std::string>& tables);
  std::string shelved_name(const std::string& key, const bucket::Info& info) const;
  std::int64_t new_bytes_of(const std::string& name, const lake::TableFiles& table) const;
  Result<std::vector<Path>> replaced_files(const std::string& name, const lake::TableFiles& table) const;
  Status make_room_for_table(const std::string& name, const lake::TableFiles& table) const;
  Status shelve(const Path& path, const std::string& content) const;
  Status add_data_file(ShelfIndex& index, const lake::TableFiles& table, const lake::DataFile& file);
  Status add_object(ShelfIndex& index, const std::string& key) const;
  Status add_content(ShelfIndex& index, const std::string& key, const std::string& content) const;
  Status publish(ShelfIndex index) const;

  bucket::Bucket& source_;
  const LakeBackupOptions& options_;
  const std::string keys_;  // They are part of each name, so that a new key leads to new files.
  SavedLake saved_;
};

// The claims of completeness are read before the tables, so they promise no more than those hold. Requests to erase are
// read afterwards, so they include all that the tables have obeyed.
Result<SavedLake> LakeSaver::run() {
  const auto claims = source_.get(claims_key);
  const auto tables = TAKE(lake::list_tables(source_));
  for (const std::string& name : tables)
    if (const Status saved = repeat_while_changing([&] { return save_table(name); }); !saved)
      (saved.error().code == Code::full ? saved_.too_large : saved_.refusals)
          .push_back(name + ": " + saved.error().what);
  TRY(name_removed_tables(tables));
  // If no table continues, this may be another lake, which lacks the copy's gaps and requests too.
  const bool has_all_tables = saved_.refusals.empty() && saved_.too_large.empty();
  if (saved_.tables == 0 && !has_all_tables) return saved_;
  const auto true_claims = claims && has_all_tables ? std::optional(claims->bytes) : std::nullopt;
  TRY(repeat_while_changing([&] { return save_rest(true_claims); }));
  return saved_;
}

Status LakeSaver::save_table(const std::string& name) {
  const lake::Folder folder{&source_, lake::topic_prefix(name)};
  const auto loaded = TAKE(lake::load_table_files(folder));
  if (!loaded) return Error{Code::corrupt, "it has no metadata; " + folder.remedy()};
  const lake::TableFiles& table = *loaded;
  TRY(check_lineage(shelf_of(name), table.metadata));
  TRY(make_room_for_table(name, table));
  TRY(io::make_folder(shelf_of(name)));
  ShelfIndex index{name, table.metadata.uuid, table.metadata.version};
  TRY(add_object(index, lake::version_key(folder.prefix, index.version)));
  TRY(add_content(index, folder.key(lake::hint_name), std::to_string(index.version)));
  for (const std::string& needed : table.contents.needed())
    if (!needed.ends_with(".parquet")) TRY(add_object(index, folder.key(needed)));
  std::int64_t bytes = 0;
  for (const lake::DataFile* file : table.contents.files()) {
    TRY(add_data_file(index, table, *file));
    options_.progress("Copying the lake's " + name, bytes += file->bytes, table.metadata.totals().bytes);
  }
  TRY(publish(std::move(index)));
  ++saved_.tables;
  return io::replace_file(shelf_of(name) / lineage_file, lineage_of(table.metadata).encode());
}

Result<std::set<std::string>> LakeSaver::keys_of_rest() const {
  std::set<std::string> keys;
  for (const char* const prefix : {"edgelog/", "erasures/", "copies/"}) {
    const auto objects = TAKE(bucket::list_all(source_, prefix));
    for (const bucket::Info& object : objects) keys.insert(object.key);
  }
  keys.erase(claims_key);
  return keys;
}

// It has small tables, which are whole if no file came or went while they were read.
Status LakeSaver::save_rest(const std::optional<std::string>& claims) {
  TRY(io::make_folder(shelf_of("")));
  ShelfIndex index;
  const auto before = TAKE(keys_of_rest());
  for (const std::string& key : before) TRY(add_object(index, key));
  const auto after = TAKE(keys_of_rest());
  if (after != before) return Error{Code::exists, source_.url() + " keeps changing; run the backup again"};
  if (claims) TRY(add_content(index, claims_key, *claims));
  return publish(std::move(index));
}

Status LakeSaver::name_removed_tables(const std::vector<std::string>& tables) {
  auto shelves = TAKE(content_of(options_.copy));
  for (const std::string& table : tables) std::erase(shelves, opaque_name(table));
  for (const std::string& shelf : shelves)
    if (io::file_exists(options_.copy / shelf / lineage_file))
      saved_.refusals.push_back(copy_has_more("a table was removed", options_.copy / shelf).what);
  return Ok{};
}

// A data file never changes, but a restored lake may use its name again, so its time counts too.
std::string LakeSaver::shelved_name(const std::string& key, const bucket::Info& info) const {
  return opaque_name(fmt::format("{}{} {} {}", keys_, key, info.size, info.modified.value()));
}

std::int64_t LakeSaver::new_bytes_of(const std::string& name, const lake::TableFiles& table) const {
  std::int64_t bytes = 0;
  for (const lake::DataFile* file : table.contents.files()) {
    const std::string key = table.folder.key(file->name);
    const auto info = source_.head(key);
    if (info && !io::file_exists(shelf_of(name) / shelved_name(key, *info))) bytes += file->bytes;
  }
  return bytes;
}

// What the shelf has beside the table's present data files. Each file that it lacks is decoded, so that damage
// never replaces good files.
Result<std::vector<Path>> LakeSaver::replaced_files(const std::string& name, const lake::TableFiles& table) const {
  const auto content = TAKE(content_of(shelf_of(name)));
  std::set<std::string> names(content.begin(), content.end());
  for (const lake::DataFile* file : table.contents.files()) {
    const std::string key = table.folder.key(file->name);
    if (const auto info = source_.head(key); info && names.erase(shelved_name(key, *info)) > 0) continue;
    const auto bytes = TAKE(table.folder.get(file->name));
    TRY(lake::verify_file(table.folder, table.metadata.columns, *file, bytes));
  }
  names.erase(lineage_file);
  std::vector<Path> files;
  if (names.erase(shelf_index_file) > 0) files.push_back(shelf_of(name) / shelf_index_file);  // It must go first.
  for (const std::string& file : names) files.push_back(shelf_of(name) / file);
  return files;
}

// Half a copy would take room, and restore nothing. An erasure may rewrite every file of a table, and the copy must
// obey it even if the disk cannot hold both versions. Only then do the old files go before the new ones have come.
Status LakeSaver::make_room_for_table(const std::string& name, const lake::TableFiles& table) const {
  const std::int64_t new_bytes = new_bytes_of(name, table);
  Status room = options_.make_room(new_bytes);
  if (room || room.error().code != Code::full || !has_erased_rows(shelf_of(name), table.metadata)) return room;
  const auto replaced = TAKE(replaced_files(name, table));
  std::int64_t old_bytes = 0;
  for (const Path& file : replaced)
    if (struct stat about{}; ::stat(file.c_str(), &about) == 0) old_bytes += about.st_size;
  if (old_bytes < new_bytes && !options_.make_room(new_bytes - old_bytes))
    return Error{Code::full, "its copy still has erased rows: " + room.error().what};
  for (const Path& file : replaced)
    if (::unlink(file.c_str()) != 0) return io::system_error("delete", file);
  return Ok{};
}

Status LakeSaver::shelve(const Path& path, const std::string& content) const {
  TRY(options_.make_room(std::ssize(content)));
  return write_shelved(path, content, options_.recipients);
}

// A new file is decoded first, so that damage never replaces the good files that were merged into it.
Status LakeSaver::add_data_file(ShelfIndex& index, const lake::TableFiles& table, const lake::DataFile& file) {
  const std::string key = table.folder.key(file.name);
  const auto info = source_.head(key);
  if (!info) return Error{Code::not_found, info.error().text() + "; " + table.folder.remedy()};
  const std::string name = shelved_name(key, *info);
  index.objects.push_back({key, name, info->modified});
  if (io::file_exists(shelf_of(index.table) / name)) return Ok{};
  const auto content = TAKE(table.folder.get(file.name));
  TRY(lake::verify_file(table.folder, table.metadata.columns, file, content));
  ++saved_.files;
  saved_.bytes += file.bytes;
  return shelve(shelf_of(index.table) / name, content);
}

Status LakeSaver::add_object(ShelfIndex& index, const std::string& key) const {
  const auto object = source_.get(key);
  if (object.failed_with(bucket::Kind::missing)) return Error{Code::not_found, object.error().text()};
  if (!object) return object.error();
  return add_content(index, key, object->bytes);
}

Status LakeSaver::add_content(ShelfIndex& index, const std::string& key, const std::string& content) const {
  const Path path = shelf_of(index.table) / opaque_name(keys_ + key + '\n' + content);
  index.objects.push_back({key, path.filename(), io::wall_now()});
  return io::file_exists(path) ? Ok{} : shelve(path, content);
}

// Only the new index proves that the other files may go.
Status LakeSaver::publish(ShelfIndex index) const {
  const Path shelf = shelf_of(index.table);
  index.owner = owner_of(source_.url());
  index.at = io::wall_now();
  TRY(write_shelved(shelf / shelf_index_file, index.encode(), options_.recipients));
  std::set<std::string> needed{shelf_index_file, lineage_file};
  for (const ShelvedObject& object : index.objects) needed.insert(object.file);
  const auto names = TAKE(content_of(shelf));
  for (const std::string& name : names)
    if (!needed.contains(name) && ::unlink((shelf / name).c_str()) != 0)
      return io::system_error("delete", shelf / name);
  return Ok{};
}

}  // namespace

Result<SavedLake> back_up_lake(const LocalLake& local, const LakeBackupOptions& options) {
  const auto source = TAKE(bucket::open({local.folder}));
  TRY(lake::note_copy(*source, options.copy));  // `lake erase` names the copies.
  TRY(io::make_folder(options.copy));
  return LakeSaver(*source, options).run();
}

std::vector<std::string> lakes_without_copy(const Path& root) {
  std::vector<std::string> names;
  const auto lakes = present_lakes(root);
  if (!lakes) return names;
  for (const LocalLake& local : *lakes) {
    const auto store = bucket::open({local.folder});
    if (!store) continue;
    const auto copies = lake::load_copies(**store);
    if (copies && std::ranges::all_of(*copies, std::bind_front(is_on_disk_of, local.folder)))
      names.push_back(local.name);
  }
  return names;
}

}  // namespace edgelog::backup
