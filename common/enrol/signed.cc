#include "common/enrol/signed.h"

#include "common/text/base64.h"
#include "common/text/strings.h"

namespace edgelog::enrol {
namespace {

constexpr std::string_view signed_prefix = "edgelog signed 1 ";

std::string covered_text(std::string_view document) { return std::string(signed_prefix).append(document); }

}  // namespace

std::string sign_document(const Key& authority, std::string_view document) {
  const std::string signature = authority.sign(covered_text(document));
  return std::string(signed_prefix).append(text::base64(as_bytes(signature))).append(1, '\n').append(document);
}

std::optional<std::string_view> verified_document(const Key& authority, std::string_view signed_text) {
  const std::string_view head = text::take_until(signed_text, '\n');
  const auto signature =
      head.starts_with(signed_prefix) ? text::from_base64(head.substr(signed_prefix.size())) : std::nullopt;
  if (!signature || !authority.has_signed(covered_text(signed_text), *signature)) return std::nullopt;
  return signed_text;
}

std::string_view unverified_document(std::string_view signed_text) {
  text::take_until(signed_text, '\n');
  return signed_text;
}

}  // namespace edgelog::enrol
