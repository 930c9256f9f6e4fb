#include "lake/catalog/rest.h"

#include <fmt/ranges.h>

#include <set>

#include "common/base/log.h"
#include "common/json/writer.h"
#include "common/text/strings.h"
#include "lake/catalog/files.h"
#include "lake/iceberg/metadata.h"

namespace edgelog::catalog {
namespace {

constexpr const char* config_json =
    R"({"defaults":{},"overrides":{},"endpoints":["GET /v1/{prefix}/namespaces","GET /v1/{prefix}/namespaces/{namespace}",)"
    R"("GET /v1/{prefix}/namespaces/{namespace}/tables","GET /v1/{prefix}/namespaces/{namespace}/tables/{table}"]})";

http::Answer json_answer(std::string body) { return {200, "application/json", std::move(body)}; }

// The cause may name the bucket and its server, which are not the analyst's business.
http::Answer storage_problem(std::string_view cause) {
  LOG(warning, "catalog: {}", cause);
  return rest_error(503, "ServiceUnavailableException",
                    "The lake's storage cannot be read. The log of edgelog-connect says why.");
}

// PyIceberg and Spark split topics.building.doors at each dot, and send all but the last part as a nested namespace.
TableName table_named(std::string_view space, const std::string& last_part) {
  constexpr char between_parts = '\x1f';
  TableName table{std::string(text::take_until(space, between_parts)), {}};
  while (!space.empty()) table.name.append(text::take_until(space, between_parts)) += '.';
  table.name += last_part;
  return table;
}

// One request whose token is known.
struct RestCall {
  const http::Request& request;
  const Token& token;
  bucket::Bucket& store;
  const bucket::Limits& limits;
  const Settings& settings;

  http::Answer list_tables(const std::string& space) const;
  http::Answer load_table(const TableName& table) const;
  std::string file_access_json(const TableName& table) const;
};

http::Answer RestCall::list_tables(const std::string& space) const {
  const auto objects = bucket::list_all(store, space + "/", limits);
  if (!objects) return storage_problem(objects.error().text());
  std::set<std::string> identifiers;
  for (const bucket::Info& object : *objects) {
    std::string_view rest = std::string_view(object.key).substr(space.size() + 1);
    const TableName table{space, std::string(text::take_until(rest, '/'))};
    if (rest.ends_with(".metadata.json") && token.may_read(table))
      identifiers.insert(fmt::format(R"({{"namespace":["{}"],"name":"{}"}})", space, table.name));
  }
  return json_answer(fmt::format(R"({{"identifiers":[{}]}})", fmt::join(identifiers, ",")));
}

std::string RestCall::file_access_json(const TableName& table) const {
  if (!settings.serves_files) return "{}";
  const char* const scheme = settings.certificate_file.empty() ? "http" : "https";
  const std::string url = settings.url.empty() ? fmt::format("{}://{}", scheme, request.header("host")) : settings.url;
  const bucket::Credentials keys = token.keys_for(table);
  return fmt::format(R"({{"s3.endpoint":{},"s3.path-style-access":"true","s3.access-key-id":"{}",)"
                     R"("s3.secret-access-key":"{}","s3.region":"us-east-1","client.region":"us-east-1"}})",
                     json::quoted(url), keys.access_key, keys.secret_key);
}

http::Answer RestCall::load_table(const TableName& table) const {
  const auto absent = [&] {
    return rest_error(404, "NoSuchTableException",
                      fmt::format("There is no table {}.{} for this token.", table.space, table.name));
  };
  if (!token.may_read(table)) return absent();
  const auto newest = lake::load_newest(store, table.prefix(), limits);
  if (!newest) return storage_problem(newest.error().what);
  const std::optional<lake::Version>& version = *newest;
  if (!version) return absent();
  const std::string stored = lake::location_of(store, table.prefix());
  const std::string served = settings.serves_files ? served_location(stored, table) : stored;
  const auto string_begun_by = [](const std::string& text) {
    std::string quoted = json::quoted(text);
    quoted.pop_back();
    return quoted;
  };
  return json_answer(fmt::format(R"({{"metadata-location":{},"metadata":{},"config":{}}})",
                                 json::quoted(served + version->key.substr(table.prefix().size())),
                                 replace_all(version->json, string_begun_by(stored), string_begun_by(served)),
                                 file_access_json(table)));
}

}  // namespace

http::Answer rest_error(int status, std::string_view type, std::string_view message) {
  return {status, "application/json",
          fmt::format(R"({{"error":{{"message":{},"type":"{}","code":{}}}}})", json::quoted(message), type, status)};
}

http::Answer serve_rest(const http::Request& request, const Tokens& tokens, bucket::Bucket& store,
                        const bucket::Limits& limits, const Settings& settings, Reads& reads) {
  std::string_view secret = request.header("authorization");
  const Token* const token =
      text::lower_case(text::take_until(secret, ' ')) == "bearer" ? tokens.find(secret) : nullptr;
  if (!token)
    return rest_error(401, "NotAuthorizedException",
                      "The token is missing, wrong or revoked. Ask the operator for one.");
  const std::vector<std::string> path = text::split(request.rest, '/');
  if (path.size() == 1 && path[0] == "config") return json_answer(config_json);
  if (path.empty() || path.size() > 4 || path[0] != "namespaces" || (path.size() > 2 && path[2] != "tables"))
    return rest_error(404, "NotFoundException", "This catalog has only namespaces and tables.");
  if (path.size() == 1)
    return json_answer(request.parameter("parent").empty() ? R"({"namespaces":[["edgelog"],["topics"]]})"
                                                           : R"({"namespaces":[]})");
  const RestCall call{request, *token, store, limits, settings};
  if (path.size() == 4) {
    const TableName table = table_named(path[1], path[3]);
    http::Answer answer = call.load_table(table);
    if (answer.status == 200) reads.note(request, token->name, table, "opens");
    return answer;
  }
  if (path[1] != topics_space && path[1] != sites_table.space)
    return rest_error(404, "NoSuchNamespaceException", "The namespaces are topics and edgelog.");
  if (path.size() == 3) return call.list_tables(path[1]);
  return json_answer(fmt::format(R"({{"namespace":["{}"],"properties":{{}}}})", path[1]));
}

}  // namespace edgelog::catalog
