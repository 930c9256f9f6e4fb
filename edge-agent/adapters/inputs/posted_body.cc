#include "edge-agent/adapters/inputs/posted_body.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/encoding.h"
#include "edge-agent/adapters/inputs/json_documents.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t split_step_bytes = 64 << 10;
constexpr std::size_t repeated_members_bytes_max = 4 << 20;

bool looks_like_json(std::string_view text) { return trim_payload(text).substr(0, 1).find_first_of("{[\x1e") == 0; }

bool is_utf16(std::string_view text) { return text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"); }

bool is_file_type(std::string_view type) {
  return type.starts_with("image/") || type.starts_with("video/") || type.starts_with("audio/") ||
         type == "application/octet-stream" || type == "application/pdf";
}

// Many devices give their JSON part no type, or that of any file.
bool is_json_part(const BodyPart& part) {
  if (media_type(part.content_type).find("json") != std::string::npos) return true;
  if (part.filename.ends_with(".json") || part.filename.ends_with(".jsonl")) return true;
  const std::string_view text = trim_payload(part.content);
  const std::size_t name = text.find_first_not_of("{[ \t\r\n");
  return name != std::string_view::npos && text[name] == '"' && text.find('{') < name && is_one_value(text);
}

void append_file(std::string& json, const BodyPart& file) {
  json += '{';
  for (const auto& [name, text] :
       {std::pair{"name", file.name}, {"filename", file.filename}, {"content_type", file.content_type}}) {
    if (text.empty() || !is_utf8(text)) continue;
    append_json_string(json += fmt::format("\"{}\":", name), text);
    json += ',';
  }
  const std::string encoded = base64(as_bytes(file.content));
  json += fmt::format("\"bytes\":{},\"base64\":\"", file.content.size());
  json.reserve(json.size() + encoded.size() + 8);
  json.append(encoded).append("\"}");
}

// Every value is a string, so that 007 stays 007. A name that comes several times gets a list.
Result<std::string> members_of_form(const FormFields& fields) {
  std::string json;
  for (auto field = fields.begin(); field != fields.end(); ++field) {
    if (!is_utf8(field->first) || !is_utf8(field->second))
      return Error{Code::invalid, "a form field is not UTF-8; name its charset in Content-Type"};
    const auto same = [&](const auto& other) { return other.first == field->first; };
    if (std::any_of(fields.begin(), field, same)) continue;
    const bool list = std::any_of(field + 1, fields.end(), same);
    append_json_string(json += json.empty() ? "" : ",", field->first);
    json += list ? ":[" : ":";
    for (auto value = field; value != fields.end(); value = std::find_if(value + 1, fields.end(), same))
      append_json_string(json += value == field ? "" : ",", value->second);
    json += list ? "]" : "";
  }
  return json;
}

}  // namespace

Status PostedBody::read(const http::Request& request) {
  const std::string_view body = request.body, content_type = request.header("content-type");
  const std::string type = media_type(content_type);
  const TopicRule* rule = options_.rule;
  if (rule == nullptr || rule->binary || rule->sparkplug || !rule->columns.empty()) {
    add(body);
    return Ok{};
  }
  if (body.empty() && !request.raw_query.empty()) return read_fields(request.raw_query, content_type);
  if (type.starts_with("multipart/")) return read_parts(body, content_type);
  // `curl -d` and many devices label JSON as a form.
  if (type == "application/x-www-form-urlencoded" && !looks_like_json(body) && body.find('=') != std::string_view::npos)
    return read_fields(trim_payload(body), content_type);
  if (is_file_type(type) && !(looks_like_json(body) && is_utf8(body))) {
    append_file(texts_.emplace_back(), {{}, {}, content_type, body});
    add(texts_.back());
    return Ok{};
  }
  TRY(read_json(in_utf8(body, content_type)));
  if (type.find("json") != std::string::npos)
    for (Payload& payload : payloads_) payload.json = true;
  return Ok{};
}

// Text that is neither UTF-8 nor in the charset that it names stays as it is, and is refused later.
std::string_view PostedBody::in_utf8(std::string_view text, std::string_view content_type) {
  const std::string charset(header_parameter(content_type, "charset"));
  if (charset.empty() || is_utf8(text)) return text;
  auto encoding = text::Encoding::named(charset);
  std::string converted;
  return encoding && encoding->decode(text, converted) == text.size() ? keep(std::move(converted)) : text;
}

