#include "cli/watch/destination.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <fstream>
#include <map>

#include "cli/model/format.h"
#include "common/base/hash.h"
#include "common/curl/handle.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::cli {
namespace {

using curl::url_part;

bool is_mail_address(std::string_view address) {
  const auto plain = [](char c) { return c > ' ' && c <= '~' && !std::strchr("<>(),;:\\\"", c); };
  return std::ranges::count(address, '@') == 1 && !address.starts_with('@') && !address.ends_with('@') &&
         address.size() < 255 && std::ranges::all_of(address, plain);
}

std::string secret_in(const config::Table& table, const char* key) {
  const std::string file = table.file(key);
  if (file.empty()) return "";
  const auto secret = config::read_secret(file);
  if (!secret) table.refuse(key, fmt::format("a file that can be read ({})", secret.error().what));
  return secret ? *secret : "";
}

void read_mail_settings(const config::Table& table, Destination& d) {
  d.to = table.texts("to", {});
  if (d.to.empty() || !std::ranges::all_of(d.to, is_mail_address))
    return table.refuse("to", "a list of plain addresses, such as [\"ops@example.org\"]");
  d.from = table.text("from", is_mail_address(d.user) ? d.user : d.to[0]);
  if (!is_mail_address(d.from)) table.refuse("from", "a plain address, such as \"edgelog@example.org\"");
  if (d.user.empty() && !d.password.empty()) d.user = d.from;
}

void read_format(const config::Table& table, Destination& d) {
  const std::string path = url_part(d.url, CURLUPART_PATH);
  const Format guessed = format_of({d.host, path, url_part(d.url, CURLUPART_QUERY)});
  const std::string name = table.choice("format", std::string(format_names[static_cast<std::size_t>(guessed)]),
                                        {std::begin(format_names), std::end(format_names)});
  const auto* const chosen = std::ranges::find(format_names, name);
  if (chosen != std::end(format_names)) d.format = static_cast<Format>(chosen - format_names);
  if (d.format == Format::alertmanager && path == "/") d.url = d.name() + "/api/v2/alerts";
}

// Takes { region = "north" }, or ["region=north", "region=east"] for one of several values.
void read_labels(const config::Table& table, Audience& audience) {
  const auto add = [&](std::string_view name, std::string_view value) {
    audience.labels[text::lower_case(text::trim(name))].emplace_back(text::trim(value));
    if (text::trim(name).empty() || text::trim(value).empty())
      table.refuse("labels",
                   R"(names and values of sites.csv, as { region = "north" } or ["region=north", "region=east"])");
  };
  if (table.is_table("labels")) {
    const config::Table labels = table.table("labels");
    for (const std::string& name : labels.keys()) add(name, labels.text(name, ""));
    return;
  }
  for (const std::string& label : table.texts("labels", {})) {
    std::string_view value = label;
    const std::string_view name = text::take_until(value, '=');
    add(name, value);
  }
}

// Mail is known by its recipients, so that servers with different relays agree. With other labels or another level it
// is a new destination, which is told all that is open.
void read_audience(const config::Table& table, Destination& d) {
  Audience& audience = d.audience;
  std::string identity = d.mail ? joined(d.to) : d.url;
  read_labels(table, audience);
  for (const auto& [name, values] : audience.labels) identity += fmt::format("\n{}={}", name, joined(values));
  const std::string level = table.choice("level", "warning", {std::begin(level_names), std::end(level_names)});
  audience.level = level == "alarm" ? Level::alarm : level == "critical" ? Level::critical : Level::warning;
  audience.personal = table.boolean("personal", false);
  audience.id = fmt::format("{:016x}", fnv1a(audience.level == Level::warning ? identity : identity + '\n' + level));
}

class Transfer : public curl::Handle {
 public:
  Transfer(const std::string& url, const std::string& ca_file) {
    reset({.url = url, .user_agent = "edgelog-watch", .ca_file = ca_file});
    set(CURLOPT_TIMEOUT, 20L);
    set(CURLOPT_WRITEDATA, &answer_);
    set(CURLOPT_WRITEFUNCTION, keep_answer);
    set(CURLOPT_HEADERDATA, &refusal_);
    set(CURLOPT_HEADERFUNCTION, keep_refusal);
  }

