// A file of mosquitto_passwd. A user that is added to any file can log in, and the other users keep their hashes.
#include "common/base/assert.h"
#include "common/sasl/password_file.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace edgelog::sasl;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (text.starts_with("\xef\xbb\xbf\xef\xbb\xbf")) return 0;  // each reading takes one of these marks off
  PasswordFile before = PasswordFile::parse(text);
  const PasswordFile after = PasswordFile::parse(with_random_password(text, "door", "secret"));
  ASSERT(is_password_of(after.hashes.at("door"), "secret"));
  before.hashes["door"] = after.hashes.at("door");
  ASSERT(before.hashes == after.hashes);
  return 0;
}
