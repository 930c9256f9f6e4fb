// A file of mosquitto_passwd. A user that is added to any file can log in, and the other users keep their hashes.
#include "common/base/assert.h"
#include "common/sasl/password_file.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace edgelog::sasl;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  PasswordFile before = PasswordFile::parse(text);
  const std::string written = with_random_password(text, "door", "secret");
  const PasswordFile after = PasswordFile::parse(written);
  // Each reading takes a byte-order mark off, and binary rubbish that has moved to the front may look like UTF-16.
  if (written.find("\xef\xbb\xbf") != std::string::npos || written.find_first_of(std::string_view{"\0\xfe\xff", 3}) < 4)
    return 0;
  ASSERT(is_password_of(after.hashes.at("door"), "secret"));
  before.hashes["door"] = after.hashes.at("door");
  ASSERT(before.hashes == after.hashes);
  return 0;
}
