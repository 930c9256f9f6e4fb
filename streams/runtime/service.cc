#include "streams/runtime/service.h"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>

#include "common/base/log.h"
#include "common/io/files.h"
#include "common/json/writer.h"
#include "ops/adapters/worker_announcer.h"
#include "ops/pipeline/subscription.h"
#include "streams/runtime/catalog.h"
#include "streams/runtime/routes.h"
#include "streams/runtime/summary.h"

namespace edgelog::streams {
namespace {

constexpr int exit_to_be_restarted = 75;  // EX_TEMPFAIL

ops::AnnounceOptions announce_options(const StreamsConfig& config) {
  const KafkaSettings& kafka = config.environment.kafka;
  return {"streams", config.announce, config.admin.port, kafka.brokers, kafka.properties};
}

std::string own_queries(const std::string& directory) {
  std::string all;
  if (const auto files = query_files(directory))
    for (const std::string& path : *files)
      if (const auto content = io::read_file(path)) all += path + '\n' + *content;
  return all;
}

// The roster takes a missing file for a removed query, so a file that stays is never absent, not even for a moment.
Status unpack_queries(const pipeline::Files& files, const std::string& directory) {
  TRY(io::make_folder(directory));
  for (const auto& [name, bytes] : files) {
    const std::string path = fmt::format("{}/{}", directory, name);
    if (const auto present = io::read_file(path); !present || *present != bytes) TRY(io::replace_file(path, bytes));
  }
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;) {
    if (!files.contains(entry->path().filename())) std::filesystem::remove(entry->path(), error);
    if (!error) entry.increment(error);
  }
  if (error) return Error{Code::io, fmt::format("clear {}: {}", directory, error.message())};
  return Ok{};
}

// The queries of one directory.
class QueryService {
 public:
  QueryService(const StreamsConfig& config, const pipeline::Subscription& subscription)
      : config_(config),
        subscription_(subscription),
        is_applied_(subscription.state().is_applied),
        directory_(is_applied_ ? config.environment.data + "/pipeline/queries" : config.queries),
        catalog_(config.environment, directory_, readiness_),
        announcer_(announce_options(config)) {}

  Status start() {
    readiness_.set("queries", "starting");
    http::serve_health(server_, readiness_);
    serve_queries(server_, config_.environment, catalog_, config_.token, [this] { return status(); });
    TRY(server_.start(config_.admin.host, config_.admin.port));
    LOG(info, "queries from {}; status: http://{}:{}/queries", directory_, config_.admin.host, server_.port());
    if (!is_applied_ && !config_.pipeline_ca_file.empty() && own_queries(directory_).empty()) first_queries_.emplace();
    reload();
    announcer_.start([this] { return status(); });
    return Ok{};
  }

  void reload() {
    const pipeline::Subscription::State now = subscription_.state();
    const bool unpacks = is_applied_ && now.definition;
    Status loaded = unpacks ? unpack_queries(now.definition->query_files(), directory_) : Ok{};
    if (loaded) loaded = catalog_.reload();
    const std::string failure = loaded ? "" : loaded.error().what;
    if (!loaded && failure != failure_.load()) LOG(error, "{}", failure);
    failure_.store(failure);
    if (loaded && unpacks) digest_.store(now.digest);
    readiness_.clear("queries");
    ++reloads_;
  }

  // Call it every second. False: the first pipeline has come, which has a directory of its own.
  bool tend() {
    const pipeline::Subscription::State now = subscription_.state();
    if (now.is_applied != is_applied_) return false;
    if (now.digest != digest_.load()) reload();
    if (!first_queries_) return true;
    if (std::string files = own_queries(directory_); files != *first_queries_) {
      first_queries_ = std::move(files);
      reload();
    }
    return true;
  }

  void take_hangup() {
    first_queries_.reset();
    reload();
  }

  // The next start repeats what is not committed.
  void stop(bool returns) {
    announcer_.ask_to_stop(returns);
    if (!catalog_.stop(seconds(8)) || !announcer_.stop()) std::_Exit(returns ? exit_to_be_restarted : EXIT_SUCCESS);
  }

 private:
  // The digest and the count are read first, so that the queries are at least as new.
  std::string status() const {
    const std::string digest = digest_.load(), failure = failure_.load();
    const std::string reloads =
        fmt::format(R"(,"reloads":{},"reload_error":{})", reloads_.load(), json::quoted(failure));
    pipeline::Subscription::State now = subscription_.state();
    if (is_applied_ && !failure.empty()) now.problem = failure;
    std::string text = status_json(catalog_, announcer_.name());
    return pipeline::with_pipeline(text.insert(text.rfind('}'), reloads), now, digest);
  }

  const StreamsConfig& config_;
  const pipeline::Subscription& subscription_;
  const bool is_applied_;
  const std::string directory_;
  // A server's worker runs before it has queries, so `systemctl enable --now` would not start the first ones. Until its
  // first SIGHUP, such a worker reads its files whenever they differ from this.
  std::optional<std::string> first_queries_;
  http::Shared<std::string> digest_, failure_;
  std::atomic<std::int64_t> reloads_{0};
  http::Readiness readiness_;
  Catalog catalog_;
  ops::WorkerAnnouncer announcer_;
  http::Server server_{{.purpose = "admin HTTP"}};
};

}  // namespace

Status run_service(const StreamsConfig& config, const io::Signals& signals) {
  pipeline::Subscription subscription({announce_options(config), config.pipeline_ca_file, config.environment.data,
                                       [&config] { return own_queries(config.queries); }, config.queries});
  subscription.start();
  for (bool returns = true; returns;) {
    QueryService service(config, subscription);
    TRY(service.start());
    do {
      const int number = signals.wait(seconds(1));
      if (number == SIGHUP) service.take_hangup();
      returns = number != SIGINT && number != SIGTERM;
    } while (returns && service.tend());
    LOG(info, "{}", returns ? "a pipeline was applied; its queries replace the worker's own" : "stopping");
    service.stop(returns);
  }
  if (!subscription.stop()) std::_Exit(EXIT_SUCCESS);
  return Ok{};
}

}  // namespace edgelog::streams
