#include "common/sasl/password_file.h"

#include <dlfcn.h>
#include <fmt/format.h>

#include <optional>
#include <vector>

#include "common/sasl/scram.h"
#include "common/text/base64.h"
#include "common/text/lines.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::sasl {
namespace {

// Far above what mosquitto_passwd chooses. One hash must not take a small machine's memory, or minutes.
constexpr std::int32_t pbkdf2_iterations_max = 1'000'000, argon2_kib_max = 256 << 10, argon2_passes_max = 16;
constexpr std::string_view argon2_prefix = "$argon2id$";

text::Lines lines_of_file(std::string_view content) {
  text::Lines lines(content.size() * 2);  // UTF-16 may grow as UTF-8
  lines.feed(content);
  lines.end();
  return lines;
}

struct Sha512Hash {
  std::int32_t iterations = 0;  // 0: one digest of password and salt
  std::string salt, digest;
};

std::optional<Sha512Hash> parse_sha512_hash(std::string_view hash) {
  const std::vector<std::string> parts = text::split(hash, '$');
  const bool iterated = hash.starts_with("$7$") && parts.size() == 4;
  if (!iterated && !(hash.starts_with("$6$") && parts.size() == 3)) return std::nullopt;
  const std::int32_t iterations = iterated ? text::to_number<std::int32_t>(parts[1]).value_or(0) : 0;
  if (iterated && (iterations < 1 || iterations > pbkdf2_iterations_max)) return std::nullopt;
  const auto salt = text::from_base64(parts[parts.size() - 2]), expected = text::from_base64(parts.back());
  if (!salt || !expected || expected->size() != key_bytes(Scram::sha512)) return std::nullopt;
  return Sha512Hash{iterations, *salt, *expected};
}

// $argon2id$v=19$m=KIB,t=PASSES,p=LANES$SALT$DIGEST
bool is_affordable_argon2(std::string_view hash) {
  const std::vector<std::string> parts = text::split(hash, '$');
  if (!hash.starts_with(argon2_prefix) || parts.size() != 5) return false;
  std::string_view costs = parts[2];
  const auto within = [&](std::string_view name, std::int32_t most) {
    const std::int32_t cost = text::to_number<std::int32_t>(take_attribute(costs, name)).value_or(0);
    return cost >= 1 && cost <= most;
  };
  return within("m=", argon2_kib_max) && within("t=", argon2_passes_max) && within("p=", argon2_passes_max);
}

// Only some builds of Mosquitto 2.1 write Argon2, so the library is loaded when a file needs it. Null: not installed.
using Argon2Verify = int (*)(const char* hash, const void* password, std::size_t password_bytes);
Argon2Verify argon2_verifier() {
  void* const library = ::dlopen("libargon2.so.1", RTLD_NOW | RTLD_NODELETE);
  if (library == nullptr) return nullptr;
  const auto verify = reinterpret_cast<Argon2Verify>(::dlsym(library, "argon2id_verify"));
  ::dlclose(library);
  return verify;
}

// Empty if the hash is usable.
std::string_view expectation_for(std::string_view hash) {
  if (parse_sha512_hash(hash)) return {};
  if (is_affordable_argon2(hash))
    return argon2_verifier() != nullptr ? "" : "libargon2 for its Argon2 hash; install the package libargon2-1";
  if (hash.starts_with('$')) return "a whole hash of mosquitto_passwd, with at most 1,000,000 iterations or 256 MiB";
  return "USER:HASH, as `edgelog-agent listen --user USER` or mosquitto_passwd writes it";
}

}  // namespace

PasswordFile PasswordFile::parse(std::string_view text) {
  PasswordFile file;
  text::Lines lines = lines_of_file(text);
  for (text::Line line; lines.next(line);) {
    std::string_view rest = text::trim(line.text);
    if (rest.empty() || rest.starts_with('#')) continue;
    const std::string_view user = text::trim(text::take_until(rest, ':'));
    const std::string_view hash = user.empty() ? "" : text::trim(text::take_until(rest, '#'));
    std::string_view expected = text::is_utf8(user) ? expectation_for(hash) : "a user name in UTF-8";
    if (expected.empty() && !file.hashes.emplace(user, hash).second) expected = "one line for each user";
    if (!expected.empty() && file.problem.empty()) file.problem = fmt::format("{}: expected {}", line.number, expected);
  }
  return file;
}

bool is_password_of(std::string_view hash, std::string_view password) {
  if (const auto parsed = parse_sha512_hash(hash))
    return same_secret(parsed->digest, parsed->iterations > 0
                                           ? salted_password(Scram::sha512, password, parsed->salt, parsed->iterations)
                                           : digest(Scram::sha512, std::string(password) + parsed->salt));
  const Argon2Verify verify = is_affordable_argon2(hash) ? argon2_verifier() : nullptr;
  return verify != nullptr && verify(std::string(hash).c_str(), password.data(), password.size()) == 0;
}

std::string with_random_password(std::string_view text, std::string_view user, std::string_view password) {
  constexpr std::int32_t iterations = 101;  // with this salt, what every Mosquitto from 2.0 on reads
  const std::string salt = random_bytes(12);
  std::string kept;
  text::Lines lines = lines_of_file(text);
  for (text::Line line; lines.next(line);)
    if (text::trim(line.text.substr(0, line.text.find(':'))) != user) kept.append(line.text).append("\n");
  return fmt::format("{}{}:$7${}${}${}\n", kept, user, iterations, text::base64(as_bytes(salt)),
                     text::base64(as_bytes(salted_password(Scram::sha512, password, salt, iterations))));
}

}  // namespace edgelog::sasl
