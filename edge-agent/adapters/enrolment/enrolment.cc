#include "edge-agent/adapters/enrolment/enrolment.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>

#include "common/config/quantity.h"
#include "common/config/table.h"
#include "common/io/files.h"

namespace edgelog::agent {

bool EnrolmentFiles::may_exist() const {
  return ::access(settings.c_str(), F_OK) == 0 || (errno == EACCES && io::file_exists(folder));
}

EnrolmentFiles enrolment_files(const std::string& data) {
  const std::string folder = data + "/enrolment";
  return {folder,           folder + "/site.key", folder + "/site.pem", folder + "/ca.pem", folder + "/enrolled.toml",
          folder + "/proxy"};
}

Result<Enrolment> Enrolment::read(const std::string& path) {
  const auto document = TAKE(config::Document::from_file(path));
  const config::Table root = document.root(), uplink = root.table("uplink");
  return Enrolment{root.text("id", ""), root.text("site", ""), uplink.texts("servers", {}), uplink.texts("enrol", {}),
                   static_cast<std::uint16_t>(uplink.integer("port", 0))};
}

std::string Enrolment::reachable(const std::string& address) const {
  return only_port == 0 ? address : fmt::format("{}:{}", address.substr(0, address.rfind(':')), only_port);
}

void Enrolment::set_servers(const std::vector<std::string>& mqtt, const std::vector<std::string>& enrolment) {
  servers = mqtt;
  services = enrolment;
  for (auto* const list : {&servers, &services})
    for (std::string& address : *list) address = reachable(address);
}

Status Enrolment::write(const std::string& path) const {
  return io::replace_file(
      path,
      fmt::format("# Written by `edgelog-agent enrol` and by renewal. It beats the agent's own file; flags beat both.\n"
                  "id = {}\n{}\n[uplink]\nservers = {}\nenrol = {}\n{}",
                  config::write_text(id), site.empty() ? "" : "site = " + config::write_text(site) + "\n",
                  config::write_texts(servers), config::write_texts(services),
                  only_port == 0 ? "" : fmt::format("port = {}\n", only_port)));
}

}  // namespace edgelog::agent
