#include "cli/backup/age.h"

#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <istream>
#include <utility>

#include "common/io/child.h"
#include "common/io/files.h"

namespace edgelog::backup {
namespace {

using AgeChunk = std::array<char, 64 << 10>;

class DescriptorBuffer : public std::streambuf {
 public:
  explicit DescriptorBuffer(int descriptor) : descriptor_(descriptor) {}

 private:
  int_type underflow() override {
    const ssize_t got = ::read(descriptor_, chunk_.data(), chunk_.size());
    if (got <= 0) return traits_type::eof();
    setg(chunk_.data(), chunk_.data(), chunk_.data() + got);
    return traits_type::to_int_type(chunk_[0]);
  }

  const int descriptor_;
  AgeChunk chunk_{};
};

}  // namespace

Result<std::unique_ptr<Age>> Age::encrypt(const std::vector<std::string>& recipients) {
  std::vector<std::string> words{"age", "--encrypt"};
  for (const std::string& recipient : recipients) {
    // The program's error would repeat the key, and errors are stored and mailed.
    if (recipient.find("AGE-SECRET-KEY-") != std::string::npos || recipient.find("PRIVATE KEY") != std::string::npos)
      return Error{Code::invalid, "a private key belongs on no server; `age-keygen -y FILE` prints its public half"};
    const bool is_key = (recipient.starts_with("age1") || recipient.starts_with("ssh-")) && !io::file_exists(recipient);
    words.push_back((is_key ? "--recipient=" : "--recipients-file=") +
                    std::string(recipient == "-" ? "./-" : recipient));
  }
  auto age = std::make_unique<Age>();
  age->encrypts_ = true;
  TRY(age->start(std::move(words)));
  return age;
}

Status Age::decrypt(const std::string& path, const std::string& identity,
                    const std::function<Status(std::istream&)>& read) {
  if (std::error_code ignored; !std::filesystem::is_regular_file(identity, ignored))  // A pipe could not be read twice.
    return Error{Code::invalid, path + " is encrypted; name the file that holds its private key with --identity"};
  Age age;
  TRY(age.start({"age", "--decrypt", "--identity=" + identity, "--", path}));
  ::shutdown(age.socket_.get(), SHUT_WR);
  DescriptorBuffer buffer(age.socket_.get());
  std::istream in(&buffer);
  Status outcome = read(in);
  if (const Status ended = in.eof() ? age.await_exit() : Ok{}; !ended)
    return Error{Code::corrupt, path + " is damaged, or is for another key: " + ended.error().what};
  return outcome;
}

Age::~Age() {
  if (id_ == 0) return;
  ::kill(id_, SIGKILL);
  io::wait_for_exit(id_);
}

Status Age::start(std::vector<std::string> words) {
  std::array<int, 2> ends{};
  errors_ = io::OwnedDescriptor(::memfd_create("age", MFD_CLOEXEC));
  if (!errors_ || ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return io::system_error("start", "age");
  socket_ = io::OwnedDescriptor(ends[0]);
  const io::OwnedDescriptor of_child(ends[1]);
  const auto id = io::spawn(std::move(words), {of_child.get(), of_child.get(), errors_.get()});
  if (!id && id.error().code == Code::not_found)
    return Error{Code::io, "an encrypted backup needs the program age: sudo apt install age"};
  TRY(id);
  id_ = *id;
  return Ok{};
}

Result<bool> Age::read_some(const Sink& sink) {
  AgeChunk chunk{};
  const ssize_t got = ::read(socket_.get(), chunk.data(), chunk.size());
  if (got > 0) TRY(sink({chunk.data(), static_cast<std::size_t>(got)}));
  return got > 0 || (got < 0 && errno == EINTR);
}

Status Age::write(std::string_view plain, const Sink& sink) {
  while (!plain.empty()) {
    pollfd awaited{socket_.get(), POLLIN | POLLOUT, 0};
    if (::poll(&awaited, 1, -1) < 0 && errno != EINTR) return io::system_error("wait for", "age");
    const auto goes_on = TAKE((awaited.revents & ~POLLOUT) != 0 ? read_some(sink) : Result<bool>(true));
    if (!goes_on) {
      TRY(await_exit());
      return Error{Code::io, "age has ended before the backup did"};
    }
    const ssize_t sent = ::send(socket_.get(), plain.data(), plain.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) plain.remove_prefix(static_cast<std::size_t>(sent));
  }
  return Ok{};
}

Status Age::finish(const Sink& sink) {
  ::shutdown(socket_.get(), SHUT_WR);
  while (true) {
    const auto goes_on = TAKE(read_some(sink));
    if (!goes_on) return await_exit();
  }
}

// It only warns of a key that it leaves out, whose owner could then not open the backup.
Status Age::await_exit() {
  const bool has_succeeded = id_ != 0 && io::wait_for_exit(std::exchange(id_, 0)) == 0;
  std::array<char, 400> told{};
  const bool has_told = ::pread(errors_.get(), told.data(), told.size() - 1, 0) > 0;
  const std::string_view lines = told.data();
  const std::string first(lines.substr(0, lines.find('\n')));
  if (!has_succeeded) return Error{Code::io, has_told ? first : "age has failed"};
  if (!encrypts_ || !has_told) return Ok{};
  return Error{Code::invalid,
               first + ". Take that key out, or replace it by one of age, or of SSH with Ed25519 or RSA"};
}

}  // namespace edgelog::backup
