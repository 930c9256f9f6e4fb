#include "edge-agent/adapters/inputs/posted_body.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "common/text/encoding.h"
#include "common/text/utf8.h"
#include "edge-agent/adapters/inputs/json_documents.h"
#include "edge-agent/mapping/gap_record.h"
#include "edge-agent/mapping/payload_charset.h"
#include "edge-agent/mapping/payload_forms.h"
#include "edge-agent/mapping/payload_xml.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t split_step_bytes = 64 << 10;
constexpr std::size_t repeated_members_bytes_max = 4 << 20;
constexpr std::string_view form_media_type = "application/x-www-form-urlencoded";

bool looks_like_json(std::string_view text) { return trim_payload(text).substr(0, 1).find_first_of("{[\x1e") == 0; }

bool is_file(std::string_view type, std::string_view content) {
  if (type.starts_with("image/") || type.starts_with("video/") || type.starts_with("audio/") ||
      type == "application/octet-stream" || type == "application/pdf")
    return true;
  const bool is_text =
      type.starts_with("text/") || type.find("json") != std::string_view::npos || type.ends_with("xml");
  if (is_text || is_utf8(content) || text::mark_of(content) != nullptr || looks_like_json(content)) return false;
  if (!type.empty() && type != form_media_type) return true;
  // These two types say nothing. Text in another charset has no NUL, and gzip is JSON that lacks its Content-Encoding.
  return trim_payload(content).find('\0') != std::string_view::npos && !content.starts_with("\x1f\x8b");
}

bool announces_body(const http::Request& request) {
  return request.header("content-length").find_first_not_of('0') != std::string_view::npos ||
         !request.header("transfer-encoding").empty();
}

// `list` begins with [. As on other inputs, a list of numbers or strings is one value.
bool holds_objects(std::string_view list) { return trim_payload(list.substr(1)).substr(0, 1).find_first_of("{]") == 0; }

// Many devices give their JSON part no type, or that of any file.
bool is_json_part(const BodyPart& part) {
  if (media_type(part.content_type).find("json") != std::string::npos) return true;
  if (part.filename.ends_with(".json") || part.filename.ends_with(".jsonl")) return true;
  const std::string_view text = trim_payload(part.content);
  const std::size_t name = text.find_first_not_of("{[ \t\r\n");
  return name != std::string_view::npos && text[name] == '"' && text.find('{') < name && is_one_value(text);
}

// The boundary with which a multipart body begins and ends, or nothing. Some devices name another one, or none.
std::string_view boundary_in(std::string_view body) {
  const std::string_view text = trim_payload(body), line = text.substr(0, text.find_first_of("\r\n"));
  constexpr std::size_t line_max = 72;  // RFC 2046, 5.1.1
  if (!line.starts_with("--") || line.size() <= 2 || line.size() > line_max) return {};
  return text.ends_with(fmt::format("\n{}--", line)) ? line.substr(2) : std::string_view();
}

// The bytes that the text takes inside a JSON string.
std::size_t bytes_in_json(std::string_view text) {
  std::size_t bytes = text.size();
  for (const char c : text)
    if (c == '"' || c == '\\' || static_cast<unsigned char>(c) < ' ')
      bytes += std::string_view("\"\\\b\f\n\r\t").find(c) == std::string_view::npos ? 5 : 1;
  return bytes;
}

std::size_t bytes_in_json(const BodyPart& file) {
  return bytes_in_json(file.name) + bytes_in_json(file.filename) + bytes_in_json(file.content_type) +
         file.content.size() / 3 * 4;
}

// As much as a dead letter shows.
std::string_view beginning_of(std::string_view text) { return text.substr(0, dead_letter_payload_max); }

void keep_beginning(std::string& text) { text = text.substr(0, text::valid_utf8(beginning_of(text))); }

