#include "edge-agent/mapping/payload_xml.h"

#include <expat.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "common/text/encoding.h"
#include "edge-agent/mapping/json.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

// A level may become an object within a list, and the JSON parser takes 32 levels.
constexpr std::size_t xml_depth_max = 15;
constexpr std::size_t xml_nodes_max = 50'000;
constexpr std::size_t xml_bytes_max = 64 << 20;
constexpr std::string_view not_xml = "not valid XML";

std::string_view local_name(std::string_view name) { return name.substr(name.rfind(':') + 1); }

// An element that is open. Its children are JSON already.
struct XmlElement {
  struct Member {
    std::string name, values;
    bool list = false;
  };
  std::string path, text;
  std::vector<Member> members;
  std::map<std::string, std::size_t, std::less<>> places;  // in `members`, by name

  void add(std::string_view name, std::string_view json, bool list) {
    const auto [place, is_new] = places.emplace(name, members.size());
    if (is_new) return members.push_back({std::string(name), std::string(json), list});
    members[place->second].values.append(1, ',').append(json);
    members[place->second].list = true;
  }

  std::string as_json(bool always_object) {
    const std::string_view content = trim_payload(text);
    if (members.empty() && !always_object) return json::quoted(content);
    if (!content.empty()) add("#text", json::quoted(content), false);
    std::string object = "{";
    for (const Member& member : members) {
      append_json_string(object += object.size() == 1 ? "" : ",", member.name);
      object.append(member.list ? ":[" : ":").append(member.values).append(member.list ? "]" : "");
    }
    return object += '}';
  }
};

class XmlConverter {
 public:
  XmlConverter(std::string_view list, std::string& json)
      : parser_(XML_ParserCreate("UTF-8"), XML_ParserFree), list_(list), json_(json) {}

  std::string_view convert(std::string_view xml) {
    if (!parser_) return "out of memory";
    XML_SetUserData(parser_.get(), this);
    XML_SetElementHandler(
        parser_.get(), [](void* self, const char* name, const char** attributes) { of(self).open(name, attributes); },
        [](void* self, const char* name) { of(self).close(name); });
    XML_SetCharacterDataHandler(parser_.get(), [](void* self, const char* text, int size) {
      if (of(self).refusal_.empty()) of(self).open_.back().text.append(text, static_cast<std::size_t>(size));
    });
    XML_SetStartDoctypeDeclHandler(
        parser_.get(), [](void* self, const char*, const char*, const char*, int) { of(self).stop("XML with a DTD"); });
    const bool valid = XML_Parse(parser_.get(), xml.data(), static_cast<int>(xml.size()), XML_TRUE) == XML_STATUS_OK;
    return valid || !refusal_.empty() ? refusal_ : not_xml;
  }

 private:
  static XmlConverter& of(void* self) { return *static_cast<XmlConverter*>(self); }

  void stop(std::string_view why) {
    refusal_ = why;
    XML_StopParser(parser_.get(), XML_FALSE);
  }

  void open(std::string_view name, const char** attributes) {
    if (!refusal_.empty()) return;
    if (open_.size() == xml_depth_max) return stop("XML of more than 15 levels");
    XmlElement element;
    // A path is only kept as far as it can still become `list_`.
    if (open_.size() > 1) element.path = open_.back().path.substr(0, list_.size() + 1) + '.';
    if (!open_.empty()) element.path += local_name(name);
    for (++nodes_; *attributes != nullptr && nodes_ <= xml_nodes_max; attributes += 2, ++nodes_) {
      const std::string_view attribute = attributes[0];
      if (attribute == "xmlns" || attribute.starts_with("xmlns:")) continue;
      element.add('@' + std::string(local_name(attribute)), json::quoted(attributes[1]), false);
    }
    if (nodes_ > xml_nodes_max) return stop("XML of more than 50000 elements and attributes");
    open_.push_back(std::move(element));
  }

  void close(std::string_view name) {
    if (!refusal_.empty()) return;
    XmlElement element = std::move(open_.back());
    open_.pop_back();
    if (open_.empty())
      json_ = element.as_json(true);
    else
      open_.back().add(local_name(name), element.as_json(false), !list_.empty() && element.path == list_);
  }

  std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser_;
  std::string_view list_, refusal_;
  std::string& json_;
  std::vector<XmlElement> open_;
  std::size_t nodes_ = 0;
};

bool is_utf16_xml(std::string_view text) {
  using namespace std::string_view_literals;
  return text.starts_with("\xff\xfe<\0"sv) || text.starts_with("\xfe\xff\0<"sv);
}

}  // namespace

bool looks_like_xml(std::string_view text) { return is_utf16_xml(text) || trim_payload(text).starts_with('<'); }

std::string_view xml_as_json(std::string_view xml, std::string_view list, std::string& json) {
  json.clear();
  if (xml.size() > xml_bytes_max) return "too large";
  return XmlConverter(list, json).convert(trim_payload(xml));
}

std::string declared_xml_encoding(std::string_view xml) {
  constexpr std::size_t declaration_bytes_max = 256;
  const std::size_t begin = xml.find_first_not_of(json_space);
  if (begin == std::string_view::npos || !xml.substr(begin).starts_with("<?xml")) return {};
  xml = xml.substr(begin, declaration_bytes_max);
  std::string declared;
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate("UTF-8"), XML_ParserFree);
  if (!parser) return {};
  XML_SetUserData(parser.get(), &declared);
  XML_SetXmlDeclHandler(parser.get(), [](void* name, const char*, const char* encoding, int) {
    if (encoding != nullptr) *static_cast<std::string*>(name) = encoding;
  });
  XML_Parse(parser.get(), xml.data(), static_cast<int>(std::min(xml.find('>'), xml.size() - 1) + 1), XML_TRUE);
  // .NET declares UTF-16 in any string, whichever way that is sent. This declaration could be read, so it is not.
  const auto encoding = text::Encoding::named(declared);
  return encoding && encoding->unit_bytes() == 1 ? declared : "";
}

}  // namespace edgelog::agent
