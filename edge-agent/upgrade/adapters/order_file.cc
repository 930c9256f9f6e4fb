#include "edge-agent/upgrade/adapters/order_file.h"

#include "common/enrol/signed.h"
#include "common/io/files.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/strings.h"

namespace edgelog::upgrade {

// A line of JSON, and then the order as it came.
std::optional<TakenOrder> read_order(const std::string& path) {
  const auto file = io::read_file(path);
  if (!file) return std::nullopt;
  std::string_view rest = *file;
  const auto head = json::Object::parse(text::take_until(rest, '\n'));
  auto order = fleet::decode_upgrade_order(enrol::unverified_document(rest));
  if (!head || head->integer("v") != 1 || !order) return std::nullopt;
  return TakenOrder{std::string(rest), std::move(*order), head->text("refusal"), head->integer("restarts"),
                    head->text("unfit_base")};
}

Status write_order(const std::string& path, const TakenOrder& taken) {
  const std::string head = json::Builder()
                               .integer("v", 1)
                               .text("refusal", taken.refusal)
                               .integer("restarts", taken.restarts)
                               .text("unfit_base", taken.unfit_base)
                               .json();
  return io::replace_file(path, head + '\n' + taken.signed_text);
}

}  // namespace edgelog::upgrade
