#include "cli/backup/service_logins.h"

#include <algorithm>

#include "cloud-broker/access/records.h"
#include "cloud-broker/access/rights.h"
#include "common/config/table.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::backup {
namespace {

constexpr const char* user_setting = "sasl.username";

struct NamedLogin {
  std::string user;
  std::string password_file;  // relative to the root
  std::size_t user_line = 0;  // counted from 1
};

// `named` is the value of a setting in the file `settings`.
std::string path_below_root(const Path& root, const Path& settings, const std::string& named) {
  const Path path = ("/" / settings.parent_path() / named).lexically_normal();
  const Path below = path.lexically_relative(root);
  return below.empty() || *below.begin() == ".." ? path.relative_path() : below;
}

std::optional<NamedLogin> login_in(const Path& root, const std::string& settings, std::string_view content) {
  const auto document = config::Document::from_text(content, settings);
  if (!document) return std::nullopt;
  const config::Table kafka = document->root().table("kafka");
  const std::string user = kafka.text(user_setting, ""), file = kafka.text("sasl.password_file", "");
  if (user.empty() || file.empty()) return std::nullopt;
  return NamedLogin{user, path_below_root(root, settings, file), kafka.lines(user_setting).first};
}

std::string password_on_disk(const Path& file) {
  const auto password = config::read_secret(file);
  return password ? *password : "";
}

// A restore leaves the files outside a server's folders alone.
std::string restored_password(const ServiceLogins& all, const std::string& file) {
  if (!all.files.covers(file)) return password_on_disk(all.root / file);
  const std::string content = all.files.text(file);
  return std::string(text::trim_end(std::string_view(content).substr(0, content.find('\n'))));
}

std::string superuser_password(const ServiceLogins& all) {
  const auto document = config::Document::from_text(all.files.text(broker_settings), broker_settings);
  const std::string file = document ? document->root().text("superuser_password_file", "") : "";
  return file.empty() ? "" : restored_password(all, path_below_root(all.root, broker_settings, file));
}

bool is_password_of(const ServiceLogins& all, const std::string& user, const std::string& password) {
  namespace access = broker::access;
  if (password.empty()) return false;
  if (user == access::superuser_name) return password == superuser_password(all);
  return std::ranges::any_of(sasl::scram_mechanisms, [&](sasl::Scram scram) {
    const auto stored = all.plan.metadata.records.find(access::encode(access::CredentialRecord{user, scram, {}}).key);
    if (stored == all.plan.metadata.records.end()) return false;
    const auto record = access::decode(stored->first, Bytes(stored->second));
    if (!record) return false;
    const sasl::Verifier& known = *std::get<access::CredentialRecord>(*record).verifier;
    const std::string salted = sasl::salted_password(scram, password, known.salt, known.iterations);
    return sasl::make_verifier(scram, salted, known.salt, known.iterations) == known;
  });
}

// Nothing if the line spells the name with escapes.
std::optional<std::string> with_other_user(std::string content, const NamedLogin& login, const std::string& user) {
  std::string_view rest = content;
  for (std::size_t line = 1; line < login.user_line; ++line) text::take_until(rest, '\n');
  const std::size_t start = content.size() - rest.size();
  const std::string_view line = text::take_until(rest, '\n');
  const std::size_t at = line.find(login.user, line.find('=', line.find(user_setting)));
  if (at == std::string_view::npos || user.find_first_of("\"'\\") != std::string::npos) return std::nullopt;
  return content.replace(start + at, login.user.size(), user);
}

}  // namespace

std::vector<std::string> ServiceLogins::working() const {
  std::vector<std::string> all = files.settings_files();
  std::erase_if(all, [this](const std::string& settings) {
    const auto login = login_in(root, settings, files.text(settings));
    return !login || !is_password_of(*this, login->user, restored_password(*this, login->password_file));
  });
  return all;
}

bool ServiceLogins::take_present(const std::string& settings) const {
  const auto content = io::read_file(root / settings);
  const auto present = login_in(root, settings, content ? *content : "");
  const auto saved = login_in(root, settings, files.text(settings));
  if (!present || !saved || files.text(saved->password_file).empty()) return false;
  const std::string password = password_on_disk(root / present->password_file);
  const auto changed = with_other_user(files.text(settings), *saved, present->user);
  if (!changed || !is_password_of(*this, present->user, password)) return false;
  files.set_text(settings, *changed);
  files.set_text(saved->password_file, password + '\n');
  return true;
}

}  // namespace edgelog::backup