Status PostedBody::read_fields(std::string_view text, std::string_view content_type) {
  auto fields = read_form(text);
  if (!fields) return Error{Code::invalid, fmt::format("the form has more than {} fields", form_fields_max)};
  for (auto& [name, value] : *fields) {
    name = std::string(in_utf8(name, content_type));
    value = std::string(in_utf8(value, content_type));
  }
  const auto members = members_of_form(*fields);
  return members ? add_members(*members) : members.error();
}

Status PostedBody::read_parts(std::string_view body, std::string_view content_type) {
  const auto parts = read_multipart(body, header_parameter(content_type, "boundary"));
  if (!parts || parts->empty())
    return Error{Code::invalid,
                 fmt::format("expected 1 to {} parts, each closed by the boundary in Content-Type", form_fields_max)};
  FormFields fields;
  std::vector<BodyPart> files;
  for (const BodyPart& part : *parts) {
    const std::string type = media_type(part.content_type);
    if (is_json_part(part))
      TRY(read_json(in_utf8(part.content, part.content_type)));
    else if (type.ends_with("xml") || (part.filename.empty() && !is_file_type(type)))
      fields.emplace_back(part.name.empty() ? "value" : part.name, in_utf8(part.content, part.content_type));
    else
      files.push_back(part);
  }
  auto members = members_of_form(fields);
  if (!members) return std::move(members).error();
  const bool only_files = payloads_.empty() && fields.empty();
  if (!files.empty() && (options_.keep_files || only_files)) {
    *members += members->empty() ? "\"files\":[" : ",\"files\":[";
    for (const BodyPart& file : files) append_file(*members += members->ends_with('[') ? "" : ",", file);
    *members += ']';
  } else {
    files_skipped_ = files.size();
  }
  return members->empty() ? Ok{} : add_members(*members);
}

// Adds them to every object so far; without any, they make one.
Status PostedBody::add_members(const std::string& members) {
  if (payloads_.empty()) add("{}");
  if ((payloads_.size() - 1) * members.size() > repeated_members_bytes_max)
    return Error{Code::invalid, "the fields and files are too large to be added to each of the JSON objects"};
  for (Payload& payload : payloads_) {
    std::string_view open = trim_payload(as_text(payload.bytes));
    if (!open.starts_with('{') || !open.ends_with('}')) continue;
    open = trim_payload(open.substr(0, open.size() - 1));
    std::string& joined = texts_.emplace_back();
    joined.reserve(open.size() + members.size() + 2);
    payload.bytes = as_bytes(joined.append(open).append(open == "{" ? "" : ",").append(members).append("}"));
  }
  return Ok{};
}

Status PostedBody::read_json(std::string_view text) {
  if (is_utf16(text)) return split(text);
  const std::string_view value = trim_payload(text);
  if (looks_like_json(value) && !is_one_value(value)) return split(text);
  if (!value.starts_with('[') || !value.ends_with(']') || options_.rule->takes_lists()) {
    add(text);
    return Ok{};
  }
  for (const std::string_view element : elements_of(value, messages_per_delivery_max + 1))
    if (payloads_.size() <= messages_per_delivery_max) add(element);
  return Ok{};
}

// Stops once there are more documents than the intake takes.
Status PostedBody::split(std::string_view text) {
  JsonDocuments documents(options_.message_bytes_max, false);
  for (bool ended = false; !ended; text.remove_prefix(std::min(text.size(), split_step_bytes))) {
    ended = text.empty();
    if (ended)
      documents.end();
    else
      documents.feed(text.substr(0, split_step_bytes));
    while (const JsonDocument* document = documents.next()) {
      if (payloads_.size() > messages_per_delivery_max) return Ok{};
      payloads_.push_back({as_bytes(keep(document->text)), document->bytes, true});
    }
  }
  if (documents.cut_off()) return Error{Code::invalid, "the array has no closing ]"};
  return Ok{};
}

}  // namespace edgelog::agent
