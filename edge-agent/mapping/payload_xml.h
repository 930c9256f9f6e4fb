#pragma once
// An XML document as the JSON object that mappings read: docs/internals/formats.md, "Mapping". expat parses it, and is
// included in payload_xml.cc only. Pure.
#include <string>
#include <string_view>

namespace edgelog::agent {

// Whether it begins with `<`, in UTF-8 or, behind a byte-order mark, in UTF-16.
bool looks_like_xml(std::string_view text);

// What the declaration of a document in an extension of ASCII names. Empty: nothing, or it is no such document.
std::string declared_xml_encoding(std::string_view xml);

// `xml` is UTF-8, whatever it declares.
// Replaces `json` with the content of the root element: child elements by their names without a prefix, attributes as
// "@name", text beside them as "#text". Every value is a string. A name that repeats gets a list, and so does the
// element at the dotted path `list`, even if there is only one.
// Returns an empty view, or why the document is refused (static text). One with a DTD is, so it declares no entities.
std::string_view xml_as_json(std::string_view xml, std::string_view list, std::string& json);

}  // namespace edgelog::agent
