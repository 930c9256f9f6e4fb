#pragma once
// Cuts a byte stream into JSON documents, in memory bounded by the largest one. It reads JSON lines, indented objects
// one after another, and arrays of objects in any layout, in UTF-8 or UTF-16. It validates nothing: text that is not
// JSON becomes a document too, for the parser to refuse, and a broken line does not cost the next one. Pure.
#include <cstdint>
#include <string>
#include <string_view>

#include "common/text/lines.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {

struct JsonDocument {
  std::string text;                // only the beginning of one that is too large
  std::size_t bytes = 0;           // its true size
  std::uint64_t line = 0;          // where it begins, from 1
  std::uint64_t lines_before = 0;  // without blank ones
};

class JsonDocuments {
 public:
  // `interactive`: the sender may wait for the answer to each line, so only an object whose first line is "{" may have
  // more lines.
  JsonDocuments(std::size_t bytes_max, bool interactive) : bytes_max_(bytes_max), interactive_(interactive) {}

  // Take all documents between two calls.
  void feed(std::string_view bytes);
  void end();
  // Valid until the next call. Null: more bytes are needed, or the stream is over.
  const JsonDocument* next();

  // The lines, without blank ones, whose documents have all been returned.
  std::uint64_t lines_done() const { return state_ == State::between ? filled_lines_ : document_.lines_before; }
  bool has_mark() const { return decoder_.has_mark(); }  // The documents are then UTF-8, whatever the input has set.
  // After the last document: the stream ended inside an array.
  bool cut_off() const { return in_array_; }

 private:
  enum class State : unsigned char {
    between,
    bracket,  // after "[", which may or may not begin an array of objects
    object,
    complete,  // after an object; text on the same line would belong to it
    text,      // anything else, up to the end of the line or of the element
  };
  // Each looks at the next character, consumes it or changes the state, and returns whether a document has ended.
  bool step(char c);
  bool step_between(char c);
  bool step_bracket(char c);
  bool step_object(char c);
  bool step_complete(char c);
  bool step_text(char c);
  bool begins_next_object() const;
  void begin(State state);
  void keep_object();
  void keep_run();
  void keep();
  void skip();

  std::size_t bytes_max_;
  bool interactive_;
  text::Lines decoder_{0};
  std::string_view rest_;  // decoded, not yet read
  std::string last_text_;  // backs `rest_` after end()
  bool ended_ = false, in_array_ = false;
  State state_ = State::between;
  // The position in the stream.
  std::uint64_t line_ = 1, filled_lines_ = 0;
  std::size_t indent_ = 0;
  bool line_blank_ = true, after_cr_ = false;
  // The document at hand.
  JsonDocument document_;
  JsonNesting nesting_;
  std::size_t first_indent_ = 0;
  char last_token_ = 0;
  bool pretty_ = false, indented_ = false;  // its first line is "{"; a later line stands further right
};

}  // namespace edgelog::agent
