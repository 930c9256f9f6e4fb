// The kind "http": devices post their messages.
#include <fmt/format.h>

#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/input_kind.h"
#include "edge-agent/adapters/site_coverage.h"
#include "edge-agent/adapters/status_board.h"

namespace edgelog::agent {
namespace {

class OpenHttp final : public OpenInput {
 public:
  OpenHttp(const InputConfig& input, const InputPorts& ports)
      : name_(input.name), http_(ports.loop, input.http, ports.intake, ports.driver) {
    ports.board.add(ports.intake, http_);
  }

  Status start() override { return http_.start(); }
  void stop() override { http_.stop(); }
  void watch(SiteCoverage& coverage) override { coverage.watch(name_, http_); }
  void use_mappings(const std::vector<std::shared_ptr<const Mapping>>& mappings) override { http_.decode_by(mappings); }

 private:
  const std::string name_;
  HttpInput http_;
};

void read_http_settings(const config::Table& table, InputConfig& input) {
  input.http = read_http_options(table, {input.user, input.password});
  input.listen = {input.http.host, input.http.port};
}

}  // namespace

constexpr InputKind http_kind{
    .name = "http",
    .listens = true,
    .read_settings = read_http_settings,
    .address = [](const InputConfig& input) { return fmt::format("http {}:{}", input.http.host, input.http.port); },
    .open = open_input<OpenHttp>};

}  // namespace edgelog::agent