  Status perform() {
    const CURLcode code = code_ = curl_easy_perform(get());
    // A connector of Teams answers with status 200 even if Teams has refused the message.
    const bool relay_refused = answer_.find("Microsoft Teams endpoint returned HTTP error") != std::string::npos;
    if (code == CURLE_OK && status() / 100 == 2 && !relay_refused) return Ok{};
    if (code == CURLE_OK)
      return Error{Code::io, fmt::format("it answered with status {}{}", status(), quoted_answer())};
    std::string why = describe(code);
    if (!refusal_.empty()) why += fmt::format(" (\"{}\")", printable(refusal_));
    if (code == CURLE_LOGIN_DENIED) why += "; check user and password_file";
    if (code == CURLE_PEER_FAILED_VERIFICATION) why += "; for a private CA, set ca_file";
    if (code == CURLE_SSL_CONNECT_ERROR) why += "; a mail server on port 25 or 587 needs smtp://";
    if (code == CURLE_USE_SSL_FAILED) why += "; a password is sent only over TLS";
    return Error{Code::io, why};
  }

  bool login_failed() const { return code_ == CURLE_LOGIN_DENIED; }
  bool was_refused() const { return !refusal_.empty(); }
  // The path of a webhook is its secret, and error pages tend to repeat it.
  void hide(std::string secret) { secret_ = std::move(secret); }

 private:
  static std::size_t keep_answer(char* data, std::size_t, std::size_t size, void* answer) {
    constexpr std::size_t bytes_max = 2000;
    auto& kept = *static_cast<std::string*>(answer);
    kept.append(data, std::min(size, bytes_max - kept.size()));
    return size;
  }

  std::string quoted_answer() const {
    constexpr std::size_t bytes_max = 300, secret_bytes_min = 8;
    std::string answer(text::trim(answer_));
    std::ranges::replace_if(answer, [](char c) { return c == '\n' || c == '\r'; }, ' ');
    for (std::string_view rest = secret_; !rest.empty();) {
      const std::string_view word = rest.substr(0, rest.find_first_of("/?&= "));
      rest.remove_prefix(std::min(rest.size(), word.size() + 1));
      for (std::size_t at = 0; word.size() >= secret_bytes_min && (at = answer.find(word)) != std::string::npos;)
        answer.replace(at, word.size(), "...");
    }
    return answer.empty() ? "" : fmt::format(" ({})", printable(answer.substr(0, bytes_max)));
  }

  // A mail server explains itself in a line that begins with a code of 400 or more.
  static std::size_t keep_refusal(char* data, std::size_t, std::size_t size, void* refusal) {
    const std::string_view line(data, std::min<std::size_t>(size, 200));
    if (line.size() > 4 && (line[0] == '4' || line[0] == '5') && line[3] == ' ')
      *static_cast<std::string*>(refusal) = line.substr(0, line.find('\r'));
    return size;
  }

  std::string refusal_, answer_, secret_;
  CURLcode code_ = CURLE_OK;
};

std::size_t take_mail_bytes(char* to, std::size_t, std::size_t room, void* from) {
  auto& rest = *static_cast<std::string_view*>(from);
  const std::size_t size = rest.copy(to, room);
  rest.remove_prefix(size);
  return size;
}

// Notes which recipients a mail server refuses. libcurl tells that only as the conversation itself.
class RecipientAnswers {
 public:
  explicit RecipientAnswers(const Destination& d) : destination_(d) {}

