// edgelog-streams: joins settings, queries and their HTTP routes.
#include <fcntl.h>
#include <fmt/format.h>
#include <malloc.h>
#include <sys/file.h>
#include <sys/resource.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>

#include "common/base/log.h"
#include "streams/runtime/routes.h"
#include "streams/runtime/settings.h"
#include "streams/trial/command.h"

using namespace edgelog;

namespace {

// The lock lasts as long as the process. Two instances would each add every result to the same files.
Status claim_directory(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  const int lock = ::open((path + "/streams.lock").c_str(), O_CREAT | O_RDWR | O_CLOEXEC, 0600);
  if (lock < 0 && !error) error = {errno, std::generic_category()};
  if (error)
    return Error{Code::io,
                 fmt::format("data: {}: {}; pass --data with a directory that you can write", path, error.message())};
  if (::flock(lock, LOCK_EX | LOCK_NB) != 0)
    return Error{Code::locked, fmt::format("data: another instance uses {}; give each its own --data", path)};
  ::setenv("SQLITE_TMPDIR", path.c_str(), 0);  // for large sorts; /tmp may be in memory
  return Ok{};
}

// Each task has several clients, and each client three descriptors for each broker.
void allow_many_descriptors() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

// librdkafka allocates and frees megabytes for each fetch. By default, glibc returns them to the kernel each time.
void keep_freed_memory() {
  ::mallopt(M_TRIM_THRESHOLD, 8 << 20);
  ::mallopt(M_MMAP_THRESHOLD, 1 << 20);
}

// Before any thread starts, so that only sigwait() receives them.
sigset_t block_signals() {
  std::signal(SIGPIPE, SIG_IGN);
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGHUP, SIGINT, SIGTERM}) sigaddset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

Status serve(const streams::StreamsConfig& config) {
  const sigset_t signals = block_signals();
  allow_many_descriptors();
  keep_freed_memory();
  TRY(streams::query_files(config.queries));
  TRY(claim_directory(config.environment.data));
  http::Readiness readiness;
  readiness.set("queries", "starting");
  streams::Catalog catalog(config.environment, config.queries, readiness);
  http::Server server({.purpose = "admin HTTP"});
  http::serve_health(server, readiness);
  streams::serve_queries(server, config.environment, catalog, config.token);
  TRY(server.start(config.admin.host, config.admin.port));
  LOG(info, "queries from {}; status: http://{}:{}/queries", config.queries, config.admin.host, server.port());
  for (int number = SIGHUP; number == SIGHUP; sigwait(&signals, &number)) {
    if (const Status status = catalog.reload(); !status) LOG(error, "{}", status.error().what);
    readiness.clear("queries");
  }
  LOG(info, "stopping");
  if (!catalog.stop(seconds(8))) std::_Exit(EXIT_SUCCESS);  // the next start repeats what is not committed
  return Ok{};
}

}  // namespace

int main(int argc, char** argv) {
  streams::count_sqlite_memory();
  if (argc > 1 && std::string_view(argv[1]) == "try") return streams::try_command(argc - 1, argv + 1);
  streams::StreamsConfig config;
  if (const auto code = streams::read_config(argc, argv, config)) return *code;
  const Status status = serve(config);
  if (!status) LOG(error, "{}", status.error().what);
  return status ? EXIT_SUCCESS : EXIT_FAILURE;
}
