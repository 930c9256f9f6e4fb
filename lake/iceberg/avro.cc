#include "lake/iceberg/avro.h"

#include "common/base/hash.h"

namespace edgelog::lake::avro {
namespace {

constexpr std::string_view container_magic = "Obj\x01";
constexpr std::size_t marker_bytes = 16;

}  // namespace

std::string container(const std::map<std::string, std::string>& header, std::size_t count, std::string_view records) {
  std::string file(container_magic), marker;
  put_signed(file, std::ssize(header));
  for (const auto& [name, value] : header) {
    put_bytes(file, name);
    put_bytes(file, value);
  }
  put_signed(file, 0);
  put_little(marker, fnv1a(records));  // The marker only has to be absent from the records.
  put_little(marker, fnv1a(file));
  file += marker;
  if (count == 0) return file;
  put_signed(file, static_cast<std::int64_t>(count));
  put_bytes(file, records);
  return file + marker;
}

std::size_t open_container(Cursor& file) {
  file.expect(file.take(container_magic.size()) == container_magic);
  for (std::int64_t left = file.take_signed(); left > 0 && file.sound(); --left) {
    take_bytes(file);
    take_bytes(file);
  }
  file.expect(file.take_signed() == 0);
  const std::string_view marker = file.take(marker_bytes);
  if (file.rest().empty()) return 0;
  const auto count = static_cast<std::size_t>(file.take_signed());
  const std::string_view records = take_bytes(file);
  if (!file.expect(file.rest() == marker && count <= records.size())) return 0;
  file = Cursor(records);
  return count;
}

}  // namespace edgelog::lake::avro
