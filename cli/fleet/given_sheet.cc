#include "cli/fleet/given_sheet.h"

#include <fmt/core.h>

#include "common/csv/advice.h"
#include "common/io/files.h"
#include "common/text/encoding.h"
#include "common/text/utf8.h"
#include "ops/adapters/terminal.h"

namespace edgelog::ops::cli {
namespace {

bool is_unicode(std::string_view bytes) {
  const bool has_mark =
      bytes.starts_with("\xef\xbb\xbf") || bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff");
  return has_mark || text::is_utf8(bytes) || bytes.find('\0') != std::string_view::npos;
}

}  // namespace

Status read_sheet(const std::string& path, std::vector<std::string> wanted, std::string_view texts,
                  const std::function<Status(csv::TableFile&)>& read) {
  auto bytes = io::read_file(path);
  if (!bytes) return Error{Code::invalid, bytes.error().what};
  // That is what Excel writes as "CSV" in western Europe and the Americas.
  auto western = text::Encoding::named("windows-1252");
  text::Encoding* const encoding = western && !is_unicode(*bytes) ? &*western : nullptr;
  if (encoding != nullptr)
    tell(fmt::format("{} is not UTF-8; reading it as windows-1252. If {} look wrong, save it as UTF-8.", path, texts));
  const csv::Form form{',', true, {}, std::move(wanted), true};
  auto table = csv::TableFile::open({path, std::make_shared<const std::string>(std::move(*bytes))}, form, encoding);
  const Status status = table ? read(*table) : table.error();
  if (status) return status;
  // The reader's advice is about settings that these files do not have.
  return Error{Code::invalid,
               csv::without(csv::bad_rows_advice, csv::without(csv::encoding_advice, status.error())).what};
}

}  // namespace edgelog::ops::cli
