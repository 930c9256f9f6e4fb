#include "lake/catalog/service.h"

#include <fmt/format.h>

#include <fstream>
#include <memory>

#include "common/http/admin.h"
#include "common/io/loop.h"
#include "common/worker/wait.h"
#include "lake/catalog/announcer.h"
#include "lake/catalog/files.h"
#include "lake/catalog/lake_copies.h"
#include "lake/catalog/rest.h"
#include "lake/catalog/union_reads.h"
#include "lake/reader/catalog_client.h"
#include "lake/writer/senders.h"

namespace edgelog::catalog {
namespace {

http::ServerOptions server_options(const Settings& settings) {
  // Spark keeps a file's stream open while it computes, and each such stream holds a thread.
  return {.purpose = "the lake's catalog",
          .threads = 32,
          .connections_max = 1024,
          .client_timeout = seconds(30),
          .idle_timeout = seconds(60),
          .certificate_file = settings.certificate_file,
          .key_file = settings.key_file,
          .headers = {{"Cache-Control", "no-store"}}};
}

http::Answer refuse_change(const http::Request&) {
  return rest_error(403, "ForbiddenException", "This catalog is read-only: edgelog-connect alone writes its tables.");
}

}  // namespace

Status serve(const Settings& settings, const lake::Settings& lake, const rdkafka::KafkaSettings& kafka,
             connect::Report& report, const std::atomic<bool>& stop) {
  const auto opened = TAKE(bucket::open(lake.store));
  const bucket::Limits limits{seconds(30), &stop};
  http::Shared<std::shared_ptr<const Tokens>> tokens;
  const auto reload_tokens = [&] {
    const auto read = Tokens::read(settings.tokens_file);
    tokens.store(std::make_shared<const Tokens>(read ? *read : Tokens{}));
    return read ? std::string() : read.error().what + "; nobody is admitted until that is corrected";
  };
  reload_tokens();

  Reads reads(kafka);
  std::optional<UnionReads> union_reads;
  std::optional<LakeCopies> copies;
  std::optional<Announcer> announcer;
  http::Server server(server_options(settings));
  if (lake.union_read) {
    const auto log = TAKE(lake::own_client_options(kafka));
    TRY(check_log_decides(log, settings));
    union_reads.emplace(lake, *opened, limits, log, reads);
    copies.emplace(lake.name, *opened, limits, log, reads);
    server.get(std::string(ops::copy_path) + '*', [&](const http::Request& asked) { return copies->serve(asked); });
    announcer.emplace(lake, settings, *opened, limits, log);
    server.get(std::string(ops::union_path) + '*',
               [&](const http::Request& asked) { return union_reads->serve(asked); });
  }
  server.get("/v1/*", [&](const http::Request& request) {
    return serve_rest(request, *tokens.load(), *opened, limits, settings, reads);
  });
  if (settings.serves_files)
    server.get("/*", [&](const http::Request& request) {
      return serve_file(request, *tokens.load(), *opened, limits, io::wall_now(), reads);
    });
  for (const char* method : {"POST", "PUT", "DELETE"}) server.route(method, "/*", refuse_change);
  TRY(server.start(settings.listen.host, settings.listen.port));
  for (; !stop; worker::wait_for(seconds(1), stop)) {
    std::string problem = reload_tokens();
    if (announcer && problem.empty()) problem = announcer->step();
    report.waiting.set(problem.empty() ? 0 : report.waiting.value() + 1);
    report.state(problem.empty() ? "running" : "waiting",
                 problem.empty() && announcer ? announcer->warning() : problem);
  }
  return Ok{};
}

Status check(const Settings& settings) {
  TRY(Tokens::read(settings.tokens_file));
  TRY(read_authority(settings));
  return http::Server(server_options(settings)).start("127.0.0.1", 0);
}

Result<std::string> read_authority(const Settings& settings) {
  constexpr std::size_t bytes_max = 16 << 10;
  std::string pem;
  if (settings.ca_file.empty()) return pem;
  std::ifstream file(settings.ca_file);
  bool inside = false;
  for (std::string line; pem.size() <= bytes_max && std::getline(file, line);) {
    line.erase(line.find_last_not_of("\r ") + 1);
    inside = inside || line == "-----BEGIN CERTIFICATE-----";
    if (inside) pem += line + '\n';
    inside = inside && !line.starts_with("-----END");
  }
  if (pem.empty() || inside || pem.size() > bytes_max)
    return Error{
        Code::invalid,
        fmt::format("ca_file {}: expected a readable PEM file with up to 16 KiB of certificates", settings.ca_file)};
  return pem;
}

}  // namespace edgelog::catalog
