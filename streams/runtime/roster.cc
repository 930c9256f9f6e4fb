#include "streams/runtime/roster.h"

#include <filesystem>
#include <fstream>
#include <set>
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/worker/wait.h"
#include "streams/kafka/withdrawal.h"

namespace edgelog::streams {
namespace {

constexpr Duration survey_interval = seconds(10), survey_retry = seconds(1);
constexpr std::size_t logged_queries_max = 5'000;

// Offsets of topics that a query no longer reads stay in its group, with the progress that it had then.
LoggedQuery described_by(const std::string& name, const GroupCheckpoints& checkpoints) {
  const Checkpoint& newest =
      std::ranges::max_element(checkpoints, {}, [](const auto& each) { return each.second.done; })->second;
  std::set<std::string> topics;
  for (const auto& [place, checkpoint] : checkpoints)
    if (checkpoint.reads == newest.reads) topics.insert(place.topic);
  return {name, newest.to, {topics.begin(), topics.end()}};
}

}  // namespace

std::int64_t home_of(const std::string& directory) {
  std::error_code ignored;
  std::uint64_t hash = fnv1a(std::filesystem::absolute(directory, ignored).string());
  for (const char* path : {"/etc/machine-id", "/etc/hostname"}) {
    std::string line;
    std::getline(std::ifstream(path), line);
    hash = fnv1a(line, hash);
  }
  return static_cast<std::int64_t>(hash & 0xffff'ffff'ffff) + 1;
}

Roster::Roster(const Environment& environment, std::string directory, http::Readiness& readiness)
    : environment_(environment),
      directory_(std::move(directory)),
      groups_(environment.kafka),
      job_("roster", "roster", [this](worker::Job&, const std::atomic<bool>& stop) { return run(stop); }, readiness) {}

void Roster::set_files(Links files) {
  const bool is_first = files_.load() == nullptr;
  files_.store(std::make_shared<const Links>(std::move(files)));
  if (is_first) job_.start();
}

std::shared_ptr<const Links> Roster::links() const {
  auto all = surveyed_.load().all;
  return all ? all : files_.load();
}

// A query is forgotten only once its own group answers without offsets, since a list may lack a broker's groups.
Status Roster::survey(const Links& files, const std::atomic<bool>& stop) {
  const auto listed = TAKE(groups_.queries());
  std::set<std::string> names(listed.begin(), listed.end());
  for (const auto& [name, query] : logged_) names.insert(name);
  for (const std::string& name : names) {
    if (stop || files.knows(name) || !is_name(name, "_-")) continue;
    const auto checkpoints = groups_.read(offsets_group(name));
    if (!checkpoints && checkpoints.error().code != Code::corrupt) return checkpoints.error();
    logged_.erase(name);
    if (checkpoints && !checkpoints->empty() && logged_.size() < logged_queries_max)
      logged_[name] = described_by(name, *checkpoints);
    if (checkpoints && !groups_.has_instances(name) && may_withdraw(environment_, *checkpoints))
      left_here_.push_back(name);
  }
  return Ok{};
}

// A file that is wrong, and a directory that is missing or cannot be read, prove no removal.
void Roster::withdraw_removed(const std::atomic<bool>& stop) {
  namespace fs = std::filesystem;
  for (const std::string& name : std::exchange(left_here_, {})) {
    std::error_code ignored;
    if (stop || !fs::is_directory(directory_, ignored) ||
        fs::symlink_status(fs::path(directory_) / (name + ".toml"), ignored).type() != fs::file_type::not_found)
      continue;
    if (const Status status = withdraw(environment_, name, groups_, stop))
      LOG(info, "{}: its file is gone, so other queries no longer wait for it", name);
    else
      LOG(warning, "{}: cannot tell other queries that its file is gone: {}; retrying", name, status.error().what);
  }
}

Status Roster::run(const std::atomic<bool>& stop) {
  for (bool has_failed = false; !stop;) {
    const std::shared_ptr<const Links> files = files_.load();
    const Status status = survey(*files, stop);
    if (!status && !has_failed)
      LOG(warning, "cannot look for the queries of other instances: {}; retrying", status.error().what);
    has_failed = !status;
    Links all = *files;
    for (const auto& [name, query] : logged_) all.add(query);
    surveyed_.store({files, std::make_shared<const Links>(std::move(all))});
    withdraw_removed(stop);
    const Instant next = io::boottime_now() + (status ? survey_interval : survey_retry);
    while (!stop && is_current() && io::boottime_now() < next) worker::wait_for(milliseconds(100), stop);
  }
  return Ok{};
}

}  // namespace edgelog::streams
