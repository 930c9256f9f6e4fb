#include "ops/adapters/sessions.h"

#include <fmt/core.h>

#include "common/sasl/scram.h"
#include "common/text/strings.h"

namespace edgelog::ops {
namespace {

// Each check holds one of the server's threads. New logins leave room for the sessions that exist.
constexpr int new_checks_max = 4, checks_max = 8;
// A check ahead of time can wait, so it leaves room for both.
constexpr int early_checks_max = 2;

// After a restart, all applications log in at once. Their keys, which are hashes, spread their next checks.
Instant time_to_renew(std::string_view key, Instant checked) {
  const std::int64_t early_ms = 1'000 + 20 * std::int64_t{static_cast<unsigned char>(key.front())};
  return checked + milliseconds(to_millis(Sessions::check_after) - early_ms);
}

// A lost phone must not give the rights of an administrator or an auditor for weeks.
bool may_stay_signed_in(const Person& person) { return person.scope && !person.administers && !person.audits; }

bool is_refused_login(const Error& error) { return error.code == Code::invalid || error.code == Code::locked; }

Error user_has_changed() {
  return {Code::invalid, "This session has ended, because its user or password has changed."};
}

}  // namespace

Sessions::Sessions(Identify identify, SavedSessions* saved)
    : identify_(std::move(identify)), saved_(saved), secret_(sasl::random_bytes(32)) {}

// A keyed hash, so that the time of a search in the table tells nothing about tokens and passwords.
std::string Sessions::key_of(std::string_view kind, std::string_view first, std::string_view second) const {
  return sasl::hmac(sasl::Scram::sha256, secret_, fmt::format("{} {} {}{}", kind, first.size(), first, second));
}

Result<Session> Sessions::by_password(const std::string& name, const std::string& password, const std::string& address,
                                      Instant now) {
  const std::string key = key_of("password", name, password);
  Lock lock(mutex_);
  if (!delays_.refuses(address, name, now)) await_free_check(lock, key, now);
  // This comes before the table, which would otherwise tell a right guess from a wrong one without any delay.
  if (delays_.refuses(address, name, now))
    return Error{Code::full, "Too many logins have failed. Wait a minute and try again."};
  const bool is_guess = !kept_.contains(key);
  if (is_guess) delays_.attempt(address, name, now);
  auto session = resume(lock, key, name, password, now);
  if (is_guess && session) delays_.succeeded(address, name);
  // An application that retries while the log is down has guessed nothing.
  if (is_guess && !session && session.error().code == Code::timeout) delays_.withdraw(address, name);
  return session;
}

Result<Session> Sessions::by_proxy(const std::string& name, Instant now) {
  Lock lock(mutex_);
  await_free_check(lock, key_of("proxy", name), now);
  return resume(lock, key_of("proxy", name), name, std::nullopt, now);
}

std::string Sessions::issue_token(const Session& session, Instant now) {
  std::string token = text::hex(sasl::random_bytes(32));
  keep_token(token, session, now);
  return token;
}

Result<std::string> Sessions::issue_saved_token(const Session& session, Instant now) {
  if (!saved_ || !session.password || !may_stay_signed_in(*session.person))
    return Error{Code::locked, "This login cannot stay signed in."};
  auto token = saved_->save({session.person->name, *session.password, session.person->salt});
  if (token) keep_token(*token, session, now);
  return token;
}

// The token is as old as the check that it rests on.
void Sessions::keep_token(std::string_view token, const Session& session, Instant now) {
  const Lock lock(mutex_);
  const auto login = kept_.find(key_of("password", session.person->name, session.password.value_or("")));
  if (login == kept_.end()) return;
  const std::string key = key_of("token", token);
  Kept kept{login->second.session, now, login->second.checked};
  kept.session.key = key;
  kept.is_token = true;
  keep(key, std::move(kept));
}

Result<Session> Sessions::by_token(std::string_view token, Instant now) {
  if (saved_ && SavedSessions::is_saved(token)) return by_saved_token(token, now);
  const std::string key = key_of("token", token);
  Lock lock(mutex_);
  const auto found = kept_.find(key);
  if (found == kept_.end() || now >= found->second.began + lifetime)
    return Error{Code::invalid, "The token is wrong, or its session has ended."};
  const Session known = found->second.session;
  auto session = resume(lock, key, known.person->name, known.password, now);
  if (session || !is_refused_login(session.error())) return session;
  return user_has_changed();
}

// Only the file says whether the session exists. Memory just spares the brokers a login for each request.
Result<Session> Sessions::by_saved_token(std::string_view token, Instant now) {
  const auto login = TAKE(saved_->open(token));
  const std::string key = key_of("token", token);
  Lock lock(mutex_);
  await_free_check(lock, key, now);
  auto session = resume(lock, key, login.name, login.password, now);
  lock.unlock();
  const bool holds = session && may_stay_signed_in(*session->person) && session->person->salt == login.salt;
  if (holds || (!session && !is_refused_login(session.error()))) return session;
  TRY(log_out(token));
  return user_has_changed();
}

std::optional<Session> Sessions::valid_at(std::string_view token, Instant known_at, Instant now) {
  const bool is_saved = saved_ && SavedSessions::is_saved(token);
  if (is_saved && !saved_->open(token)) return std::nullopt;
  const Lock lock(mutex_);
  const Kept* const kept = find_current(key_of("token", token), known_at);
  return kept != nullptr && (is_saved || now < kept->began + lifetime) ? std::optional(kept->session) : std::nullopt;
}

std::optional<Session> Sessions::valid_by_proxy_at(const std::string& name, Instant known_at) {
  const Lock lock(mutex_);
  const Kept* const kept = find_current(key_of("proxy", name), known_at);
  return kept != nullptr ? std::optional(kept->session) : std::nullopt;
}

Status Sessions::log_out(std::string_view token) {
  if (saved_ && SavedSessions::is_saved(token)) TRY(saved_->remove(token));
  const Lock lock(mutex_);
  kept_.erase(key_of("token", token));
  return Ok{};
}

Instant Sessions::renew(const Session& session, Instant now) {
  Lock lock(mutex_);
  auto found = kept_.find(session.key);
  if (found != kept_.end() && now >= found->second.session.renew_at && !found->second.checking &&
      checks_ < early_checks_max) {
    std::ignore = ask_brokers(lock, session.key, session.person->name, session.password, now);
    found = kept_.find(session.key);
  }
  return found == kept_.end() ? never : std::max(found->second.session.renew_at, now + seconds(1));
}

// Null unless the brokers have confirmed it lately.
const Sessions::Kept* Sessions::find_current(const std::string& key, Instant now) {
  const auto found = kept_.find(key);
  return found != kept_.end() && now < found->second.checked + valid_for ? &found->second : nullptr;
}

// After a restart, all applications log in at once.
void Sessions::await_free_check(Lock& lock, const std::string& key, Instant now) {
  checked_.wait_for(lock, std::chrono::seconds(3), [&] {
    return find_current(key, now) || checks_ < (kept_.contains(key) ? checks_max : new_checks_max);
  });
}

Result<Session> Sessions::resume(Lock& lock, const std::string& key, const std::string& name,
                                 const std::optional<std::string>& password, Instant now) {
  const bool is_new = !kept_.contains(key), busy = checks_ >= (is_new ? new_checks_max : checks_max);
  if (const Kept* known = find_current(key, now);
      known && (now < known->checked + check_after || known->checking || busy))
    return known->session;
  if (busy) return Error{Code::full, "The console is busy with other logins. Try again."};
  return ask_brokers(lock, key, name, password, now);
}

Result<Session> Sessions::ask_brokers(Lock& lock, const std::string& key, const std::string& name,
                                      const std::optional<std::string>& password, Instant now) {
  const bool is_new = !kept_.contains(key);
  if (!is_new) kept_.at(key).checking = true;
  ++checks_;
  lock.unlock();
  auto person = identify_(name, password);
  lock.lock();
  --checks_;
  checked_.notify_all();
  const auto found = kept_.find(key);
  if (found != kept_.end()) found->second.checking = false;
  if (person && found != kept_.end() && found->second.is_token && person->salt != found->second.session.person->salt)
    person = user_has_changed();

  if (!person) {
    if (is_refused_login(person.error())) kept_.erase(key);
    if (const Kept* known = find_current(key, now)) return known->session;
    return person.error();
  }
  Session session{std::make_shared<const Person>(std::move(*person)), password, false, key, time_to_renew(key, now)};
  if (found != kept_.end())
    found->second = {session, found->second.began, now, false, found->second.is_token};
  else if (is_new)  // Otherwise it was logged out meanwhile.
    keep(key, {session, now, now});
  session.is_new = is_new;
  return session;
}

// At a limit, the session that has been unused for longest goes: the user's own, if that user has too many.
void Sessions::keep(const std::string& key, Kept kept) {
  std::erase_if(kept_, [&](const auto& each) { return kept.began >= each.second.began + lifetime; });
  const auto is_own = [&](const auto& each) { return each.second.session.person->name == kept.session.person->name; };
  const bool has_many = std::ranges::count_if(kept_, is_own) >= static_cast<std::ptrdiff_t>(user_sessions_max);
  if (has_many || kept_.size() >= sessions_max)
    kept_.erase(std::ranges::min_element(
        kept_, {}, [&](const auto& each) { return std::pair(has_many && !is_own(each), each.second.checked); }));
  kept_.emplace(key, std::move(kept));
}

}  // namespace edgelog::ops
