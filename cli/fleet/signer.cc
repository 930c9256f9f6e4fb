#include "cli/fleet/signer.h"

#include <fmt/core.h>
#include <pwd.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

#include "common/fleet/json_fields.h"
#include "common/io/child.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "ops/adapters/machine.h"
#include "ops/adapters/terminal.h"

namespace edgelog::ops::cli {
namespace {

// Files in memory stand in for pipes, so neither process waits for the other.
bool run_signer(const std::string& folder, std::vector<std::string> arguments, int input, int output) {
  if (!folder.empty()) arguments.insert(arguments.end(), {"--dir", folder});
  const int code = io::in_child_process([&] {
    if (::dup2(input, STDIN_FILENO) >= 0 && ::dup2(output, STDOUT_FILENO) >= 0)
      tell(hand_over("edgelog-enrol", std::move(arguments)).what);
    return 1;
  });
  return code == 0;
}

std::string content_of(int file) {
  std::string text;
  std::array<char, 64 << 10> chunk{};
  for (ssize_t got = 0; (got = ::pread(file, chunk.data(), chunk.size(), static_cast<off_t>(text.size()))) > 0;)
    text.append(chunk.data(), static_cast<std::size_t>(got));
  return text;
}

}  // namespace

Result<std::vector<std::string>> Signer::run(std::vector<std::string> words,
                                             const std::vector<std::string>& lines) const {
  const io::OwnedDescriptor input(::memfd_create("documents", MFD_CLOEXEC)),
      output(::memfd_create("signed", MFD_CLOEXEC));
  if (input.get() < 0 || output.get() < 0) return io::system_error("create", "a file in memory");
  for (const std::string& line : lines) TRY(io::write_all(input.get(), line + '\n', "a file in memory"));
  TRY(flush_output());  // or the child would print it again
  if (::lseek(input.get(), 0, SEEK_SET) != 0 || !run_signer(folder_, std::move(words), input.get(), output.get()))
    return Error{Code::io, "cannot sign: run this with sudo, on a server that `edgelog setup` has prepared"};
  return text::split(content_of(output.get()), '\n');
}

Result<std::vector<std::string>> Signer::sign(const std::vector<std::string>& documents) const {
  const auto printed = TAKE(run({"sign"}, documents));
  const std::vector<std::string>& lines = printed;
  if (lines.size() != 2 * documents.size()) return Error{Code::io, "edgelog-enrol has not signed every document"};
  std::vector<std::string> signed_texts;
  signed_texts.reserve(documents.size());
  for (std::size_t i = 0; i < lines.size(); i += 2) signed_texts.push_back(lines[i] + '\n' + lines[i + 1]);
  return signed_texts;
}

std::string author_name() {
  const char* user = std::getenv("SUDO_USER");
  if (user == nullptr) user = std::getenv("USER");
  if (const passwd* const own = user == nullptr ? ::getpwuid(::getuid()) : nullptr) user = own->pw_name;
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  const std::string name = fmt::format("{}@{}", user != nullptr ? user : std::to_string(::getuid()), host.data());
  return std::string(fleet::cut_to(name, 64));
}

}  // namespace edgelog::ops::cli
