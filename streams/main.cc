// edgelog-streams: joins settings, queries and their HTTP routes.
#include <fcntl.h>
#include <fmt/format.h>
#include <malloc.h>
#include <sys/file.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>

#include "common/base/log.h"
#include "common/io/process.h"
#include "common/worker/pause.h"
#include "streams/ask/command.h"
#include "streams/runtime/catalog.h"
#include "streams/runtime/reload.h"
#include "streams/runtime/service.h"
#include "streams/runtime/settings.h"
#include "streams/trial/chain.h"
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

// librdkafka allocates and frees megabytes for each fetch. By default, glibc returns them to the kernel each time.
// Larger blocks go back at once, or the threads that read a lake would leave megabytes in one heap after another.
// Fewer heaps are no remedy: librdkafka's threads and the task's then wait for each other, which halves the rate.
void keep_freed_memory() {
  ::mallopt(M_TRIM_THRESHOLD, 8 << 20);
  ::mallopt(M_MMAP_THRESHOLD, 128 << 10);
}

// A question does the same for each meter's years, with larger blocks.
int answer_question(int argc, char** argv) {
  ::mallopt(M_TRIM_THRESHOLD, 32 << 20);
  ::mallopt(M_MMAP_THRESHOLD, 16 << 20);
  return streams::ask_command(argc, argv);
}

Status serve(const streams::StreamsConfig& config) {
  const io::Signals signals{SIGHUP, SIGINT, SIGTERM};
  io::raise_open_files_limit();  // each task has several clients, each with three descriptors for each broker
  if (config.pipeline_ca_file.empty()) TRY(streams::query_files(config.queries));
  TRY(claim_directory(config.environment.data));
  return streams::run_service(config, signals);
}

}  // namespace

int main(int argc, char** argv) {
  streams::count_sqlite_memory();
  keep_freed_memory();
  if (argc > 1 && std::string_view(argv[1]) == "ask") return answer_question(argc - 1, argv + 1);
  if (argc > 1 && std::string_view(argv[1]) == "try") return streams::try_command(argc - 1, argv + 1);
  if (argc > 1 && std::string_view(argv[1]) == "chain") return streams::chain_command(argc - 1, argv + 1);
  if (argc > 1 && std::string_view(argv[1]) == "reload") return streams::reload_command(argc - 1, argv + 1);
  streams::StreamsConfig config;
  worker::watch_for_pause(argc, argv);
  if (const auto code = streams::read_config(argc, argv, config)) return *code;
  const Status status = serve(config);
  if (!status) LOG(error, "{}", status.error().what);
  return status ? EXIT_SUCCESS : EXIT_FAILURE;
}
