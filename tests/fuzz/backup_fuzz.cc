// A backup file, from its first byte to the plan of its restore. A checksum would stop almost any mutation, so an input
// that is no backup file is read as frames without checksums: a kind, a length of two bytes, and the payload.
#include <sstream>

#include "cloud-broker/restore/plan.h"
#include "common/record/crc32c.h"

namespace {

using namespace edgelog;

std::string with_checksums(Bytes frames) {
  std::string file(restore::archive_first_line);
  std::uint32_t checksum = 0;
  const auto add = [&](Bytes bytes) {
    std::array<std::byte, sizeof checksum> stored{};
    store_big(stored.data(), checksum = record::crc32c(bytes, checksum));
    file.append(as_text(bytes)).append(as_text(stored));
  };
  while (frames.size() >= 3) {
    const std::size_t size = std::min<std::size_t>(load_big<std::uint16_t>(frames.data() + 1), frames.size() - 3);
    std::array<std::byte, 5> head{frames[0]};
    store_big(head.data() + 1, static_cast<std::uint32_t>(size));
    add(head);
    add(frames.subspan(3, size));
    frames = frames.subspan(3 + size);
  }
  return file;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const Bytes input(reinterpret_cast<const std::byte*>(data), size);
  const bool is_file = as_text(input).starts_with(restore::archive_magic);
  std::istringstream in(is_file ? std::string(as_text(input)) : with_checksums(input));
  restore::Outline outline;
  const auto add = [&outline](const restore::Frame& frame, std::int64_t) { return outline.add(frame); };
  if (restore::read_archive(in, "input", add)) restore::make_plan({&outline}, {}, "generation");
  return 0;
}
