#include "enrol/adapters/register_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "common/enrol/pki.h"
#include "common/io/files.h"
#include "common/text/strings.h"

namespace edgelog::enrol {
namespace {

constexpr std::string_view register_header = "edgelog register 1";
constexpr std::size_t checksum_bytes = 4, fact_at = 2 * checksum_bytes + 1;

std::string line_of(std::string_view fact) {
  return fmt::format("{} {}", text::hex(sha256(fact).substr(0, checksum_bytes)), fact);
}

}  // namespace

Status RegisterFile::create(const std::string& path) {
  if (io::file_exists(path)) return Ok{};
  return io::replace_file(path, fmt::format("{}\n", register_header));
}

Status RegisterFile::locked(const std::function<Status(const Register&)>& work) {
  const std::lock_guard lock(mutex_);
  if (!file_) file_ = io::OwnedDescriptor(::open(path_.c_str(), O_RDWR | O_APPEND | O_CLOEXEC));
  if (!file_ || ::flock(file_.get(), LOCK_EX) != 0) return io::system_error("open", path_);
  Status status = catch_up();
  if (status) status = work(register_);
  ::flock(file_.get(), LOCK_UN);
  return status;
}

Status RegisterFile::catch_up() {
  struct stat found{};
  if (::fstat(file_.get(), &found) != 0) return io::system_error("read", path_);
  if (found.st_nlink == 0 || found.st_size < read_bytes_)
    return Error{Code::corrupt, path_ + " was replaced while in use: restart edgelog-enrol"};
  std::string text(static_cast<std::size_t>(found.st_size - read_bytes_), '\0');
  if (::pread(file_.get(), text.data(), text.size(), read_bytes_) != std::ssize(text))
    return io::system_error("read", path_);
  std::string_view rest = text;
  for (std::size_t end = 0; (end = rest.find('\n')) != std::string_view::npos; rest.remove_prefix(end + 1)) {
    const std::string_view line = rest.substr(0, end), fact = line.substr(std::min(fact_at, end));
    if (read_lines_ == 0 && line != register_header) break;
    // Skipping the line could let a revoked site in again.
    if (read_lines_ > 0 && line != line_of(fact))
      return Error{Code::corrupt, fmt::format("{}:{}: damaged; restore the file, or delete that line: other servers "
                                              "send it again",
                                              path_, read_lines_ + 1)};
    if (read_lines_++ > 0) register_.add(Fact(fact));
    read_bytes_ += static_cast<off_t>(end + 1);
  }
  if (read_lines_ == 0)
    return Error{Code::unsupported, fmt::format("{}: expected \"{}\" in the first line; is it from a newer version?",
                                                path_, register_header)};
  // A writer died in mid-line, before it confirmed anything.
  if (!rest.empty() && ::ftruncate(file_.get(), read_bytes_) != 0) return io::system_error("truncate", path_);
  return Ok{};
}

Status RegisterFile::append(const std::vector<Fact>& facts) {
  std::string text;
  for (const Fact& fact : facts) {
    if (fact.find('\n') != std::string::npos) return Error{Code::invalid, "expected a fact of one line"};
    if (!register_.has(fact)) text += line_of(fact) + "\n";
  }
  if (text.empty()) return Ok{};
  Status status = io::write_all(file_.get(), text, path_);
  if (status && ::fdatasync(file_.get()) != 0) status = io::system_error("sync", path_);
  if (status) return catch_up();
  if (::ftruncate(file_.get(), read_bytes_) != 0) return io::system_error("truncate", path_);
  return status;
}

}  // namespace edgelog::enrol
