#include "console/access.h"

#include <fmt/core.h>

#include "common/base/log.h"
#include "common/text/base64.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "ops/model/document.h"
#include "ops/model/object.h"

namespace edgelog::ops::console {
namespace {

// Returns what follows the scheme in the Authorization header, or nothing if it has another scheme.
std::string_view authorization_by(const http::Request& request, std::string_view scheme) {
  std::string_view header = request.header("authorization");
  return text::lower_case(text::take_until(header, ' ')) == scheme ? text::trim(header) : std::string_view();
}

std::string basic_login_in(const http::Request& request) {
  return text::from_base64(authorization_by(request, "basic")).value_or("");
}

// Nothing unless the request has the proxy's secret. That has no colon, but a name from an identity provider may.
std::optional<std::string> user_of_proxy(const http::Request& request, const std::string& secret) {
  const std::string basic = basic_login_in(request);
  const std::size_t last_colon = basic.rfind(':');
  if (secret.empty() || last_colon == std::string::npos || !http::same_secret(basic.substr(last_colon + 1), secret))
    return std::nullopt;
  return last_colon > 0 ? basic.substr(0, last_colon) : std::string(request.header("x-forwarded-user"));
}

// The proxy appends the address that it saw. Whatever stands before it is the client's own claim.
std::string address_behind_proxy(const http::Request& request) {
  constexpr std::size_t address_bytes_max = 64;
  const std::string_view chain = request.header("x-forwarded-for");
  const std::string_view last = text::trim(chain.substr(chain.rfind(',') + 1));
  const bool is_address = !last.empty() && last.size() <= address_bytes_max &&
                          last.find_first_not_of("0123456789abcdefABCDEF.:[]") == std::string_view::npos;
  return is_address ? std::string(last) : request.peer;
}

// Safari deletes what a page has stored after seven days without a visit, but keeps a cookie that a server has set.
constexpr std::string_view resume_cookie = "edgelog-session=";

http::Headers set_resume_cookie(std::string_view token) {
  return {{"Set-Cookie", fmt::format("{}{}; Max-Age={}; Path=/api/v1/resume; Secure; HttpOnly; SameSite=Strict",
                                     resume_cookie, token, token.empty() ? 0 : SavedSessions::lifetime_seconds)}};
}

std::string_view token_in_cookie(const http::Request& request) {
  for (std::string_view rest = request.header("cookie"); !rest.empty();)
    if (const std::string_view cookie = text::trim(text::take_until(rest, ';')); cookie.starts_with(resume_cookie))
      return cookie.substr(resume_cookie.size());
  return {};
}

http::Answer token_answer(std::string_view token) {
  return {.body = document([&](Document& out) {
            out.put("token", token);
            out.put("stays", SavedSessions::is_saved(token));
          })};
}

// Each login replaces the cookie. That of an earlier one would bring its user back once this session has ended.
http::Answer login_answer(std::string_view token) {
  http::Answer answer = token_answer(token);
  answer.headers = set_resume_cookie(SavedSessions::is_saved(token) ? token : "");
  return answer;
}

// A console that cannot save sessions must still show alarms.
std::unique_ptr<SavedSessions> saved_sessions_in(const std::string& folder) {
  if (folder.empty()) return nullptr;
  auto saved = std::make_unique<SavedSessions>(folder);
  const Status prepared = saved->prepare();
  if (prepared) return saved;
  LOG(warning, "sessions: {}; nobody can stay signed in until you fix that and restart", prepared.error().what);
  return nullptr;
}

Visitor visitor_of(const Session& session, const std::string& address) {
  const Person& person = *session.person;
  const bool sees = person.administers || person.scope;
  return {person.name, address, sees, sees, session};
}

const char* way_of_login(const http::Request& request, const Session& session) {
  if (!authorization_by(request, "bearer").empty()) return "by a saved session";
  return session.password ? "by HTTP Basic" : "through the proxy";
}

}  // namespace

std::optional<http::Answer> refuse_foreign_post(const http::Request& request) {
  if (text::lower_case(request.header("content-type")).starts_with("application/json")) return std::nullopt;
  return http::error(415, "Expected Content-Type: application/json.");
}

Access::Access(AccessSettings settings, const ClusterOptions& cluster, audit::Recorder& recorder)
    : settings_(std::move(settings)),
      cluster_(cluster),
      recorder_(recorder),
      saved_(takes_people() ? saved_sessions_in(settings_.sessions_folder) : nullptr),
      sessions_(
          [this](const std::string& name, const std::optional<std::string>& password) {
            return identify_person(cluster_, name, password);
          },
          saved_.get()) {}

std::optional<http::Answer> Access::identify(const http::Request& request, Visitor& visitor) {
  const auto has = [&](const std::string& token) {
    return !token.empty() && http::Login{.token = token}.admits(request);
  };
  // Any web page can point a name of its own at 127.0.0.1 (DNS rebinding), but it cannot change the Host header.
  if (settings_.is_open() && !text::is_loopback(request.header("host")))
    return http::error(403, "Without a token, the console answers only as localhost. Give it --token-file.");
  if (settings_.is_open() || has(settings_.events_token)) {
    visitor = {settings_.is_open() ? "(local user)" : "(events token)", request.peer, true, true};
  } else if (has(settings_.state_token)) {
    visitor = {"(state token)", request.peer, true, false};
  } else {
    std::string address = request.peer;
    const auto session = session_of(request, address);
    if (!session) return refusal(session.error());
    visitor = visitor_of(*session, address);
    if (session->is_new) note("login", visitor.name, address, way_of_login(request, *session));
  }
  return std::nullopt;
}

std::optional<Visitor> Access::visitor_at(const http::Request& request, Instant known_at) {
  const auto proxied = user_of_proxy(request, settings_.proxy_secret);
  const auto session = proxied ? sessions_.valid_by_proxy_at(*proxied, known_at)
                               : sessions_.valid_at(authorization_by(request, "bearer"), known_at, io::boottime_now());
  if (!session) return std::nullopt;
  Visitor visitor = visitor_of(*session, proxied ? address_behind_proxy(request) : request.peer);
  visitor.sees_events = false;
  visitor.only_state_of = known_at;
  return visitor;
}

Result<Session> Access::session_of(const http::Request& request, std::string& address) {
  const Error missing{Code::invalid, "the Authorization header is missing or wrong"};
  if (!takes_people()) return missing;
  if (const std::string_view token = authorization_by(request, "bearer"); !token.empty())
    return sessions_.by_token(token, io::boottime_now());
  const std::string basic = basic_login_in(request);
  if (basic.empty()) return missing;
  if (const auto name = user_of_proxy(request, settings_.proxy_secret)) {
    address = address_behind_proxy(request);
    auto session = sessions_.by_proxy(*name, io::boottime_now());
    if (!session && session.error().code == Code::locked) note("failed-login", "", address, "through the proxy");
    return session;
  }
  std::string_view password = basic;
  const std::string name(text::take_until(password, ':'));
  return check_password(name, std::string(password), address);
}

// A failure names no user, because people type passwords into that field.
Result<Session> Access::check_password(const std::string& name, const std::string& password,
                                       const std::string& address) {
  auto session = sessions_.by_password(name, password, address, io::boottime_now());
  if (session) return session;
  if (session.error().code == Code::locked)
    note("failed-login", name, address, "no role in the console");
  else if (session.error().code == Code::invalid || session.error().code == Code::full)
    note("failed-login", "", address);
  return session;
}

Result<ClusterOptions> Access::own_login(const http::Request& request, const Visitor& visitor) {
  if (visitor.session.password) return options_with_login(cluster_, visitor.name, *visitor.session.password);
  const std::string password = text::percent_decoded(request.header("x-edgelog-password"));
  if (password.empty()) return Error{Code::locked, "The audit trail is read with your own login. Enter its password."};
  if (const auto session = check_password(visitor.name, password, visitor.address); !session)
    return Error{session.error().code == Code::invalid ? Code::locked : session.error().code, session.error().what};
  return options_with_login(cluster_, visitor.name, password);
}

http::Answer Access::log_in(const http::Request& request) {
  if (auto refused = refuse_foreign_post(request)) return std::move(*refused);
  if (!takes_people())
    return http::error(
        403, "This console takes no personal logins. That needs `logins = true` and a SASL login of its own.");
  json::Reader reader;
  const Object form = Object::parse(reader, request.body);
  const auto session = check_password(form.text("user", 2048), form.text("password", 2048), request.peer);
  if (!session) return refusal(session.error());
  if (form.is_true("stay")) {
    const auto token = sessions_.issue_saved_token(*session, io::boottime_now());
    if (token) {
      note("login", session->person->name, request.peer, "for 30 days");
      return login_answer(*token);
    }
    if (token.error().code != Code::locked)
      LOG(warning, "cannot save a session: {}; it lasts 12 hours instead", token.error().what);
  }
  note("login", session->person->name, request.peer);
  return login_answer(sessions_.issue_token(*session, io::boottime_now()));
}

http::Answer Access::resume(const http::Request& request) {
  if (auto refused = refuse_foreign_post(request)) return std::move(*refused);
  const std::string_view token = token_in_cookie(request);
  if (!saved_ || token.empty()) return refusal({Code::invalid, "This browser has no saved session."});
  const auto login = saved_->open(token);
  return login ? token_answer(token) : refusal(login.error());
}

http::Answer Access::log_out(const http::Request& request) {
  if (auto refused = refuse_foreign_post(request)) return std::move(*refused);
  const std::string_view token = authorization_by(request, "bearer");
  if (const auto session = sessions_.by_token(token, io::boottime_now()))
    note("logout", session->person->name, request.peer);
  if (const Status ended = sessions_.log_out(token); !ended) {
    LOG(error, "cannot end a saved session: {}", ended.error().what);
    return http::unavailable("The console cannot delete this session. Ask your operator to change your password.");
  }
  return {.body = "{}", .headers = set_resume_cookie("")};
}

void Access::note(const char* action, const std::string& user, const std::string& address, const char* detail) {
  recorder_.record_soon({.user = user, .address = address, .action = action, .detail = detail});
}

// It does not ask for Basic, or a browser would keep the password and send it after the user has signed out.
http::Answer Access::refusal(const Error& error) const {
  if (error.code == Code::locked) return http::error(403, error.what);
  if (error.code == Code::full)
    return {429, "application/json", http::error(429, error.what).body, {{"Retry-After", "5"}}};
  if (error.code != Code::invalid)
    return http::unavailable("The login cannot be checked, because the log does not answer.");
  http::Answer answer = http::Login{.token = "any"}.challenge();
  answer.body = document([&](Document& out) {
    out.put("error", error.what);
    out.put("takes_logins", takes_people());
    out.put("saves_sessions", saved_ != nullptr);
    out.put("takes_tokens", !settings_.state_token.empty() || !settings_.events_token.empty());
  });
  return answer;
}

}  // namespace edgelog::ops::console
