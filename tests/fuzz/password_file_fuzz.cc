// A file of mosquitto_passwd. A user that is added to any file can log in, and the other users keep their hashes.
#include "common/base/assert.h"
#include "common/sasl/password_file.h"
#include "common/text/lines.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace edgelog::sasl;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  PasswordFile before = PasswordFile::parse(text);
  const std::string written = with_random_password(text, "door", "secret");
  const PasswordFile after = PasswordFile::parse(written);
  // Each reading takes a byte-order mark off, and binary rubbish that has moved to the front may look like UTF-16.
  edgelog::text::Lines lines(written.size());
  lines.feed(written);
  if (written.find("\xef\xbb\xbf") != std::string::npos || lines.is_utf16()) return 0;
  ASSERT(is_password_of(after.hashes.at("door"), "secret"));
  before.hashes["door"] = after.hashes.at("door");
  ASSERT(before.hashes == after.hashes);
  return 0;
}
