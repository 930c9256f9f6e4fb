#include "watch/destination.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <fstream>
#include <map>

#include "common/base/hash.h"
#include "common/io/command.h"
#include "common/json/object.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "ops/model/format.h"
#include "watch/transfer.h"

namespace edgelog::ops::watch {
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
  if (d.user.empty() && (!d.password.empty() || !d.token_command.empty())) d.user = d.from;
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
  const std::string level = table.choice("level", "warning", {"warning", "critical", "alarm", "today", "danger"});
  audience.level = level == "alarm" ? Level::alarm : level == "critical" ? Level::critical : Level::warning;
  audience.lowest_class = class_named(level).value_or(AlertClass::record);
  audience.people = d.reaches_people();
  audience.personal = table.boolean("personal", false);
  audience.reminders = table.boolean("reminders", d.reaches_people());
  audience.id = fmt::format("{:016x}", fnv1a(audience.hears_all() ? identity : identity + '\n' + level));
}

// It may print the token alone, or the answer of an OAuth server or of `az account get-access-token`.
Result<std::string> token_of(const std::string& command) {
  const auto output = io::output_of_command(command);
  if (!output)
    return Error{Code::io,
                 fmt::format("token_command: {}; run it as the service's user to see why", output.error().what)};
  const auto object = json::Object::parse(*output);
  const std::string token = !object ? std::string(text::trim(*output))
                                    : object->text(object->has("access_token") ? "access_token" : "accessToken");
  if (!token.empty() && std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; })) return token;
  return Error{
      Code::io,
      fmt::format("token_command: expected one token, or JSON with access_token{}",
                  object && object->has("error") ? ", got the error " + printable(object->text("error", 100)) : "")};
}

std::string login_advice(const Destination& d, const std::string& refusal) {
  if (!d.token_command.empty()) return "; check user, and that the token of token_command lets it send mail by XOAUTH2";
  if (refusal.find("5.7.139") != std::string::npos)
    return "; Microsoft 365 takes no password here, so use token_command";
  return "; check user and password_file";
}

struct MailUpload {
  std::string_view rest;
  Transfer& transfer;
  const std::function<void()>& handed_over;
};

std::size_t take_mail_bytes(char* to, std::size_t, std::size_t room, void* from) {
  auto& upload = *static_cast<MailUpload*>(from);
  const std::size_t size = upload.rest.copy(to, room);
  upload.rest.remove_prefix(size);
  if (size == 0) {
    upload.transfer.await_slow_answer();
    upload.handed_over();
  }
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
    if (type == CURLINFO_HEADER_IN && line.starts_with("354")) self.sent_content_ = true;
    if (type != CURLINFO_HEADER_IN || self.asked_.empty()) return 0;
    if (!line.starts_with('2')) self.refused_.emplace(self.asked_, printable(line.substr(0, 200)));
    self.asked_.clear();
    return 0;
  }

  bool sent_content() const { return sent_content_; }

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
  bool sent_content_ = false;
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
  Duration timeout = Transfer::usual_timeout;  // until the server has the mail
};

// Some servers pause before their greeting, to deter spam or for a name server. The first try is short all the same,
// because a dead connection looks alike.
constexpr Duration slow_greeting_timeout = seconds(120);

// Nothing if no other manner can help after this failure.
std::optional<MailManner> next_manner(MailManner manner, const Destination& d, const Transfer& failed, bool is_local) {
  constexpr int must_start_tls = 530;
  if (is_local && failed.status() == must_start_tls && d.url.starts_with("smtp:")) manner.tls_on_loopback = true;
  // No password was tried, so the server offers only other logins, such as NTLM.
  else if (manner.password_logins && d.token_command.empty() && failed.login_failed() && failed.mail_refusal().empty())
    manner.password_logins = false;
  else if (failed.was_too_slow() && manner.timeout < slow_greeting_timeout)
    manner.timeout = slow_greeting_timeout;
  else
    return std::nullopt;
  return manner;
}

