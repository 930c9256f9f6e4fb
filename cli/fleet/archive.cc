#include "cli/fleet/archive.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "cli/fleet/site_table.h"
#include "common/enrol/signed.h"
#include "common/io/files.h"
#include "common/record/compress.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

constexpr std::size_t tar_block = 512, archives_max = 24;
constexpr std::string_view archive_folder = "edgelog-agent/", gzip_magic = "\x1f\x8b";

Error bad_archive(const std::string& path, std::string_view found) {
  return {Code::invalid,
          printable(fmt::format("{}: expected an archive from `./run package --portable`, but {}", path, found))};
}

std::string_view tar_text(std::string_view field) { return field.substr(0, field.find('\0')); }

std::uint64_t tar_number(std::string_view field) {
  std::uint64_t number = 0;
  field.remove_prefix(std::min(field.find_first_not_of(' '), field.size()));
  std::from_chars(field.data(), field.data() + field.size(), number, 8);
  return number;
}

// POSIX ustar. It ends with a block of zeros.
Result<release::Tree> files_of_tar(const std::string& path, std::string_view rest) {
  release::Tree files;
  while (rest.size() >= tar_block && rest[0] != '\0') {
    const std::string_view header = rest.substr(0, tar_block);
    rest.remove_prefix(tar_block);
    if (header.substr(257, 5) != "ustar") return bad_archive(path, "it is no tar file");
    const std::uint64_t bytes = tar_number(header.substr(124, 12));
    if (bytes > rest.size()) return bad_archive(path, "it is cut short");
    const auto size = static_cast<std::size_t>(bytes);
    const std::string_view name = tar_text(header.substr(0, 100)), content = rest.substr(0, size);
    rest.remove_prefix(std::min(rest.size(), (size + tar_block - 1) / tar_block * tar_block));
    if (header[156] == '5') continue;
    const std::string_view inner = name.starts_with(archive_folder) ? name.substr(archive_folder.size()) : "";
    const bool is_plain =
        header[156] == '0' && header[345] == '\0' && std::ssize(content) <= release::tree_file_bytes_max;
    const bool executable = (tar_number(header.substr(100, 8)) & 0100) != 0;
    if (!is_plain || !release::is_tree_path(inner) || files.size() == release::tree_files_max ||
        !files.emplace(inner, release::TreeFile{executable, std::string(content)}).second)
      return bad_archive(path, fmt::format("it has the entry \"{}\"", name));
  }
  if (rest.size() < tar_block) return bad_archive(path, files.empty() ? "it is no tar file" : "it is cut short");
  return files;
}

Result<fleet::Release> release_of_files(const std::string& path, const release::Tree& files) {
  const auto stated = files.find("release"), program = files.find("bin/edgelog-agent");
  if (stated == files.end()) return bad_archive(path, "it has no file `release`");
  if (program == files.end() || !program->second.executable) return bad_archive(path, "it has no program");
  std::map<std::string_view, std::string_view> values;
  for (std::string_view rest = stated->second.content; !rest.empty();) {
    std::string_view line = text::take_until(rest, '\n');
    const std::string_view name = text::take_until(line, '=');
    values[name] = line;
  }
  if (values["format"] != "1" || !fleet::is_version_number(values["version"]) || values["processor"].empty())
    return bad_archive(path, "this version cannot read its file `release`");
  const release::TreeDigest digest = release::digest_of(files);
  return fleet::Release{{std::string(values["version"]), text::number_in<std::int64_t>(values["built"])},
                        std::string(values["processor"]),
                        digest.sha256,
                        digest.bytes};
}

Status read_signature(Archive& archive) {
  const std::string path = archive.path + std::string(signature_suffix);
  if (!io::file_exists(path))
    return Error{
        Code::invalid,
        printable(fmt::format("{} is not signed: there is no {}; `edgelog fleet sign` writes it", archive.path, path))};
  const auto signed_text = TAKE(read_given_file(path));
  return take_signature(archive, signed_text);
}

}  // namespace

Result<Archive> parse_archive(const std::string& path, std::string_view bytes) {
  Buffer scratch;
  record::Decompressor decompressor;
  const auto tar = decompressor.decompress(bytes.starts_with(gzip_magic) ? record::Codec::gzip : record::Codec::none,
                                           as_bytes(bytes), static_cast<std::size_t>(release::tree_bytes_max), scratch);
  if (!tar) return bad_archive(path, tar.error().code == Code::full ? "it is too large" : "it is damaged or cut short");
  auto files = TAKE(files_of_tar(path, as_text(*tar)));
  auto stated = TAKE(release_of_files(path, files));
  return Archive{path, std::move(files), std::move(stated)};
}

Result<std::vector<Archive>> read_archives(const std::vector<std::string>& paths) {
  std::vector<Archive> archives;
  for (const std::string& path : paths) {
    if (path.ends_with(signature_suffix)) continue;
    if (archives.size() == archives_max) return Error{Code::invalid, "expected at most 24 archives"};
    const auto bytes = TAKE(read_given_file(path));
    auto archive = TAKE(parse_archive(path, bytes));
    archives.push_back(std::move(archive));
  }
  if (archives.empty()) return Error{Code::invalid, "expected the archives themselves, and got only their signatures"};
  return archives;
}

void sign_archive(Archive& archive, const enrol::Key& key) {
  archive.release.key = text::hex(key.fingerprint());
  archive.signed_release = enrol::sign_document(key, fleet::encode(archive.release));
}

Status take_signature(Archive& archive, std::string_view signed_text) {
  // A mail program or an editor may have changed the ends of its lines, or added a byte order mark.
  std::string plain(signed_text.substr(signed_text.starts_with("\xef\xbb\xbf") ? 3 : 0));
  std::erase(plain, '\r');
  plain.erase(plain.find_last_not_of('\n') + 1);
  const auto stated = fleet::decode_release(enrol::unverified_document(plain));
  if (stated) archive.release.key = stated->key;
  if (stated != archive.release)
    return Error{Code::invalid,
                 printable(fmt::format("{}{} is {}; if you trust the archive, sign it again with `edgelog fleet sign`",
                                       archive.path, signature_suffix,
                                       stated ? "the signature of other files" : "no signature"))};
  archive.signed_release = std::move(plain);
  return Ok{};
}

Result<UpgradeArchives> read_upgrade_archives(const std::vector<std::string>& paths) {
  auto all = TAKE(read_archives(paths));
  std::ranges::stable_sort(all, [](const Archive& one, const Archive& other) {
    return std::is_gt(fleet::compare(one.release.version, other.release.version));
  });
  const std::string number = all.front().release.version.number;
  UpgradeArchives sorted;
  for (Archive& archive : all) {
    const auto rival = std::ranges::find(sorted.newest, archive.release.processor,
                                         [](const Archive& one) { return one.release.processor; });
    const bool has_rival = rival != sorted.newest.end();
    if (has_rival && rival->release.version == archive.release.version &&
        rival->release.sha256 != archive.release.sha256)
      return Error{Code::invalid, printable(fmt::format("{} and {} have one version but differ; give one of them",
                                                        rival->path, archive.path))};
    const bool is_newest = !has_rival && archive.release.version.number == number;
    if (is_newest) TRY(read_signature(archive));
    (is_newest ? sorted.newest : sorted.older).push_back(std::move(archive));
  }
  return sorted;
}

}  // namespace edgelog::ops::cli
