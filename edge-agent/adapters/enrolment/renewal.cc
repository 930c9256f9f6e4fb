#include "edge-agent/adapters/enrolment/renewal.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <thread>

#include "common/base/log.h"
#include "common/enrol/client.h"
#include "common/enrol/succession.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/enrolment/enrolment.h"
#include "edge-agent/adapters/enrolment/expiry.h"

namespace edgelog::agent {
namespace {

std::atomic<bool> request_under_way{false};

Result<enrol::Certificate> read_certificate(const std::string& path) {
  const auto text = TAKE(io::read_file(path));
  auto certificate = enrol::Certificate::from_pem(text);
  if (!certificate) return Error{Code::corrupt, path + ": expected a certificate in PEM format"};
  return std::move(*certificate);
}

// The server replaces its CA only once each site has said that it would follow, or the operator gives that site up.
enrol::Form renewal_request(const RenewalOptions& options, const enrol::Certificate& own,
                            const enrol::Certificate& ca) {
  enrol::Form request{{"certificate", own.pem()}};
  const auto key_text = io::read_file(options.tls.key_file);
  const auto key = key_text ? enrol::Key::from_private_pem(*key_text) : std::nullopt;
  const std::filesystem::path folder = std::filesystem::path(options.tls.ca_file).parent_path() / ".";
  const bool has_one_ca = options.orders_ca_file.empty() || options.orders_ca_file == options.tls.ca_file;
  if (!key || !key->is_p256() || !has_one_ca || ::access(folder.c_str(), W_OK) != 0) return request;
  request.add("trusts", text::hex(ca.key().fingerprint()));
  request.add("proof", text::hex(key->sign(enrol::trust_statement(request.text("trusts")))));
  return request;
}

// A refusal is final. Other errors lead to the next service.
Result<enrol::Form> ask_any(std::vector<std::string> services, const enrol::Form& request, const enrol::Certificate& ca,
                            const io::Proxy& proxy) {
  const auto first = static_cast<unsigned char>(enrol::random_bytes(1)[0]) % services.size();
  std::rotate(services.begin(), services.begin() + static_cast<std::ptrdiff_t>(first), services.end());
  std::vector<std::string> errors;
  for (const std::string& address : services) {
    auto answer = enrol::call({address, ca.key().fingerprint()}, "/v1/renew", request, {}, proxy);
    if (answer || answer.error().code == Code::invalid) return answer;
    errors.push_back(answer.error().what);
  }
  std::ranges::sort(errors);  // the same text each time is logged once
  return Error{Code::io, fmt::format("{}", fmt::join(errors, "; "))};
}

// Only what is already there is replaced: `edgelog-agent enrol` may have brought another key meanwhile, and a file
// with several CAs keeps the others.
Result<bool> replace_certificate(const std::string& path, const enrol::Certificate& old, const std::string& pem) {
  auto text = TAKE(io::read_file(path));
  const std::string old_pem = old.pem();
  const std::size_t at = text.find(old_pem);
  if (old_pem == pem) return false;
  if (at == std::string::npos) return Error{Code::io, path + " has changed meanwhile, or has unusual line ends"};
  TRY(io::replace_file(path, text.replace(at, old_pem.size(), pem), 0644));
  return true;
}

// Lists that came from the agent's own file or from flags stay as they are.
Status adopt_servers(RenewalOptions& options, const enrol::Form& answer) {
  const EnrolmentFiles files = enrolment_files(options.data);
  if (options.tls.certificate_file != files.certificate) return Ok{};
  const auto stored = TAKE(Enrolment::read(files.settings));
  Enrolment told = stored;
  told.set_servers(answer.texts("mqtt"), answer.texts("service"));
  if (told == stored || told.servers.empty() || told.services.empty()) return Ok{};
  TRY(told.write(files.settings));
  if (options.servers == stored.servers) options.servers = told.servers;
  if (options.services == stored.services) options.services = told.services;
  return Ok{};
}

Result<Renewed> renew(RenewalOptions options) {
  const auto own = TAKE(read_certificate(options.tls.certificate_file));
  const auto ca = TAKE(read_certificate(options.tls.ca_file));
  const auto answer = TAKE(ask_any(options.services, renewal_request(options, own, ca), ca, options.proxy));
  const auto renewed = enrol::Certificate::from_pem(answer.text("certificate"));
  const auto issuer = enrol::Certificate::from_pem(answer.text("ca"));
  if (!renewed || !issuer || renewed->key().fingerprint() != own.key().fingerprint() ||
      !renewed->is_signed_by(issuer->key()))
    return Error{Code::corrupt, "the service sent no certificate for the key of " + options.tls.certificate_file};
  // The CA comes first: after a power cut, only servers that know both CAs then answer.
  const auto has_moved = TAKE(replace_certificate(options.tls.ca_file, ca, issuer->pem()));
  if (has_moved) LOG(info, "this site now trusts \"{}\", in place of its former CA", issuer->name());
  const auto replaced = TAKE(replace_certificate(options.tls.certificate_file, own, renewed->pem()));
  TRY(adopt_servers(options, answer));
  // The next request tells the server of the move.
  const std::int64_t again_ms = has_moved ? 0 : std::clamp<std::int64_t>(answer.number("again_ms"), 0, 86'400'000);
  return Renewed{std::move(options), milliseconds(again_ms), replaced};
}

}  // namespace

bool Renewal::has_thread() { return request_under_way; }

void Renewal::tend(Instant now, bool connected) {
  if (request_.valid() && request_.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
    finish(now, request_.get());
  if (now >= read_expiry_at_) read_expiry(now);
  if (options_.services.empty() || !schedule_.is_due(now, connected) || request_.valid()) return;
  std::packaged_task<Result<Renewed>()> task([options = options_] { return renew(options); });
  request_ = task.get_future();
  request_under_way = true;
  std::thread(std::move(task)).detach();
}

// Somebody may replace the file at any time.
void Renewal::read_expiry(Instant now) {
  const auto certificate = read_certificate(options_.tls.certificate_file);
  expires_ = certificate ? std::optional(certificate->expires()) : std::nullopt;
  read_expiry_at_ = now + seconds(60);
}

std::string Renewal::expiry_problem(WallMillis now) const {
  if (!expires_) return {};
  return agent::expiry_problem({*expires_, options_.tls.certificate_file, options_.services, failure_, refused_}, now);
}

void Renewal::finish(Instant now, Result<Renewed> result) {
  request_under_way = false;
  read_expiry(now);
  failure_ = result ? "" : result.error().what;
  refused_ = !result && result.error().code == Code::invalid;
  if (result) {
    if (result->replaced) LOG(info, "renewed the certificate {}", options_.tls.certificate_file);
    if (result->options.servers != options_.servers)
      LOG(info, "the servers are now {}", fmt::join(result->options.servers, ", "));
    options_ = std::move(result->options);
    problem_.clear();
    return schedule_.answered(now, result->again);
  }
  const std::string problem = refused_ ? failure_ : "cannot renew the certificate: " + failure_;
  if (std::exchange(problem_, problem) != problem) LOG(warning, "{}{}", problem, refused_ ? "" : "; retrying");
  if (refused_) return schedule_.answered(now, seconds(86'400));
  schedule_.failed(now);
}

}  // namespace edgelog::agent
