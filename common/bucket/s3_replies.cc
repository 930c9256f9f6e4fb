#include "common/bucket/s3_replies.h"

#include <expat.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::bucket {
namespace {

constexpr std::size_t xml_bytes_max = 16 << 20, xml_path_max = 200;

// Each element as it ends, with its path and text: {"/Error/Code", "NoSuchKey"}. Empty if the XML is malformed.
Pairs elements_of(std::string_view xml) {
  struct State {
    std::string path, text;
    Pairs elements;
  } state;
  if (xml.size() > xml_bytes_max) return {};
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate(nullptr), XML_ParserFree);
  XML_SetUserData(parser.get(), &state);
  XML_SetElementHandler(
      parser.get(),
      [](void* data, const char* name, const char**) {
        State& at = *static_cast<State*>(data);
        (at.path += '/') += name;
        at.text.clear();
      },
      [](void* data, const char*) {
        State& at = *static_cast<State*>(data);
        if (at.path.size() <= xml_path_max) at.elements.emplace_back(at.path, std::exchange(at.text, {}));
        at.path.erase(at.path.rfind('/'));
      });
  XML_SetCharacterDataHandler(parser.get(), [](void* data, const char* text, int size) {
    static_cast<State*>(data)->text.append(text, static_cast<std::size_t>(size));
  });
  if (XML_Parse(parser.get(), xml.data(), static_cast<int>(xml.size()), 1) != XML_STATUS_OK) return {};
  return std::move(state.elements);
}

// A store's own words end up in logs and terminals.
std::string printable(std::string_view words) {
  std::string shown(words.substr(0, 200));
  std::replace_if(shown.begin(), shown.end(), [](unsigned char c) { return c < ' ' || c >= 0x7f; }, ' ');
  return shown;
}

struct Complaint {
  std::string code, message, region;

  bool is(std::initializer_list<std::string_view> codes) const {
    return std::find(codes.begin(), codes.end(), code) != codes.end();
  }
  bool says(std::string_view words) const { return text::lower_case(message).find(words) != std::string::npos; }
};

Complaint complaint_in(const Reply& reply) {
  Complaint complaint{"", "", printable(reply.header("x-amz-bucket-region"))};
  for (const auto& [path, value] : elements_of(reply.body)) {
    if (path == "/Error/Code") complaint.code = printable(value);
    if (path == "/Error/Message") complaint.message = printable(value);
    if (path == "/Error/Region") complaint.region = printable(value);
  }
  return complaint;
}

Kind kind_of(const Reply& reply, const Complaint& complaint, WallMillis now) {
  const int status = reply.status;
  const WallMillis their_time = reply.time_in("date");
  const bool skewed = their_time.value() > 0 && std::abs(their_time.value() - now.value()) > to_millis(seconds(900));
  if (complaint.is({"NoSuchKey"})) return Kind::missing;
  // A bare 404 may come from any web server, so it never proves that an object is gone.
  if (status == 404) return Kind::missing_bucket;
  if (status == 412 || status == 304) return Kind::condition_failed;
  if (status == 507 || complaint.is({"QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded"}) ||
      (status == 403 && complaint.says("quota")))
    return Kind::full;
  if (status == 429 || status == 408 ||
      complaint.is({"SlowDown", "RequestTimeout", "ConditionalRequestConflict", "OperationAborted", "BadDigest"}))
    return Kind::transient;
  if (status >= 500 && status != 501) return Kind::unknown_outcome;
  if (complaint.is({"RequestTimeTooSkewed"}) || ((status == 400 || status == 403) && skewed)) return Kind::clock_skew;
  if (complaint.is({"PermanentRedirect", "TemporaryRedirect", "AuthorizationHeaderMalformed", "InvalidRegion",
                    "IllegalLocationConstraintException"}))
    return Kind::wrong_region;
  if (status == 401 || status == 403 || complaint.is({"ExpiredToken", "InvalidToken", "InvalidAccessKeyId"}))
    return Kind::wrong_keys;
  return Kind::refused;
}

