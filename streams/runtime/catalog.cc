#include "streams/runtime/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/base/log.h"
#include "ops/adapters/site_zones.h"
#include "ops/adapters/worker_login.h"
#include "streams/runtime/topic_id.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t queries_max = 500;

bool needs_attention(const QueryJob& job) {
  const QueryJob::Tasks tasks = job.tasks();
  return job.status().state == "waiting" || std::any_of(tasks.begin(), tasks.end(), [](const auto& task) {
           return task.second->status().state == "waiting" || !task.second->progress().warning.empty();
         });
}

}  // namespace

Result<std::vector<std::string>> query_files(const std::string& path) {
  std::error_code error;
  if (std::filesystem::is_regular_file(path, error)) return std::vector{path};
  std::vector<std::string> files;
  for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error))
    if (entry->path().extension() == ".toml" && !entry->path().filename().string().starts_with('.'))
      files.push_back(entry->path());
  if (error)
    return Error{Code::io, fmt::format("queries: read {}: {}; pass --queries with a directory of query files", path,
                                       error.message())};
  if (files.size() > queries_max)
    return Error{Code::full, fmt::format("queries: {} has more than {} files; divide them among several instances",
                                         path, queries_max)};
  std::sort(files.begin(), files.end());
  return files;
}

std::vector<Result<Query>> read_queries(const std::vector<std::string>& files,
                                        const std::map<std::string, const Query*>& running, Links& links) {
  std::vector<Result<Query>> queries;
  queries.reserve(files.size());
  std::vector<const Query*> linked;
  for (const std::string& path : files) {
    const auto old = running.find(std::filesystem::path(path).stem());
    if (const Result<Query>& query = queries.emplace_back(read_query(path)))
      linked.push_back(&*query);
    else if (old != running.end())
      linked.push_back(old->second);
  }
  links = Links(linked);
  for (Result<Query>& query : queries)
    if (const Status status = query ? links.check(*query) : Ok{}; !status) query = status.error();
  return queries;
}

Catalog::Catalog(Environment environment, std::string directory, http::Readiness& readiness)
    : environment_(std::move(environment)), directory_(std::move(directory)), readiness_(readiness) {
  environment_.home = home_of(directory_);
  environment_.topic_id = [this](const std::string& topic) { return topic_id_of(environment_.kafka, topic); };
  const KafkaSettings& kafka = environment_.kafka;
  if (const auto login = ops::worker_login(kafka.brokers, kafka.properties, milliseconds(kafka.request_ms)))
    environment_.zone_labels = [zones = std::make_shared<ops::SiteZoneFollower>(*login)](Duration age_max) {
      return zones->read(age_max);
    };
  environment_.links = [this] { return roster_.links(); };
  environment_.are_links_current = [this] { return roster_.is_current(); };
}

Status Catalog::load(Result<Query> query, Entry& entry) {
  if (!query) return query.error();
  if (entry.job) {
    // A query that waits or warns restarts too: the signal may mean that its table was repaired.
    if (entry.job->query().text == query->text && !needs_attention(*entry.job)) return Ok{};
    const std::atomic<bool> uninterrupted{false};
    if (entry.job->query().text != query->text) TRY(open_select(*query, environment_.data, uninterrupted));
    entry.job->stop();
  }
  entry.job = std::make_shared<QueryJob>(environment_, std::move(*query), readiness_);
  return Ok{};
}

Status Catalog::reload() {
  const auto files = TAKE(query_files(directory_));
  if (files.empty()) LOG(warning, "{} has no *.toml files; add a query and send SIGHUP", directory_);
  Entries before = entries(), after;
  std::map<std::string, const Query*> running;
  for (const auto& [name, entry] : before)
    if (entry.job) running[name] = &entry.job->query();
  Links links;
  std::vector<Result<Query>> queries = read_queries(files, running, links);
  roster_.set_files(std::move(links));
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const std::string name = std::filesystem::path(files[i]).stem();
    Entry& entry = after[name] = {before[name].job, ""};
    before.erase(name);
    if (const Status status = load(std::move(queries[i]), entry); status) {
      readiness_.clear("file " + name);
    } else {
      entry.error = status.error().what;
      LOG(error, "{}; {}", entry.error,
          entry.job ? "the previous version keeps running" : "correct the file and send SIGHUP");
      readiness_.set("file " + name, entry.error);
    }
  }
  for (const auto& [name, entry] : before) {
    LOG(info, "{}: its file is gone; stopping", name);
    if (entry.job) entry.job->stop();
    readiness_.clear("file " + name);
  }
  entries_.store(std::move(after));
  return Ok{};
}

bool Catalog::stop(Duration limit) {
  std::vector<worker::Job*> jobs{&roster_.job()};
  for (const auto& [name, entry] : entries())
    if (entry.job)
      for (worker::Job* job : entry.job->jobs()) jobs.push_back(job);
  return worker::stop_all(jobs, limit);
}

}  // namespace edgelog::streams
