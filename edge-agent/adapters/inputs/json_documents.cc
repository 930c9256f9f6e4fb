#include "edge-agent/adapters/inputs/json_documents.h"

#include <algorithm>

#include "common/text/utf8.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t reused_document_bytes_max = 64 << 10;

bool is_line_end(char c) { return c == '\n' || c == '\r'; }
// 0x1e begins each record of a JSON text sequence (RFC 7464).
bool is_padding(char c) { return c == ' ' || c == '\t' || c == '\0' || c == '\x1e'; }
// The bytes of a byte-order mark, which joined files have in the middle, and of a no-break space.
bool is_invisible(std::string_view text) { return text == "\xef\xbb\xbf" || text == "\xc2\xa0"; }

// Of the object that `text` begins with; 0 unless it ends within the text and on the same line.
std::size_t one_line_object_bytes(std::string_view text) {
  std::ptrdiff_t depth = 0;
  for (std::size_t at = 0; at < text.size() && !is_line_end(text[at]); ++at) {
    const char c = text[at];
    if (c == '"') {
      for (++at; at < text.size() && text[at] != '"'; ++at) {
        if (text[at] == '\\') ++at;
        if (at == text.size() || is_line_end(text[at])) return 0;
      }
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == '}' || c == ']') && --depth == 0) {
      return at + 1;
    }
  }
  return 0;
}

}  // namespace

void JsonDocuments::feed(std::string_view bytes) {
  decoder_.feed(bytes);
  rest_ = decoder_.take_text();
}

void JsonDocuments::end() {
  decoder_.end();
  rest_ = last_text_ = std::string(decoder_.take_text()) + '\n';
  ended_ = true;
}

const JsonDocument* JsonDocuments::next() {
  if (state_ == State::between && document_.text.capacity() > reused_document_bytes_max)
    std::string().swap(document_.text);
  bool whole = false;
  while (!whole && !rest_.empty()) whole = step(rest_.front());
  if (!whole && (!ended_ || state_ == State::between)) return nullptr;
  state_ = State::between;
  if (document_.bytes == document_.text.size()) {
    document_.bytes = text::trim_end(document_.text).size();
    document_.text.resize(document_.bytes);
  }
  return &document_;
}

bool JsonDocuments::step(char c) {
  switch (state_) {
    case State::between: return step_between(c);
    case State::bracket: return step_bracket(c);
    case State::object: return step_object(c);
    case State::complete: return step_complete(c);
    case State::text: break;
  }
  return step_text(c);
}

bool JsonDocuments::step_between(char c) {
  if (c == ']') in_array_ = false;
  if (is_line_end(c) || is_padding(c) || c == ',' || c == ']')
    skip();
  else
    begin(c == '{' ? State::object : c == '[' && !in_array_ ? State::bracket : State::text);
  return false;
}

bool JsonDocuments::step_bracket(char c) {
  if (is_padding(c)) {
    keep();
  } else {
    in_array_ = c == '{' || c == ']' || is_line_end(c);
    state_ = in_array_ ? State::between : State::text;
  }
  return false;
}

bool JsonDocuments::step_object(char c) {
  if (is_line_end(c)) {
    if (line_ == document_.line) pretty_ = last_token_ == '{' && nesting_.depth == 1 && !nesting_.in_string;
    if (!pretty_ && (interactive_ || nesting_.in_string)) return true;
    nesting_.in_string = nesting_.escaped = false;  // no string has two lines
  } else if (line_blank_ && !is_padding(c)) {
    if (c == '{' && begins_next_object()) return true;
    indented_ = indented_ || indent_ > first_indent_;
  }
  keep();
  if (nesting_.in_string && !nesting_.escaped) keep_run();
  if (nesting_.at_top()) state_ = State::complete;
  return false;
}

// A line begins with "{" while an object is open: either that object was cut off, or this one is part of it.
bool JsonDocuments::begins_next_object() const {
  if (indent_ > first_indent_) return false;
  const bool value_may_follow = last_token_ == '[' || last_token_ == ',' || last_token_ == ':';
  return !pretty_ || indented_ || !value_may_follow;
}

bool JsonDocuments::step_complete(char c) {
  if (is_line_end(c) || c == '{' || c == '[' || c == ']' || (c == ',' && in_array_)) return true;
  if (is_padding(c) || c == ',')
    skip();
  else
    state_ = State::text;
  return false;
}

bool JsonDocuments::step_text(char c) {
  const bool element_ends = nesting_.at_top() && (c == ',' || c == ']');
  const bool line_ends = is_line_end(c) && (!in_array_ || interactive_ || nesting_.depth <= 0 || nesting_.in_string);
  if (line_ends || (in_array_ && element_ends)) return true;
  keep();
  if (is_invisible(document_.text)) {
    state_ = State::between;
    line_blank_ = true;
  }
  return false;
}

void JsonDocuments::begin(State state) {
  state_ = state;
  document_.text.clear();
  document_.bytes = 0;
  document_.line = line_;
  nesting_ = {};
  document_.lines_before = filled_lines_;
  first_indent_ = indent_;
  pretty_ = indented_ = false;
  state == State::object ? keep_object() : keep();
}

// An object on one line in one step, as most are. Of any other, the first character.
void JsonDocuments::keep_object() {
  const std::size_t bytes = one_line_object_bytes(rest_);
  if (bytes == 0) return keep();
  document_.text.assign(rest_.substr(0, std::min(bytes, bytes_max_)));
  document_.bytes = bytes;
  rest_.remove_prefix(bytes);
  line_blank_ = after_cr_ = false;
  state_ = State::complete;
}

// The plain characters of a string in one step: they are most of a large document.
void JsonDocuments::keep_run() {
  const auto end =
      std::find_if(rest_.begin(), rest_.end(), [](char c) { return c == '"' || c == '\\' || is_line_end(c); });
  const auto length = static_cast<std::size_t>(end - rest_.begin());
  document_.text.append(rest_.substr(0, std::min(length, bytes_max_ - document_.text.size())));
  document_.bytes += length;
  rest_.remove_prefix(length);
}

void JsonDocuments::keep() {
  const char c = rest_.front();
  if (++document_.bytes <= bytes_max_) document_.text += c;
  if (!is_padding(c) && !is_line_end(c)) last_token_ = c;
  nesting_.step(c);
  skip();
}

void JsonDocuments::skip() {
  const char c = rest_.front();
  rest_.remove_prefix(1);
  if (is_line_end(c)) {
    line_ += c == '\n' && after_cr_ ? 0 : 1;
    filled_lines_ += line_blank_ ? 0 : 1;
    line_blank_ = true;
    indent_ = 0;
  } else if (!is_padding(c)) {
    line_blank_ = false;
  } else if (line_blank_) {
    ++indent_;
  }
  after_cr_ = c == '\r';
}

}  // namespace edgelog::agent
