#include "edge-agent/mapping/sparkplug_value.h"

#include <fmt/format.h>

#include <array>
#include <cmath>
#include <iterator>
#include <vector>

#include "common/text/strings.h"
#include "edge-agent/mapping/json.h"
#include "edge-agent/mapping/protobuf.h"

namespace edgelog::agent {
namespace {

// Data types by their number, 0 to 34.
constexpr std::array<std::string_view, 35> type_names{"Unknown",      "Int8",
                                                      "Int16",        "Int32",
                                                      "Int64",        "UInt8",
                                                      "UInt16",       "UInt32",
                                                      "UInt64",       "Float",
                                                      "Double",       "Boolean",
                                                      "String",       "DateTime",
                                                      "Text",         "UUID",
                                                      "DataSet",      "Bytes",
                                                      "File",         "Template",
                                                      "PropertySet",  "PropertySetList",
                                                      "Int8Array",    "Int16Array",
                                                      "Int32Array",   "Int64Array",
                                                      "UInt8Array",   "UInt16Array",
                                                      "UInt32Array",  "UInt64Array",
                                                      "FloatArray",   "DoubleArray",
                                                      "BooleanArray", "StringArray",
                                                      "DateTimeArray"};
enum : std::uint32_t {
  type_int8 = 1,
  type_int16 = 2,
  type_int32 = 3,
  type_int64 = 4,
  type_uint32 = 7,
  type_float = 9,
  type_double = 10
};
enum : std::uint32_t { type_int8_array = 22, type_boolean_array = 32, type_string_array = 33, type_date_array = 34 };
constexpr int templates_max = 1;  // in one another; deeper ones stay in base64

void text(std::string& out, std::string_view value) {
  if (is_utf8(value))
    append_json_string(out, value);
  else
    append_json_string(out, base64(as_bytes(value)));
}

// Of a member of the object that `out` ends with.
void name(std::string& out, std::string_view key) {
  if (out.back() != '{') out += ',';
  text(out, key);
  out += ':';
}

template <typename T>
void real(std::string& out, T value) {
  if (std::isfinite(value))
    fmt::format_to(std::back_inserter(out), "{}", value);
  else
    out += "null";
}

// Encoders send small signed numbers in 8, 16, 32 or 64 bits.
void whole(std::string& out, std::uint32_t type, std::uint64_t bits) {
  const auto put = [&](auto value) { fmt::format_to(std::back_inserter(out), "{}", value); };
  switch (type) {
    case type_int8: return put(static_cast<int>(static_cast<std::int8_t>(bits)));
    case type_int16: return put(static_cast<std::int16_t>(bits));
    case type_int32: return put(static_cast<std::int32_t>(bits));
    case type_int64: return put(static_cast<std::int64_t>(bits));
    case type_uint32: return static_cast<std::int64_t>(bits) < 0 ? put(static_cast<std::uint32_t>(bits)) : put(bits);
    default: return put(bits);
  }
}

// Metric, DataSetValue, PropertyValue and Parameter have the same kinds of value, from another field number on.
bool scalar(std::string& out, std::uint32_t type, std::uint32_t kind, const ProtobufReader& field) {
  switch (kind) {
    case 0:
    case 1: whole(out, type, field.number()); return true;
    case 2: real(out, field.as_float()); return true;
    case 3: real(out, field.as_double()); return true;
    case 4: out += field.number() != 0 ? "true" : "false"; return true;
    case 5: text(out, field.text()); return true;
    default: return false;
  }
}

void flags(std::string& out, Bytes bytes) {
  if (bytes.size() < 4) return;
  std::size_t count = 0;
  for (std::size_t i = 0; i < 4; ++i) count |= std::to_integer<std::size_t>(bytes[i]) << (8 * i);
  for (std::size_t i = 0; i < count && 4 + i / 8 < bytes.size(); ++i) {
    const bool set = (std::to_integer<unsigned>(bytes[4 + i / 8]) >> (7 - i % 8) & 1) != 0;
    out.append(i == 0 ? "" : ",").append(set ? "true" : "false");
  }
}

void strings(std::string& out, std::string_view bytes) {
  for (bool first = true; !bytes.empty(); first = false) {
    out += first ? "" : ",";
    text(out, text::take_until(bytes, '\0'));
  }
}

// Packed little-endian items.
void array(std::string& out, std::uint32_t type, Bytes bytes) {
  static constexpr std::array<std::size_t, 10> sizes{1, 2, 4, 8, 1, 2, 4, 8, 4, 8};
  out += '[';
  if (type == type_boolean_array) {
    flags(out, bytes);
  } else if (type == type_string_array) {
    strings(out, as_text(bytes));
  } else {
    const std::uint32_t item = type == type_date_array ? 8 : type - type_int8_array + 1;  // the type of one
    const std::size_t size = sizes[item - 1];
    for (std::size_t at = 0; at + size <= bytes.size(); at += size) {
      std::uint64_t bits = 0;
      for (std::size_t i = 0; i < size; ++i) bits |= std::to_integer<std::uint64_t>(bytes[at + i]) << (8 * i);
      out += at == 0 ? "" : ",";
      if (item == type_float)
        real(out, std::bit_cast<float>(static_cast<std::uint32_t>(bits)));
      else if (item == type_double)
        real(out, std::bit_cast<double>(bits));
      else
        whole(out, item, bits);
    }
  }
  out += ']';
}

bool row(std::string& out, const std::vector<std::uint32_t>& types, Bytes message) {
  ProtobufReader elements(message);
  out += '[';
  for (std::size_t column = 0; elements.next(); ++column) {
    ProtobufReader value(elements.bytes());
    out += column == 0 ? "" : ",";
    const std::size_t before = out.size();
    while (value.next()) {
      out.resize(before);
      scalar(out, column < types.size() ? types[column] : 0, value.field() - 1, value);
    }
    if (out.size() == before) out += "null";
    if (value.malformed()) return false;
  }
  out += ']';
  return !elements.malformed();
}

// {"columns":["a","b"],"rows":[[1,2],[3,4]]}
bool data_set(std::string& out, Bytes message) {
  enum : std::uint32_t { columns = 2, column_types = 3, rows = 4 };
  std::vector<std::uint32_t> types;
  std::string names = "[", lines = "[";
  ProtobufReader fields(message);
  while (fields.next()) {
    if (fields.field() == columns) {
      names += names.size() == 1 ? "" : ",";
      text(names, fields.text());
    }
    if (fields.field() == column_types && fields.bytes().empty())
      types.push_back(static_cast<std::uint32_t>(fields.number()));
    if (fields.field() == column_types)  // packed: every type fits one byte
      for (const std::byte type : fields.bytes()) types.push_back(std::to_integer<std::uint32_t>(type));
    if (fields.field() != rows) continue;
    lines += lines.size() == 1 ? "" : ",";
    if (!row(lines, types, fields.bytes())) return false;
  }
  out.append("{\"columns\":").append(names).append("],\"rows\":").append(lines).append("]}");
  return !fields.malformed();
}

// {"engUnit":"Celsius","Quality":192}: values that are sets themselves are null.
bool properties(std::string& out, Bytes message) {
  enum : std::uint32_t { keys = 1, values = 2, value_type = 1, is_null = 2, first_value = 3 };
  std::vector<std::string_view> names;
  std::size_t at = 0;
  out += '{';
  ProtobufReader fields(message);
  for (ProtobufReader all(message); all.next();)
    if (all.field() == keys) names.push_back(all.text());
  while (fields.next()) {
    if (fields.field() != values || at >= names.size()) continue;
    name(out, names[at++]);
    const std::size_t before = out.size();
    std::uint32_t type = 0;
    bool null = false;
    ProtobufReader value(fields.bytes());
    while (value.next()) {
      if (value.field() == value_type) type = static_cast<std::uint32_t>(value.number());
      if (value.field() == is_null) null = value.number() != 0;
      if (value.field() < first_value || null) continue;
      out.resize(before);
      scalar(out, type, value.field() - first_value, value);
    }
    if (out.size() == before) out += "null";
  }
  out += '}';
  return !fields.malformed();
}

// {"fileName":"door.jpg","size":48211}: what a File or Bytes metric holds, and which part of it.
bool metadata(std::string& out, Bytes message) {
  enum : std::uint32_t { multi_part = 1, size = 3, seq = 4 };
  static constexpr std::array<std::string_view, 8> names{"isMultiPart", "contentType", "size", "seq",
                                                         "fileName",    "fileType",    "md5",  "description"};
  out += '{';
  ProtobufReader fields(message);
  while (fields.next()) {
    if (fields.field() > names.size()) continue;
    name(out, names[fields.field() - 1]);
    if (fields.field() == multi_part)
      out += fields.number() != 0 ? "true" : "false";
    else if (fields.field() == size || fields.field() == seq)
      whole(out, 0, fields.number());
    else
      text(out, fields.text());
  }
  out += '}';
  return !fields.malformed();
}

using Complete = std::function<void(SparkplugMetric&)>;
bool write_metric(std::string& out, Bytes message, const Complete& complete, int templates);

// {"templateRef":"Motor","metrics":[...],"parameters":[...]}
bool write_template(std::string& out, Bytes message, const Complete& complete, int templates) {
  enum : std::uint32_t { version = 1, metrics = 2, parameters = 3, reference = 4, is_definition = 5 };
  enum : std::uint32_t { parameter_name = 1, parameter_type = 2, first_value = 3 };
  std::string members = "[", given = "{";
  out += '{';
  ProtobufReader fields(message);
  while (fields.next()) {
    if (fields.field() == version || fields.field() == reference) {
      name(out, fields.field() == version ? "version" : "templateRef");
      text(out, fields.text());
    }
    if (fields.field() == is_definition) {
      name(out, "isDefinition");
      out += fields.number() != 0 ? "true" : "false";
    }
    if (fields.field() == metrics) {
      members += members.size() == 1 ? "" : ",";
      if (!write_metric(members, fields.bytes(), complete, templates + 1)) return false;
    }
    if (fields.field() != parameters) continue;
    std::uint32_t type = 0;
    ProtobufReader parameter(fields.bytes());
    while (parameter.next()) {
      if (parameter.field() == parameter_name) name(given, parameter.text());
      if (parameter.field() == parameter_type) type = static_cast<std::uint32_t>(parameter.number());
      if (parameter.field() >= first_value && given.back() == ':')
        scalar(given, type, parameter.field() - first_value, parameter);
    }
    if (given.back() == ':') given += "null";
  }
  name(out, "metrics");
  out.append(members).append("],\"parameters\":").append(given).append("}}");
  return !fields.malformed();
}

// Whether an integer field is negative under one of the signed types.
bool may_be_negative(const ProtobufReader& field) {
  enum : std::uint32_t { int_value = 10, long_value = 11 };
  const auto width = std::bit_width(field.number());
  if (field.field() == int_value) return width == 8 || width == 16 || width >= 32;
  return field.field() == long_value && width == 64;
}

// The value of a metric, which stands in one of the fields 10 to 18.
bool metric_value(std::string& out, std::uint32_t type, const ProtobufReader& field, const Complete& members,
                  int templates) {
  enum : std::uint32_t { first_value = 10, bytes = 16, dataset = 17, template_instance = 18 };
  switch (field.field()) {
    case bytes:
      if (type >= type_int8_array && type <= type_date_array)
        array(out, type, field.bytes());
      else
        append_json_string(out, base64(field.bytes()));
      return true;
    case dataset: return data_set(out, field.bytes());
    case template_instance:
      if (templates < templates_max) return write_template(out, field.bytes(), members, templates);
      append_json_string(out, base64(field.bytes()));
      return true;
    default:
      if (!scalar(out, type, field.field() - first_value, field)) out += "null";
      return true;
  }
}

// What a metric says of itself. False: malformed. Some encoders write a value of 0 beside `null`.
bool read_metric(Bytes message, SparkplugMetric& metric, bool& null) {
  enum : std::uint32_t { field_name = 1, alias = 2, datatype = 4, is_null = 7, string_value = 15, bytes_value = 16 };
  bool has_string = false, has_bytes = false;
  ProtobufReader all(message);
  while (all.next()) {
    has_string |= all.field() == string_value;
    has_bytes |= all.field() == bytes_value;
    if (all.field() == field_name) metric.name = all.text();
    if (all.field() == datatype) metric.type = static_cast<std::uint32_t>(all.number());
    if (all.field() == is_null) null = all.number() != 0;
    if (all.field() != alias) continue;
    metric.alias = all.number();
    metric.has_alias = true;
  }
  const bool has_numbers =
      metric.type >= type_int8_array && metric.type <= type_date_array && metric.type != type_string_array;
  metric.has_text = !null && (has_string || (has_bytes && !has_numbers));
  return !all.malformed() && is_utf8(metric.name);
}

// `out` ends with the comma before this metric, unless it is the first.
bool write_metric(std::string& out, Bytes message, const Complete& complete, int templates) {
  enum : std::uint32_t { timestamp = 3, historical = 5, transient = 6 };
  enum : std::uint32_t { meta_data = 8, property_set = 9, first_value = 10, last_value = 18 };
  SparkplugMetric metric;
  bool null = false;
  if (!read_metric(message, metric, null)) return false;
  complete(metric);
  if (metric.is_left_out()) {
    if (out.ends_with(',')) out.pop_back();
    return true;
  }
  const Complete members = [&](SparkplugMetric& member) {
    member.instance = metric.name;
    complete(member);
  };
  const auto number = [&out](std::string_view key, std::uint64_t value) {
    name(out, key);
    fmt::format_to(std::back_inserter(out), "{}", value);
  };
  out += '{';
  if (!metric.name.empty()) {
    name(out, "name");
    append_json_string(out, metric.name);
  }
  if (metric.has_alias) number("alias", metric.alias);
  if (metric.type != 0 && metric.type < type_names.size()) {
    name(out, "dataType");
    append_json_string(out, type_names[metric.type]);
  }
  std::string value = "null";
  ProtobufReader fields(message);
  while (fields.next()) {
    if (fields.field() == timestamp) number("timestamp", fields.number());
    if ((fields.field() == historical || fields.field() == transient) && fields.number() != 0) {
      name(out, fields.field() == historical ? "isHistorical" : "isTransient");
      out += "true";
    }
    if (fields.field() == property_set || fields.field() == meta_data) {
      const bool set = fields.field() == property_set;
      name(out, set ? "properties" : "metaData");
      if (!(set ? properties : metadata)(out, fields.bytes())) return false;
    }
    if (fields.field() < first_value || fields.field() > last_value || null) continue;
    if (metric.type == 0 && may_be_negative(fields)) {
      number("rawValue", fields.number());
      continue;
    }
    value.clear();
    if (!metric_value(value, metric.type, fields, members, templates)) return false;
  }
  name(out, "value");
  out.append(value).append(1, '}');
  return true;
}

}  // namespace

SparkplugWriter::SparkplugWriter(std::string& json, std::string_view type) : json_(json) {
  json_ = "{";
  name(json_, "type");
  text(json_, type);
}

void SparkplugWriter::number(std::string_view key, std::uint64_t value) {
  name(json_, key);
  fmt::format_to(std::back_inserter(json_), "{}", value);
}

void SparkplugWriter::string(std::string_view key, std::string_view value) {
  name(json_, key);
  text(json_, value);
}

void SparkplugWriter::flag(std::string_view key) {
  name(json_, key);
  json_ += "true";
}

bool SparkplugWriter::metric(Bytes message, const std::function<void(SparkplugMetric&)>& complete) {
  metrics_ += metrics_.empty() ? "" : ",";
  return write_metric(metrics_, message, complete, 0);
}

void SparkplugWriter::finish() {
  name(json_, "metrics");
  json_.append(1, '[').append(metrics_).append("]}");
}

}  // namespace edgelog::agent
