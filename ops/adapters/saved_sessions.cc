#include "ops/adapters/saved_sessions.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <openssl/evp.h>
#include <unistd.h>

#include <filesystem>
#include <map>

#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/sasl/scram.h"
#include "common/text/base64.h"
#include "common/text/strings.h"
#include "ops/model/document.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view saved_token_prefix = "saved-", session_file_ending = ".session";
constexpr int gcm_tag_bytes = 16;

struct SessionFile {
  std::string user;
  std::int64_t expires_ms = 0;
  std::string sealed_password = {};

  // The tag covers these too, so that nobody can prolong a session by editing its file.
  std::string header() const { return fmt::format("1 {} {}", expires_ms, user); }
};

std::string encode_session(const SessionFile& file) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("user", file.user);
    out.put("expires_ms", file.expires_ms);
    out.put("password", text::base64(as_bytes(file.sealed_password)));
  });
}

// Code::invalid if the file is damaged or of another version.
Result<SessionFile> read_session(const std::string& path) {
  constexpr std::size_t text_bytes_max = 4096;
  const auto content = TAKE(io::read_file(path));
  json::Reader reader;
  const Object object = Object::parse(reader, content);
  if (object.integer("v") != 1) return Error{Code::invalid, path + ": expected a session of version 1"};
  return SessionFile{object.text("user", text_bytes_max), object.integer("expires_ms"),
                     text::from_base64(object.text("password", text_bytes_max)).value_or("")};
}

unsigned char* octets_of(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

enum class CipherDirection : std::uint8_t { decrypt, encrypt };

// AES-256-GCM in place. Encrypting fills in `tag`, and decrypting checks it. Each key encrypts once, so the nonce is
// fixed.
bool run_gcm(CipherDirection direction, std::string_view token, std::string header, std::string& bytes,
             std::string& tag) {
  std::string key = sasl::hmac(sasl::Scram::sha256, token, "key"), nonce(12, '\0');
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owner(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const cipher = owner.get();
  const bool encrypts = direction == CipherDirection::encrypt;
  int length = 0;
  return cipher &&
         EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, octets_of(key), octets_of(nonce), encrypts ? 1 : 0) ==
             1 &&
         EVP_CipherUpdate(cipher, nullptr, &length, octets_of(header), static_cast<int>(header.size())) == 1 &&
         EVP_CipherUpdate(cipher, octets_of(bytes), &length, octets_of(bytes), static_cast<int>(bytes.size())) == 1 &&
         (encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, gcm_tag_bytes, tag.data()) == 1) &&
         EVP_CipherFinal_ex(cipher, octets_of(bytes), &length) == 1 &&
         (!encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, gcm_tag_bytes, tag.data()) == 1);
}

// Neither a password nor a salt has a zero byte, so zeros can part them and hide their length.
Status seal_password(SessionFile& file, std::string_view token, std::string password) {
  constexpr std::size_t block_bytes = 64;
  password.resize((password.size() / block_bytes + 1) * block_bytes, '\0');
  std::string tag(gcm_tag_bytes, '\0');
  if (!run_gcm(CipherDirection::encrypt, token, file.header(), password, tag))
    return Error{Code::io, "OpenSSL cannot encrypt with AES-256-GCM"};
  file.sealed_password = tag + password;
  return Ok{};
}

std::optional<std::string> open_password(const SessionFile& file, std::string_view token) {
  if (file.sealed_password.size() <= gcm_tag_bytes) return std::nullopt;
  std::string tag = file.sealed_password.substr(0, gcm_tag_bytes),
              password = file.sealed_password.substr(gcm_tag_bytes);
  if (!run_gcm(CipherDirection::decrypt, token, file.header(), password, tag)) return std::nullopt;
  return password;
}

// Without the sync, a power cut could bring back a session that has ended.
Status delete_session(const std::string& folder, const std::string& path) {
  if (::unlink(path.c_str()) != 0) return errno == ENOENT ? Status(Ok{}) : io::system_error("delete", path);
  const io::OwnedDescriptor parent(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!parent || ::fsync(parent.get()) != 0) return io::system_error("sync", folder);
  return Ok{};
}

Result<std::vector<std::string>> list_sessions(const std::string& folder) {
  std::vector<std::string> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator next(folder, error), end; !error && next != end; next.increment(error))
    if (next->path().native().ends_with(session_file_ending)) paths.push_back(next->path());
  if (error) return Error{Code::io, fmt::format("list {}: {}", folder, error.message())};
  return paths;
}

}  // namespace

SavedSessions::SavedSessions(std::string folder, std::function<WallMillis()> now)
    : folder_(std::move(folder)), now_(std::move(now)) {}

bool SavedSessions::is_saved(std::string_view token) { return token.starts_with(saved_token_prefix); }

std::string SavedSessions::path_of(std::string_view token) const {
  return fmt::format("{}/{}{}", folder_, text::hex(sasl::hmac(sasl::Scram::sha256, token, "name")),
                     session_file_ending);
}

Status SavedSessions::prepare() {
  const std::scoped_lock lock(saving_);
  TRY(io::make_folder(folder_));
  if (::access(folder_.c_str(), W_OK) != 0) return io::system_error("write to", folder_);
  TRY(prune(""));
  return Ok{};
}

// Deletes expired sessions, and makes room for one more of this user. Returns how many files remain.
Result<std::size_t> SavedSessions::prune(std::string_view user) {
  const auto paths = TAKE(list_sessions(folder_));
  std::vector<std::string> ended;
  std::multimap<std::int64_t, std::string> own;
  for (const std::string& path : paths) {
    const auto file = read_session(path);
    if (!file) continue;
    if (file->expires_ms <= now_().value())
      ended.push_back(path);
    else if (file->user == user)
      own.emplace(file->expires_ms, path);
  }
  for (; own.size() >= user_sessions_max; own.erase(own.begin())) ended.push_back(own.begin()->second);
  for (const std::string& path : ended) TRY(delete_session(folder_, path));
  return paths.size() - ended.size();
}

Result<std::string> SavedSessions::save(const Login& login) {
  const std::scoped_lock lock(saving_);
  const auto count = TAKE(prune(login.name));
  if (count >= sessions_max) return Error{Code::full, fmt::format("{} holds {} sessions already", folder_, count)};
  std::string token = fmt::format("{}{}", saved_token_prefix, text::hex(sasl::random_bytes(32)));
  SessionFile file{login.name, now_().value() + 1000 * lifetime_seconds};
  TRY(seal_password(file, token, login.password + '\0' + login.salt));
  TRY(io::replace_file(path_of(token), encode_session(file)));
  return token;
}

Result<SavedSessions::Login> SavedSessions::open(std::string_view token) const {
  const Error ended{Code::invalid, "The token is wrong, or its session has ended."};
  const auto file = read_session(path_of(token));
  if (!file) return file.error().code == Code::io ? file.error() : ended;
  const auto password = open_password(*file, token);
  if (!password || file->expires_ms <= now_().value()) return ended;
  std::string_view rest = *password;
  Login login{file->user, std::string(text::take_until(rest, '\0'))};
  login.salt = text::take_until(rest, '\0');
  return login;
}

Status SavedSessions::remove(std::string_view token) const { return delete_session(folder_, path_of(token)); }

}  // namespace edgelog::ops
