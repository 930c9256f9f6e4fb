#include "cli/fleet/given_sheet.h"

#include "common/csv/advice.h"
#include "common/csv/writer.h"
#include "common/io/files.h"
#include "common/text/encoding.h"

namespace edgelog::ops::cli {

std::string without_formula_guards(std::string_view cell) {
  constexpr std::size_t examined_bytes_max = 512;
  const auto needs_guard = [](std::string_view rest) {
    const std::string written = csv::Writer().text(rest).take();
    return !rest.starts_with('\'') && (written.starts_with('\'') || written.starts_with("\"'"));
  };
  std::string text;
  for (std::size_t at = 0; at < cell.size(); ++at) {
    const bool may_begin_cell = at == 0 || cell[at - 1] == ',' || cell[at - 1] == ';';
    if (cell[at] != '\'' || !may_begin_cell || !needs_guard(cell.substr(at + 1, examined_bytes_max))) text += cell[at];
  }
  return text;
}

Status read_sheet(const GivenSheet& sheet, std::vector<std::string> wanted,
                  const std::function<Status(csv::TableFile&)>& read) {
  auto bytes = io::read_file(sheet.path);
  if (!bytes) return Error{Code::invalid, bytes.error().what};
  const std::string name = sheet.encoding.value_or("");
  auto encoding = text::Encoding::named(name);
  if (!encoding && !name.empty()) return Error{Code::invalid, "--encoding: " + encoding.error().what};
  const csv::Form form{',', true, {}, std::move(wanted), true};
  auto table = csv::TableFile::open({sheet.path, std::make_shared<const std::string>(std::move(*bytes))}, form,
                                    encoding ? &*encoding : nullptr);
  const Status status = table ? read(*table) : table.error();
  if (status) return status;
  // The reader's advice is about settings that these files do not have.
  std::string what = csv::without(csv::bad_rows_advice, csv::without(csv::encoding_advice, status.error())).what;
  if (sheet.encoding && status.error().what.ends_with(csv::encoding_advice))
    what += ", or name its --encoding, such as windows-1252";
  return Error{Code::invalid, what};
}

}  // namespace edgelog::ops::cli