  static int listen(CURL*, curl_infotype type, char* data, std::size_t size, void* answers) {
    auto& self = *static_cast<RecipientAnswers*>(answers);
    const std::string_view text(data, size), line = text.substr(0, text.find_first_of("\r\n"));
    constexpr std::string_view command = "RCPT TO:<";
    if (type == CURLINFO_HEADER_OUT && line.starts_with(command))
      self.asked_ = line.substr(command.size(), line.find('>') - command.size());
    if (type != CURLINFO_HEADER_IN || self.asked_.empty()) return 0;
    if (!line.starts_with('2')) self.refused_.emplace(self.asked_, printable(line.substr(0, 200)));
    self.asked_.clear();
    return 0;
  }

  Delivery delivery() const {
    Delivery delivery{destination_.to};
    std::erase_if(delivery.reached, [this](const std::string& address) { return refused_.contains(address); });
    std::vector<std::string> refusals;
    refusals.reserve(refused_.size());
    for (const auto& [address, answer] : refused_) refusals.push_back(fmt::format("{} (\"{}\")", address, answer));
    if (!refusals.empty())
      delivery.problem = fmt::format("{} refuses mail for {}", destination_.name(), joined(refusals));
    return delivery;
  }

 private:
  const Destination& destination_;
  std::string asked_;
  std::map<std::string, std::string> refused_;
};

// libcurl greets with the URL's path, or else with the host's short name, which strict servers refuse (RFC
// 5321, 2.3.5).
std::string url_with_greeting(const Destination& d) {
  if (url_part(d.url, CURLUPART_PATH).size() > 1) return d.url;
  std::array<char, 256> host{};
  std::string name = ::gethostname(host.data(), host.size() - 1) == 0 && host[0] != '\0' ? host.data() : "edgelog";
  if (name.find('.') == std::string::npos) name += '.' + d.from.substr(d.from.find('@') + 1);
  std::ranges::replace_if(name, [](char c) { return c != '.' && std::isalnum(c & 0xff) == 0; }, '-');
  return fmt::format("{}/{}", d.name(), name);
}

// How a mail is sent. What a server offers is not known beforehand.
struct MailManner {
  bool password_logins = true;  // Exchange also offers Kerberos, which libcurl prefers although it has no ticket
  bool tls_on_loopback = false;
};

Result<Delivery> send_mail(const Destination& d, const Message& message, MailManner manner = {}) {
  // MAIL_RCPT_ALLOWFAILS, which libcurl has spelled in two ways.
  constexpr auto allow_failing_recipients = static_cast<CURLoption>(CURLOPTTYPE_LONG + 290);
  RecipientAnswers answers(d);
  const std::string mail = mail_text(message, d.from, d.to);
  std::string_view rest = mail;
  Transfer transfer(url_with_greeting(d), d.ca_file);
  const bool local = text::is_loopback(d.host) && d.ca_file.empty() && !manner.tls_on_loopback;
  const long tls = local ? CURLUSESSL_NONE : d.password.empty() && d.ca_file.empty() ? CURLUSESSL_TRY : CURLUSESSL_ALL;
  transfer.set(CURLOPT_USE_SSL, tls);
  if (!d.user.empty()) transfer.set(CURLOPT_USERNAME, d.user.c_str());
  if (!d.user.empty()) transfer.set(CURLOPT_PASSWORD, d.password.c_str());
  // A certificate cannot name loopback, and nothing leaves the machine.
  if (manner.tls_on_loopback) transfer.set(CURLOPT_SSL_VERIFYPEER, 0L);
  if (manner.tls_on_loopback) transfer.set(CURLOPT_SSL_VERIFYHOST, 0L);
  if (manner.password_logins) transfer.set(CURLOPT_LOGIN_OPTIONS, "AUTH=PLAIN;AUTH=LOGIN;AUTH=CRAM-MD5");
  transfer.set(CURLOPT_MAIL_FROM, d.from.c_str());
  transfer.set_list(CURLOPT_MAIL_RCPT, d.to);
  transfer.set(CURLOPT_UPLOAD, 1L);
  transfer.set(CURLOPT_READDATA, &rest);
  transfer.set(CURLOPT_READFUNCTION, take_mail_bytes);
  transfer.set(allow_failing_recipients, 1L);
  transfer.set(CURLOPT_DEBUGDATA, &answers);
  transfer.set(CURLOPT_DEBUGFUNCTION, RecipientAnswers::listen);
  transfer.set(CURLOPT_VERBOSE, 1L);
  const Status sent = transfer.perform();
  if (sent) return answers.delivery();
  constexpr int must_start_tls = 530;
  if (local && transfer.status() == must_start_tls && d.url.starts_with("smtp:"))
    return send_mail(d, message, {manner.password_logins, true});
  // No password was tried, so the server offers only other logins, such as NTLM.
  if (manner.password_logins && transfer.login_failed() && !transfer.was_refused())
    return send_mail(d, message, {false, manner.tls_on_loopback});
  return sent.error();
}

Result<Delivery> post_webhook(const Destination& d, const Message& message) {
  auto [body, headers] = post_of(message, d.format);
  headers.emplace_back("Expect:");
  if (d.format != Format::alertmanager) headers.push_back("Idempotency-Key: " + message.id);
  if (d.user.empty() && !d.password.empty()) headers.push_back("Authorization: Bearer " + d.password);
  Transfer transfer(d.url, d.ca_file);
  if (!d.user.empty()) transfer.set(CURLOPT_USERNAME, d.user.c_str());
  if (!d.user.empty()) transfer.set(CURLOPT_PASSWORD, d.password.c_str());
  transfer.set_list(CURLOPT_HTTPHEADER, headers);
  transfer.set_body(body);
  transfer.hide(fmt::format("{}?{} {}", url_part(d.url, CURLUPART_PATH), url_part(d.url, CURLUPART_QUERY), d.password));
  TRY(transfer.perform());
  return Delivery{{d.name()}};
}

}  // namespace

