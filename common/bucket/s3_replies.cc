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

std::string xml_text(std::string_view plain) {
  std::string escaped;
  for (const char c : plain) escaped += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c);
  return escaped;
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
      return fmt::format(
          "check the keys in {}, and that they may put, get, list and delete there",
          settings.credentials_file.empty() ? "the output of credentials_command" : settings.credentials_file);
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

std::optional<Listing> parse_listing(std::string_view xml, std::string_view prefix) {
  const Pairs elements = elements_of(xml);
  if (elements.empty() || elements.back().first != "/ListBucketResult") return std::nullopt;
  Page page;
  Info info;
  bool truncated = false;
  std::string token;
  for (const auto& [path, value] : elements) {
    if (path == "/ListBucketResult/IsTruncated") truncated = value == "true";
    if (path == "/ListBucketResult/NextContinuationToken") token = value;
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
  if (truncated && page.next.empty() && token.empty()) return std::nullopt;
  if (!truncated) page.next.clear();
  std::sort(page.objects.begin(), page.objects.end(), [](const Info& a, const Info& b) { return a.key < b.key; });
  return Listing{std::move(page), truncated ? token : ""};
}

std::optional<VersionPage> parse_versions(std::string_view xml) {
  constexpr std::string_view root = "/ListVersionsResult";
  const Pairs elements = elements_of(xml);
  if (elements.empty() || elements.back().first != root) return std::nullopt;
  VersionPage page;
  // Only a store's own word that a version is not the latest may lead to its deletion.
  const ObjectVersion unread{.is_latest = true};
  ObjectVersion version = unread;
  bool truncated = false;
  for (const auto& [whole_path, value] : elements) {
    const std::string_view path = std::string_view(whole_path).substr(root.size());
    if (path == "/IsTruncated") truncated = value == "true";
    if (path == "/NextKeyMarker" && !value.empty()) page.next_query += "&key-marker=" + percent_encode(value, false);
    if (path == "/NextVersionIdMarker" && !value.empty())
      page.next_query += "&version-id-marker=" + percent_encode(value, false);
    if (path == "/Version/Key" || path == "/DeleteMarker/Key") version.key = value;
    if (path.ends_with("/VersionId")) version.id = value;
    if (path.ends_with("/IsLatest")) version.is_latest = value != "false";
    if (path != "/Version" && path != "/DeleteMarker") continue;
    version.is_marker = path == "/DeleteMarker";
    if (version.id.empty() && (version.is_marker || !version.is_latest)) return std::nullopt;
    page.versions.push_back(std::exchange(version, unread));
  }
  if (truncated && page.next_query.empty()) return std::nullopt;
  if (!truncated) page.next_query.clear();
  return page;
}

std::string deletion_request(std::span<const ObjectVersion> versions) {
  std::string xml = "<Delete><Quiet>true</Quiet>";
  for (const ObjectVersion& version : versions)
    xml += fmt::format("<Object><Key>{}</Key><VersionId>{}</VersionId></Object>", xml_text(version.key),
                       xml_text(version.id));
  return xml + "</Delete>";
}

std::optional<Failure> deletion_failure(std::string_view xml) {
  const Pairs elements = elements_of(xml);
  if (elements.empty() || elements.back().first != "/DeleteResult")
    return Failure{Kind::transient, "the store did not confirm it"};
  for (const auto& [path, code] : elements)
    if (path == "/DeleteResult/Error/Code" && code != "NoSuchKey" && code != "NoSuchVersion")
      return Failure{code == "InternalError" || code == "SlowDown" ? Kind::transient : Kind::refused, printable(code)};
  return std::nullopt;
}

bool expires_old_versions(std::string_view xml, std::string_view prefix) {
  bool expires = false, applies = true;
  for (const auto& [path, value] : elements_of(xml)) {
    if (path.ends_with("/NoncurrentVersionExpiration/NoncurrentDays")) expires = true;
    if ((path.ends_with("/Rule/Status") && value != "Enabled") ||
        (path.ends_with("/Prefix") && !prefix.starts_with(value)) || path.ends_with("/Tag/Key") ||
        path.ends_with("/NewerNoncurrentVersions"))
      applies = false;
    if (!path.ends_with("/Rule")) continue;
    if (expires && applies) return true;
    expires = false;
    applies = true;
  }
  return false;
}

}  // namespace edgelog::bucket