std::string remedy_for(Kind kind, const Complaint& complaint, const Settings& settings) {
  switch (kind) {
    case Kind::missing_bucket: return "create the bucket, or correct url and endpoint";
    case Kind::full: return "give the bucket more space or a higher quota";
    case Kind::clock_skew: return "set the clocks of this machine and of the store right";
    case Kind::wrong_region:
      if (complaint.region.empty() || complaint.region == settings.region)
        return fmt::format("set region to the bucket's own instead of \"{}\"", settings.region);
      return fmt::format("set region = \"{}\"", complaint.region);
    case Kind::wrong_keys:
      return fmt::format("check the keys in {}, and that they may put, get, list and delete there",
                         settings.credentials_file);
    case Kind::refused: return "check that endpoint is the address of an S3 service";
    default: return "";
  }
}

Failure failure_without_answer(const Reply& reply, std::string_view call, bool may_have_written) {
  const std::string cause = fmt::format("{}: {}", call, printable(reply.reason));
  if (may_have_written) return {Kind::unknown_outcome, cause};
  switch (reply.problem) {
    case Reply::Problem::cancelled: return {Kind::cancelled, cause};
    case Reply::Problem::certificate:
      return {Kind::refused, cause, "set ca_file to the authority that signed the store's certificate"};
    case Reply::Problem::too_large: return {Kind::refused, fmt::format("{}: the answer exceeds 1 GiB", call)};
    default: return {Kind::transient, cause, "check that the store runs, and that endpoint is right"};
  }
}

}  // namespace

Failure failure_of(const Reply& reply, std::string_view call, const Settings& settings, WallMillis now) {
  const bool writes = call.starts_with("PUT") || call.starts_with("DELETE");
  if (reply.problem != Reply::Problem::none) return failure_without_answer(reply, call, writes && reply.sends > 0);
  const Complaint complaint = complaint_in(reply);
  Kind kind = kind_of(reply, complaint, now);
  if (kind == Kind::unknown_outcome && !writes) kind = Kind::transient;
  // The first copy of a repeated request may have been carried out, and may be the reason why the second failed.
  if (writes && reply.sends > 1 && (kind == Kind::condition_failed || kind == Kind::transient))
    kind = Kind::unknown_outcome;
  std::string cause = fmt::format("{}: {}", call, reply.status);
  if (!complaint.code.empty()) cause += " " + complaint.code;
  if (!complaint.message.empty()) cause += fmt::format(" ({})", complaint.message);
  return {kind, std::move(cause), remedy_for(kind, complaint, settings)};
}

std::string bare_etag(std::string_view quoted) {
  std::string tag = printable(quoted);
  std::erase(tag, '"');
  return tag;
}

std::optional<Page> parse_listing(std::string_view xml, std::string_view prefix) {
  const Pairs elements = elements_of(xml);
  if (elements.empty() || elements.back().first != "/ListBucketResult") return std::nullopt;
  Page page;
  Info info;
  bool truncated = false;
  for (const auto& [path, value] : elements) {
    if (path == "/ListBucketResult/IsTruncated") truncated = value == "true";
    if (path == "/ListBucketResult/Contents/Key" && value.starts_with(prefix)) info.key = value.substr(prefix.size());
    if (path == "/ListBucketResult/Contents/Size") info.size = text::number_in<std::uint64_t>(value);
    if (path == "/ListBucketResult/Contents/ETag") info.etag = bare_etag(value);
    if (path == "/ListBucketResult/Contents/LastModified")
      if (const auto time = text::parse_iso8601(value)) info.modified = WallMillis{time->wall().value() / 1000 * 1000};
    if (path != "/ListBucketResult/Contents") continue;
    page.next = info.key;
    if (is_valid_key(info.key)) page.objects.push_back(info);
    info = {};
  }
  if (truncated && page.next.empty()) return std::nullopt;
  if (!truncated) page.next.clear();
  std::sort(page.objects.begin(), page.objects.end(), [](const Info& a, const Info& b) { return a.key < b.key; });
  return page;
}

}  // namespace edgelog::bucket
