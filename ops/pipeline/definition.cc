#include "ops/pipeline/definition.h"

#include "common/base/bytes.h"
#include "common/enrol/signed.h"
#include "common/fleet/records.h"
#include "common/io/files.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/json/writer.h"
#include "common/text/base64.h"

namespace edgelog::pipeline {
namespace {

std::string retentions_json(const Retentions& retentions) {
  json::Builder out;
  for (const auto& [name, ms] : retentions) out.integer(name, ms);
  return out.json();
}

Retentions retentions_in(const json::Object& object) {
  Retentions retentions;
  for (const json::Field& field : object) retentions[std::string(field.name)] = object.integer(field.name);
  return retentions;
}

std::vector<std::string> quoted_names(const std::set<std::string>& names) {
  std::vector<std::string> quoted;
  quoted.reserve(names.size());
  for (const std::string& name : names) quoted.push_back(json::quoted(name));
  return quoted;
}

void add_memory(json::Builder& out, const Memory& memory) {
  std::vector<std::string> jobs;
  jobs.reserve(memory.former_jobs.size());
  for (const JobFile& job : memory.former_jobs)
    jobs.push_back(json::Builder().text("path", job.path).text("text", job.text).json());
  out.array("stated", quoted_names(memory.stated)).array("left", quoted_names(memory.left)).array("former_jobs", jobs);
}

Memory memory_in(const json::Object& fields) {
  Memory memory;
  for (const json::Value& name : fields.array("stated")) memory.stated.emplace(name.text);
  for (const json::Value& name : fields.array("left")) memory.left.emplace(name.text);
  for (const json::Value& value : fields.array("former_jobs"))
    if (const auto job = json::Object::parse(value.raw))
      memory.former_jobs.push_back({job->text("path"), job->text("text")});
  return memory;
}

// Files are in base 64, because a CSV table may have any encoding.
json::Builder& add_content(json::Builder& out, const Definition& definition) {
  json::Builder files;
  for (const auto& [path, bytes] : definition.files) files.text(path, text::base64(as_bytes(bytes)));
  out.raw("files", files.json()).raw("lake", retentions_json(definition.lake));
  return out.raw("former_lake", retentions_json(definition.former_lake));
}

}  // namespace

std::string Definition::digest() const {
  json::Builder content;
  return fleet::short_hash(add_content(content, *this).json());
}

std::string Definition::file(const std::string& path) const {
  const auto found = files.find(path);
  return found == files.end() ? "" : found->second;
}

Files Definition::query_files() const {
  Files found;
  for (const auto& [path, bytes] : files)
    if (path.starts_with(queries_prefix)) found[path.substr(queries_prefix.size())] = bytes;
  return found;
}

bool is_definition_path(std::string_view path) {
  constexpr std::size_t name_bytes_max = 210;
  if (!path.starts_with(queries_prefix)) return path == connect_file || path == logins_file;
  const std::string_view name = path.substr(queries_prefix.size());
  return !name.empty() && name.size() <= name_bytes_max && !name.starts_with('.') &&
         name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
}

std::string encode(const Definition& definition) {
  json::Builder out;
  out.integer("v", 1).text("kind", "pipeline").integer("serial", definition.serial).text("author", definition.author);
  add_memory(out.array("topics", quoted_names(definition.topics)), definition.memory);
  return add_content(out.text("digest", definition.digest()), definition).json();
}

std::optional<Definition> decode_record(std::string_view signed_text) {
  const auto fields = json::Object::parse(enrol::unverified_document(signed_text));
  if (!fields || fields->integer("v") != 1 || fields->text("kind") != "pipeline") return std::nullopt;
  Definition definition{.serial = fields->integer("serial"),
                        .author = fields->text("author"),
                        .lake = retentions_in(fields->object("lake")),
                        .former_lake = retentions_in(fields->object("former_lake")),
                        .memory = memory_in(*fields)};
  for (const auto& [path, encoded] : fields->object("files").texts()) {
    auto bytes = text::from_base64(encoded);
    if (!bytes || !is_definition_path(path)) return std::nullopt;
    definition.files[path] = std::move(*bytes);
  }
  for (const json::Value& name : fields->array("topics")) definition.topics.emplace(name.text);
  if (definition.digest() != fields->text("digest")) return std::nullopt;
  return definition;
}

std::optional<Definition> verified_record(const enrol::Key& authority, std::string_view signed_text) {
  return enrol::verified_document(authority, signed_text) ? decode_record(signed_text) : std::nullopt;
}

Result<enrol::Key> read_authority(const std::string& path) {
  const auto pem = TAKE(io::read_file(path));
  const auto certificate = enrol::Certificate::from_pem(pem);
  if (!certificate) return Error{Code::corrupt, path + ": expected the certificate of the sites' CA"};
  return certificate->key();
}

std::string stored_record_path(const std::string& data) { return data + "/pipeline/record"; }

}  // namespace edgelog::pipeline