Delivery send_mail(const Destination& d, const Message& message, const std::function<void()>& handed_over,
                   MailManner manner = {}) {
  // MAIL_RCPT_ALLOWFAILS, which libcurl has spelled in two ways.
  constexpr auto allow_failing_recipients = static_cast<CURLoption>(CURLOPTTYPE_LONG + 290);
  RecipientAnswers answers(d);
  const std::string mail = mail_text(message, d.from, d.to);
  Transfer transfer(url_with_greeting(d), d.ca_file, manner.timeout);
  MailUpload upload{mail, transfer, handed_over};
  const bool local = text::is_loopback(d.host) && d.ca_file.empty() && !manner.tls_on_loopback;
  const long tls = local ? CURLUSESSL_NONE : d.password.empty() && d.ca_file.empty() ? CURLUSESSL_TRY : CURLUSESSL_ALL;
  transfer.set(CURLOPT_USE_SSL, tls);
  if (!d.user.empty()) transfer.set(CURLOPT_USERNAME, d.user.c_str());
  const bool by_token = !d.token_command.empty();
  if (!d.user.empty()) transfer.set(by_token ? CURLOPT_XOAUTH2_BEARER : CURLOPT_PASSWORD, d.password.c_str());
  // A certificate cannot name loopback, and nothing leaves the machine.
  if (manner.tls_on_loopback) transfer.set(CURLOPT_SSL_VERIFYPEER, 0L);
  if (manner.tls_on_loopback) transfer.set(CURLOPT_SSL_VERIFYHOST, 0L);
  if (manner.password_logins)
    transfer.set(CURLOPT_LOGIN_OPTIONS, by_token ? "AUTH=XOAUTH2" : "AUTH=PLAIN;AUTH=LOGIN;AUTH=CRAM-MD5");
  transfer.set(CURLOPT_MAIL_FROM, d.from.c_str());
  transfer.set_list(CURLOPT_MAIL_RCPT, d.to);
  transfer.set(CURLOPT_UPLOAD, 1L);
  transfer.set(CURLOPT_READDATA, &upload);
  transfer.set(CURLOPT_READFUNCTION, take_mail_bytes);
  transfer.set(allow_failing_recipients, 1L);
  transfer.set(CURLOPT_DEBUGDATA, &answers);
  transfer.set(CURLOPT_DEBUGFUNCTION, RecipientAnswers::listen);
  transfer.set(CURLOPT_VERBOSE, 1L);
  std::optional<Refusal> refusal = transfer.perform();
  if (!refusal) return answers.delivery();
  if (const auto next = next_manner(manner, d, transfer, local); next && !answers.sent_content())
    return send_mail(d, message, handed_over, *next);
  if (transfer.login_failed()) refusal->what += login_advice(d, transfer.mail_refusal());
  // 552 is about the size, which a server may also refuse when it is announced.
  if (transfer.status() == 552 || (answers.sent_content() && transfer.mail_refusal().starts_with('5')))
    refusal->cause = Refusal::Cause::content;
  return {.refusal = std::move(refusal)};
}

Delivery post_webhook(const Destination& d, const Message& message) {
  auto [body, headers] = post_of(message, d.format, d.host);
  headers.emplace_back("Expect:");
  if (d.format != Format::alertmanager) headers.push_back("Idempotency-Key: " + message.id);
  if (d.user.empty() && !d.password.empty()) headers.push_back("Authorization: Bearer " + d.password);
  Transfer transfer(d.url, d.ca_file);
  if (!d.user.empty()) transfer.set(CURLOPT_USERNAME, d.user.c_str());
  if (!d.user.empty()) transfer.set(CURLOPT_PASSWORD, d.password.c_str());
  transfer.set_list(CURLOPT_HTTPHEADER, headers);
  transfer.set_body(body);
  transfer.hide(fmt::format("{}?{} {}", url_part(d.url, CURLUPART_PATH), url_part(d.url, CURLUPART_QUERY), d.password));
  auto refusal = transfer.perform(retry_after_unit_ms(d.format, {d.host, url_part(d.url, CURLUPART_PATH)}));
  return refusal ? Delivery{.refusal = std::move(refusal)} : Delivery{{d.name()}};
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
  d.token_command = table.text("token_command", "");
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
  if (!d.user.empty() && !table.has("password_file") && (!d.mail || d.token_command.empty()))
    table.refuse("user", d.mail ? "password_file or token_command beside it" : "password_file beside it");
  if (!d.token_command.empty() && table.has("password_file"))
    table.refuse("token_command", "either this or password_file");
  if (!d.ca_file.empty() && !std::ifstream(d.ca_file)) table.refuse("ca_file", "a file that can be read");
  return d;
}

Delivery deliver(const Destination& destination, const Message& message, const std::function<void()>& handed_over) {
  Destination d = destination;
  const Result<std::string> secret = d.token_command.empty() ? d.password : token_of(d.token_command);
  if (secret) d.password = *secret;
  Delivery sent = !secret  ? Delivery{.refusal = Refusal{secret.error().what}}
                  : d.mail ? send_mail(d, message, handed_over)
                           : post_webhook(d, message);
  if (sent.refusal) sent.refusal->what = fmt::format("cannot send to {}: {}", d.name(), sent.refusal->what);
  return sent;
}

Status ping(const std::string& url) {
  const auto refusal = Transfer(url, "").perform();
  return refusal ? Error{Code::io, refusal->what} : Status(Ok{});
}

}  // namespace edgelog::ops::watch