// Unless it is `whole`, the JSON has only the beginning of the file.
void append_file(std::string& json, const BodyPart& file, bool whole) {
  json += '{';
  for (const auto& [name, text] :
       {std::pair{"name", file.name}, {"filename", file.filename}, {"content_type", file.content_type}}) {
    if (text.empty() || !is_utf8(text) || (!whole && text != beginning_of(text))) continue;
    append_json_string(json += fmt::format("\"{}\":", name), text);
    json += ',';
  }
  const std::string encoded = base64(as_bytes(whole ? file.content : beginning_of(file.content)));
  json += fmt::format("\"bytes\":{},\"base64\":\"", file.content.size());
  json.reserve(json.size() + encoded.size() + 8);
  json.append(encoded).append("\"}");
}

// Every value is a string, so that 007 stays 007. A name that comes several times gets a list.
std::string members_of_form(const FormFields& fields) {
  std::string json;
  for (auto field = fields.begin(); field != fields.end(); ++field) {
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
  const TopicRule* rule = options_.rule;
  if (request.method == "GET" && announces_body(request))
    return Error{Code::invalid, "a GET request has a body; send it with POST"};
  if (rule == nullptr || rule->binary || rule->sparkplug || !rule->columns.empty()) {
    add(request.body);
    return Ok{};
  }
  TRY(read_request(request));
  for (Payload& payload : payloads_) payload.converted = true;
  if (too_large_bytes_ > 0)
    for (Payload& payload : payloads_) payload.whole_bytes = std::max(too_large_bytes_, payload.bytes.size() + 1);
  return Ok{};
}

// Escaping can make text six times as long. So the size is known first, and of a message that the mapping is going to
// refuse only the beginning is built.
bool PostedBody::exceeds_limit(std::size_t json_bytes) {
  const std::size_t for_lists = options_.rule->takes_lists() ? repeated_members_bytes_max : 0;
  if (json_bytes <= std::max(options_.message_bytes_max, dead_letter_payload_max) + for_lists) return false;
  too_large_bytes_ = std::max(too_large_bytes_, json_bytes);
  return true;
}

Status PostedBody::read_request(const http::Request& request) {
  const std::string_view body = request.body, content_type = request.header("content-type");
  const bool get = request.method == "GET";
  if (body.empty() && (get || !request.raw_query.empty())) return read_fields(request.raw_query, content_type);
  TRY(read_body(body, content_type));
  const bool with_query = options_.keep_query && !request.raw_query.empty() && !payloads_.empty();
  return with_query ? read_fields(request.raw_query, content_type) : Ok{};
}

void PostedBody::refuse(const http::Request& request, std::string why) {
  const std::string_view text = request.body.empty() ? request.raw_query : request.body;
  payloads_.assign(1, {.bytes = as_bytes(text), .fault = keep(std::move(why))});
  files_skipped_ = 0;
}

Status PostedBody::read_body(std::string_view body, std::string_view content_type) {
  const std::string type = media_type(content_type);
  const bool is_document = looks_like_json(body) || (options_.rule->xml && looks_like_xml(body));
  if (const std::string_view boundary = boundary_in(body); !boundary.empty()) return read_parts(body, boundary);
  if (type.starts_with("multipart/") && !is_document)
    return read_parts(body, header_parameter(content_type, "boundary"));
  const bool may_be_file = is_file(type, body);
  if (!may_be_file && type == form_media_type && is_form(body)) return read_fields(trim_payload(body), content_type);
  const std::string_view text = may_be_file && !is_document ? "" : in_utf8(body, content_type);
  if (options_.rule->xml && looks_like_xml(text)) return read_xml(text);
  if (may_be_file && !(looks_like_json(text) && (!has_misfit(text) || is_one_value(trim_payload(text))))) {
    const BodyPart file{{}, {}, type == form_media_type ? "" : content_type, body};
    append_file(texts_.emplace_back(), file, !exceeds_limit(bytes_in_json(file)));
    add(texts_.back());
    return Ok{};
  }
  TRY(read_json(text));
  if (type.find("json") != std::string::npos)
    for (Payload& payload : payloads_) payload.json = true;
  return Ok{};
}

// `curl -d` and many devices label everything as a form: JSON, XML, and an identifier in base64.
bool PostedBody::is_form(std::string_view body) const {
  const std::string_view text = trim_payload(body);
  const std::size_t equals = text.find('=');
  if (equals == std::string_view::npos || looks_like_json(text) || text.find_first_of("<\"") == 0) return false;
  if (text.find('\0') != std::string_view::npos) return false;
  const bool only_padding = text.find_first_not_of('=', equals) == std::string_view::npos;
  return !only_padding || (options_.rule->bare.empty() && !calls_it_a_string(*options_.rule, "value"));
}

// Each text passes here once.
std::string_view PostedBody::in_utf8(std::string_view text, std::string_view content_type) {
  std::string converted;
  const std::string_view utf8 =
      payload_text(text, options_.charset, converted, header_parameter(content_type, "charset"));
  return utf8.data() == text.data() ? text : keep(std::move(converted));
}

Status PostedBody::read_fields(std::string_view text, std::string_view content_type) {
  const auto shrinking = static_cast<std::size_t>(2 * std::ranges::count(text, '%') + std::ranges::count(text, '&'));
  const bool too_large = exceeds_limit(std::max(text.size() / 3, text.size() - std::min(shrinking, text.size())));
  auto fields = read_form(too_large ? beginning_of(text) : text);
  if (!fields) return Error{Code::invalid, fmt::format("the form has more than {} fields", form_fields_max)};
  for (auto& [name, value] : *fields) {
    name = std::string(in_utf8(name, content_type));
    value = std::string(in_utf8(value, content_type));
  }
  return add_fields(std::move(*fields));
}

Status PostedBody::read_parts(std::string_view body, std::string_view boundary) {
  const auto parts = read_multipart(body, boundary);
  if (!parts || parts->empty())
    return Error{Code::invalid,
                 fmt::format("expected 1 to {} parts, each closed by the boundary in Content-Type", form_fields_max)};
  FormFields fields;
  std::vector<BodyPart> files;
  std::size_t field_bytes = 0;
  const auto add_field = [&](const BodyPart& part) {
    const bool too_large = exceeds_limit(field_bytes += part.name.size() + part.content.size());
    if (too_large && !fields.empty()) return;
    fields.emplace_back(part.name.empty() ? "value" : in_utf8(too_large ? beginning_of(part.name) : part.name, {}),
                        in_utf8(too_large ? beginning_of(part.content) : part.content, part.content_type));
  };
  for (const BodyPart& part : *parts) {
    const std::string type = media_type(part.content_type);
    const bool is_xml = options_.rule->xml && looks_like_xml(part.content) && !type.starts_with("image/");
    BodyPart document = part;
    if (is_xml || looks_like_json(part.content) || is_json_part(part))
      document.content = in_utf8(part.content, part.content_type);
    if (is_xml)
      TRY(read_xml(document.content));
    else if (is_json_part(document))
      TRY(read_json(document.content));
    else if (type.ends_with("xml") || (part.filename.empty() && !is_file(type, part.content)))
      add_field(part);
    else
      files.push_back(part);
  }
  if (payloads_.empty() && fields.empty()) return files.empty() ? Ok{} : add_fields({}, files);
  if (!options_.keep_files) files_skipped_ = std::exchange(files, {}).size();
  return fields.empty() && files.empty() ? Ok{} : add_fields(std::move(fields), files);
}

// A name that the JSON has already gets a prefix: of two equal names, readers would see only one.
Status PostedBody::add_fields(FormFields fields, std::span<const BodyPart> files) {
  std::size_t json_bytes = 0;
  for (const auto& [name, value] : fields) json_bytes += bytes_in_json(name) + bytes_in_json(value);
  for (const BodyPart& file : files) json_bytes += bytes_in_json(file);
  const bool whole = !exceeds_limit(json_bytes) && too_large_bytes_ == 0;
  if (!whole) {
    fields.resize(std::min<std::size_t>(fields.size(), 1));
    files = files.first(std::min<std::size_t>(files.size(), 1));
    for (auto& field : fields)
      for (std::string* text : {&field.first, &field.second}) keep_beginning(*text);
  }
  std::set<std::string_view> taken;
  for (const Payload& payload : payloads_) {
    const std::string_view text = trim_payload(as_text(payload.bytes));
    if (!text.starts_with('{')) taken.insert("value");
    for (const std::string_view name : member_names(text)) taken.insert(name);
  }
  const auto free_name = [&](const std::string& name) { return taken.contains(name) ? "form_" + name : name; };
  const std::string files_name = free_name("files");
  if (!files.empty()) taken.insert(files_name);
  for (auto& field : fields) field.first = free_name(field.first);
  std::string members = members_of_form(fields);
  if (files.empty()) return add_members(members);
  members += fmt::format("{}\"{}\":[", members.empty() ? "" : ",", files_name);
  for (const BodyPart& file : files) append_file(members += members.ends_with('[') ? "" : ",", file, whole);
  return add_members(members += ']');
}

// Adds them to every message so far; without any, they make one.
Status PostedBody::add_members(const std::string& members) {
  if (payloads_.empty()) add("{}");
  if (members.empty()) return Ok{};
  if ((payloads_.size() - 1) * members.size() > repeated_members_bytes_max)
    return Error{Code::invalid, "the fields and files are too large to be added to each of the JSON objects"};
  std::size_t text_bytes = 0;
  for (Payload& payload : payloads_) {
    std::string_view open = trim_payload(as_text(payload.bytes));
    if (!open.starts_with('{') && !is_one_value(open) && exceeds_limit(text_bytes += bytes_in_json(open))) continue;
    if (!open.starts_with('{')) open = keep(as_object(payload));
    if (!open.ends_with('}')) continue;  // it will be refused
    open = trim_payload(open.substr(0, open.size() - 1));
    std::string& joined = texts_.emplace_back();
    joined.reserve(open.size() + members.size() + 2);
    payload.bytes = as_bytes(joined.append(open).append(open == "{" ? "" : ",").append(members).append("}"));
  }
  return Ok{};
}

// A list or a bare value as the member in which the mapping looks for it. Empty: it is neither.
std::string PostedBody::as_object(const Payload& payload) const {
  const std::string_view text = trim_payload(as_text(payload.bytes));
  const TopicRule& rule = *options_.rule;
  const bool json = is_one_value(text) || is_json_number(text) || text == "true" || text == "false" || text == "null";
  if (text.empty() || (payload.json && !json)) return {};
  const std::string& list = rule.each.empty() ? rule.inside : rule.each;
  std::string object = "{";
  append_json_string(object, text.starts_with('[') && rule.takes_lists() && !list.empty() ? list : "value");
  object += ':';
  if (json)
    object += text;
  else
    append_json_string(object, text);
  return object + '}';
}

// It becomes JSON here, so that fields and files can be added. What is too large is left for the mapping to judge.
Status PostedBody::read_xml(std::string_view text) {
  if (text.size() <= options_.message_bytes_max) {
    std::string json;
    if (const std::string_view reason = xml_as_json(text, options_.rule->each, json); !reason.empty())
      return Error{Code::invalid, std::string(reason)};
    text = keep(std::move(json));
  }
  add(text);
  return Ok{};
}

Status PostedBody::read_json(std::string_view text) {
  const std::string_view value = trim_payload(text);
  if (looks_like_json(value) && !is_one_value(value)) return split(text);
  if (!value.starts_with('[') || !value.ends_with(']') || !holds_objects(value) || options_.rule->takes_lists()) {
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