std::string Destination::name() const {
  const std::string port = url_part(url, CURLUPART_PORT);
  return fmt::format("{}://{}{}", url_part(url, CURLUPART_SCHEME), host, port.empty() ? "" : ":" + port);
}

bool is_web_url(const std::string& url) {
  const std::string scheme = url_part(url, CURLUPART_SCHEME);
  return scheme == "http" || scheme == "https";
}

Destination read_destination(const config::Table& table) {
  Destination d{
      .user = table.text("user", ""), .password = secret_in(table, "password_file"), .ca_file = table.file("ca_file")};
  const char* key = table.has("url_file") ? "url_file" : "url";
  d.url = table.has("url_file") ? secret_in(table, key) : table.required_text(key);
  d.host = url_part(d.url, CURLUPART_HOST);
  const std::string scheme = url_part(d.url, CURLUPART_SCHEME);
  d.mail = scheme == "smtp" || scheme == "smtps";
  if (d.mail) {
    read_mail_settings(table, d);
  } else if (!is_web_url(d.url)) {
    for (const char* other : {"to", "from", "format"}) table.ignore(other);
    if (!d.url.empty() || !table.has("url_file"))
      table.refuse(key, "a URL that begins with https://, http://, smtps:// or smtp://");
  } else {
    read_format(table, d);
  }
  read_audience(table, d);
  if (!url_part(d.url, CURLUPART_USER).empty()) table.refuse(key, "a URL without a login; use user and password_file");
  if (!d.user.empty() && !table.has("password_file")) table.refuse("user", "password_file beside it");
  if (!d.ca_file.empty() && !std::ifstream(d.ca_file)) table.refuse("ca_file", "a file that can be read");
  return d;
}

Result<Delivery> deliver(const Destination& destination, const Message& message) {
  auto sent = destination.mail ? send_mail(destination, message) : post_webhook(destination, message);
  if (sent) return sent;
  return Error{Code::io, fmt::format("cannot send to {}: {}", destination.name(), sent.error().what)};
}

Status ping(const std::string& url) { return Transfer(url, "").perform(); }

}  // namespace edgelog::cli
