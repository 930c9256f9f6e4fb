#include "cli/backup/later_logins.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "cli/backup/revocations.h"
#include "cloud-broker/access/records.h"
#include "cloud-broker/restore/drivers/users.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/wire/features.h"
#include "ops/model/format.h"

namespace edgelog::backup {
namespace {

constexpr const char* logins_age_file = "restored-users";
constexpr WallMillis any_time{INT64_MIN};

// The log's users lack what happened in between.
struct LoginsAge {
  WallMillis known_until, restored_at;
};

std::optional<LoginsAge> read_logins_age(const Path& data) {
  const auto line = io::read_file(data / logins_age_file);
  const std::vector<std::string> words = text::split(line ? *line : "", ' ');
  if (words.size() != 3 || words[0] != "1") return std::nullopt;
  return LoginsAge{WallMillis{text::number_in<std::int64_t>(words[1])},
                   WallMillis{text::number_in<std::int64_t>(words[2])}};
}

// A restore may change the cluster's id, but no topic's. Some of Kafka's own topics have the same id everywhere.
bool shares_a_topic(const broker::Controller& one, const broker::Controller& other) {
  return std::ranges::any_of(one.topics(), [&](const auto& each) {
    return !each.first.starts_with("__") && other.find(each.second.id) != nullptr;
  });
}

// Returns the users that have lost a record.
std::set<std::string> drop_revoked(restore::Plan& plan, const Inventory& present) {
  std::set<std::string> users;
  for (const auto& [key, value] : std::map(plan.metadata.records)) {
    const auto user = restore::user_of_record(key, Bytes(value));
    if (!user) continue;
    if (const auto now = present.users.find(*user); now != present.users.end() && now->second.contains(key)) continue;
    ASSERT(plan.metadata.add(key, std::nullopt));
    users.insert(*user);
  }
  return users;
}

std::string names_line(const char* heading, const std::set<std::string>& names) {
  return heading + ops::joined(std::vector(names.begin(), names.end()));
}

// Returns the users that have gained one. A later Deny rule is a revocation too.
std::set<std::string> add_recorded_rights(restore::Plan& plan, const std::map<Buffer, std::string>& recorded,
                                          const UserRecords& users) {
  std::set<std::string> changed;
  for (const auto& [key, mark] : recorded) {
    auto record = broker::access::decode(key, std::nullopt);
    auto* const right = record ? std::get_if<broker::access::AclRecord>(&*record) : nullptr;
    if (right == nullptr || plan.metadata.records.contains(key)) continue;
    const std::string user = *restore::user_of_record(key, std::nullopt);
    if (!users.contains(user)) continue;
    right->exists = true;
    ASSERT(plan.metadata.add(key, Bytes(*broker::access::encode(*right).value)));
    changed.insert(user);
  }
  return changed;
}

}  // namespace

bool is_of_same_server(const PresentLog& present, const Path& data, const restore::Plan& plan, bool is_paused) {
  if (!present.has_whole_metadata() || !shares_a_topic(present.inventory().controller, plan.metadata.controller))
    return false;
  const auto age = read_logins_age(data);
  return !is_paused || !age || plan.reaches <= age->restored_at;
}

std::optional<WallMillis> start_of_later_logins(const PresentLog& present, const Path& data, const restore::Plan& plan,
                                                bool is_paused) {
  if (!is_of_same_server(present, data, plan, is_paused)) return std::nullopt;
  const auto age = read_logins_age(data);
  if (!age) return plan.reaches;
  if (plan.reaches <= age->known_until) return any_time;
  return plan.reaches <= age->restored_at ? std::nullopt : std::optional(plan.reaches);
}

std::vector<std::string> keep_later_logins(restore::Plan& plan, const Inventory& present, WallMillis since) {
  const std::map<Buffer, Buffer> saved = plan.metadata.records;
  std::set<std::string> removed, changed;
  for (const std::string& user : drop_revoked(plan, present))
    (present.users.contains(user) ? changed : removed).insert(user);
  for (const auto& [user, records] : present.users)
    for (const auto& [key, value] : records) {
      const auto before = saved.find(key);
      if (present.set_at.at(key) < since || (before != saved.end() && before->second == value)) continue;
      ASSERT(plan.metadata.add(key, Bytes(value)));
      changed.insert(user);
    }
  // A broker without that feature would ignore the rights.
  if (const std::string security(wire::security_feature); present.controller.features().contains(security)) {
    const broker::EncodedMetadata feature = broker::encode(broker::FeatureRecord{security});
    ASSERT(plan.metadata.add(feature.key, Bytes(*feature.value)));
  }
  std::vector<std::string> lines;
  if (!removed.empty()) lines.push_back(names_line("  Removed since, and still removed: ", removed));
  if (!changed.empty()) lines.push_back(names_line("  Added or changed since, and kept so: ", changed));
  return lines;
}

UserRecords users_in(const restore::Plan& plan) {
  UserRecords users;
  for (const auto& [key, value] : plan.metadata.records)
    if (const auto user = restore::user_of_record(key, Bytes(value))) users[*user][key] = value;
  return users;
}

static std::vector<std::string> lines_with_names(
    std::initializer_list<std::pair<const char*, std::set<std::string>*>> headings) {
  std::vector<std::string> lines;
  for (const auto& [heading, names] : headings)
    if (!names->empty()) lines.push_back(names_line(heading, *names));
  return lines;
}

std::vector<std::string> keep_recorded_logins(restore::Plan& plan, const std::map<Buffer, std::string>& recorded) {
  const UserRecords saved = users_in(plan);
  std::set<std::string> present, removed, without_password, added;
  for (const auto& [key, mark] : recorded) present.insert(restore::user_of_record(key, std::nullopt).value_or(""));
  std::set<std::string> changed = add_recorded_rights(plan, recorded, saved);
  for (const auto& [user, records] : saved)
    for (const auto& [key, value] : records) {
      const std::string mark = mark_of_login(key, value);
      if (const auto now = recorded.find(key); now != recorded.end() && now->second == mark) continue;
      ASSERT(plan.metadata.add(key, std::nullopt));
      std::set<std::string>& staying = mark.empty() ? changed : without_password;
      (present.contains(user) ? staying : removed).insert(user);
    }
  std::ranges::copy_if(present, std::inserter(added, added.end()),
                       [&](const std::string& user) { return !saved.contains(user); });
  return lines_with_names(
      {std::pair("  Removed since, and still removed: ", &removed), std::pair("  With their later rights: ", &changed),
       std::pair("  WITHOUT a password, since theirs was replaced; run `edgelog user password`: ", &without_password),
       std::pair("  Added since, and gone: ", &added)});
}

Status note_age_of_logins(const Path& staging, const Path& data, const restore::Plan& plan,
                          std::optional<WallMillis> kept_since) {
  const WallMillis now = io::wall_now();
  LoginsAge age{kept_since ? now : plan.reaches, now};
  // A log that has missed some time still has.
  if (const auto earlier = read_logins_age(data);
      kept_since == any_time && earlier && earlier->known_until < earlier->restored_at)
    age = *earlier;
  return io::replace_file(staging / logins_age_file,
                          fmt::format("1 {} {}\n", age.known_until.value(), age.restored_at.value()));
}

}  // namespace edgelog::backup
