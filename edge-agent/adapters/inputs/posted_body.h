#pragma once
// The messages in the body of an HTTP request: README.md, "HTTP". Any thread.
#include <list>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/http/message.h"
#include "edge-agent/adapters/inputs/forms.h"
#include "edge-agent/mapping/translator.h"

namespace edgelog::agent {

class PostedBody {
 public:
  struct Options {
    std::size_t message_bytes_max = 0;
    bool keep_files = false;
    const TopicRule* rule = nullptr;  // of the request's path, if it has one
    bool keep_query = false;
    std::string charset = {};  // the mapping's
  };
  explicit PostedBody(Options options) : options_(std::move(options)) {}
  PostedBody(const PostedBody&) = delete;
  PostedBody& operator=(const PostedBody&) = delete;

  // Code::invalid: the body is malformed.
  Status read(const http::Request& request);
  // Makes the whole body one message that is refused for this reason.
  void refuse(const http::Request& request, std::string why);
  // They point into the request and into this object.
  const std::vector<Payload>& payloads() const { return payloads_; }
  std::size_t files_skipped() const { return files_skipped_; }
  // Frees the payloads.
  void clear() {
    payloads_.clear();
    texts_.clear();
  }

 private:
  Status read_request(const http::Request& request);
  Status read_body(std::string_view body, std::string_view content_type);
  bool is_form(std::string_view body) const;
  Status read_fields(std::string_view text, std::string_view content_type);
  Status read_parts(std::string_view body, std::string_view boundary);
  Status read_xml(std::string_view text);
  Status read_json(std::string_view text);
  Status split(std::string_view text);
  Status add_fields(FormFields fields, std::span<const BodyPart> files = {});
  Status add_members(const std::string& members);
  bool exceeds_limit(std::size_t json_bytes);
  std::string as_object(const Payload& payload) const;
  std::string_view keep(std::string text) { return texts_.emplace_back(std::move(text)); }
  void add(std::string_view text) { payloads_.push_back({as_bytes(text)}); }
  std::string_view in_utf8(std::string_view text, std::string_view content_type);

  Options options_;
  std::list<std::string> texts_;  // a deque would allocate for every request
  std::vector<Payload> payloads_;
  std::size_t files_skipped_ = 0;
  std::size_t too_large_bytes_ = 0;  // if not 0, the payloads are only the beginnings of messages of this size
};

}  // namespace edgelog::agent
