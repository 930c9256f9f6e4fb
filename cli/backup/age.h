#pragma once
// Encrypts and decrypts backups with the program `age` (age-encryption.org/v1). No plain byte touches a disk.
#include <sys/types.h>

#include <functional>
#include <iosfwd>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/io/descriptor.h"

namespace edgelog::backup {

inline constexpr std::string_view age_magic = "age-encryption.org/";

// One run of the program. Its errors are given in its own words.
class Age {
 public:
  using Sink = std::function<Status(std::string_view)>;

  // Each recipient is a public key, or a file of such keys.
  static Result<std::unique_ptr<Age>> encrypt(const std::vector<std::string>& recipients);
  // Gives `read` the plain text of a file. `identity` is the file with the private key.
  static Status decrypt(const std::string& path, const std::string& identity,
                        const std::function<Status(std::istream&)>& read);

  Age() = default;
  ~Age();
  Age(const Age&) = delete;
  Age& operator=(const Age&) = delete;

  // `sink` gets what the program has put out meanwhile.
  Status write(std::string_view plain, const Sink& sink);
  // Ends its input, gives `sink` the rest, and waits for it.
  Status finish(const Sink& sink);

 private:
  Status start(std::vector<std::string> words);
  // False: its output has ended.
  Result<bool> read_some(const Sink& sink);
  Status await_exit();

  pid_t id_ = 0;
  bool encrypts_ = false;
  io::OwnedDescriptor socket_, errors_;  // its input and output, and what it writes to stderr
};

}  // namespace edgelog::backup
