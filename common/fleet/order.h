#pragma once
// What an operator sends to one site, as JSON (docs/internals/formats.md, "Sites"). Orders and questions travel signed
// (common/enrol/signed.h). Each names its kind and its agent, so none can pass for another. Pure.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"

namespace edgelog::fleet {

inline constexpr std::size_t order_bytes_max = 64 << 10;

// A folder of settings as one site gets it. bundle.h reads it.
struct Bundle {
  std::string name;
  std::string settings = {};                       // the text of bundle.toml
  std::map<std::string, std::string> files = {};   // the mappings that it names
  std::map<std::string, std::string> values = {};  // the site's columns that it names
  // Topics, or *, with a field that a rule or a query uses. A mapping that loses one is refused. It sets nothing.
  std::vector<std::pair<std::string, std::string>> needed_fields = {};

  // Equal for bundles that set the same.
  std::string digest() const;
};

struct Order {
  std::string agent;
  std::int64_t serial = 0;  // a site takes only a greater one than it has seen
  std::string author;
  Duration trial{0};
  Bundle bundle;
  bool allow_loss = false;  // the site applies it even if it then stores less
};
std::string encode(const Order& order);
std::optional<Order> decode_order(std::string_view json);

namespace ask {
inline constexpr std::string_view logs = "logs", settings = "settings";
inline constexpr std::string_view try_mapping = "try";  // `mapping` on the last messages of `input`
inline constexpr std::string_view check = "check";      // whether the site would begin a trial of `bundle`
}  // namespace ask

struct Question {
  std::string agent;
  std::string run = {};     // it is void once the agent has restarted
  std::int64_t number = 0;  // a site answers each number once
  std::string author = {}, what = {};
  std::string input = {}, mapping = {};  // the mapping ships, or is one of the bundle's files
  Bundle bundle = {};
  bool allow_loss = false;  // as in an order
};
std::string encode(const Question& question);
std::optional<Question> decode_question(std::string_view json);

struct Answer {
  std::int64_t number = 0;
  bool ok = false;
  std::string text = {};     // for stdout
  std::string verdict = {};  // one sentence
};
std::string encode(const Answer& answer);
std::optional<Answer> decode_answer(std::string_view json);

}  // namespace edgelog::fleet
