#include "common/fleet/order.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/fleet/json_fields.h"
#include "common/fleet/records.h"
#include "common/json/writer.h"

namespace edgelog::fleet {
namespace {

constexpr std::int64_t trial_ms_min = 1'000, trial_ms_max = 86'400'000;

std::string bundle_json(const Bundle& bundle) {
  return fmt::format(R"({{"name":{},"settings":{},"files":{},"values":{}}})", json::quoted(bundle.name),
                     json::quoted(bundle.settings), json_object(bundle.files), json_object(bundle.values));
}

std::string_view loss_member(bool allow_loss) { return allow_loss ? R"(,"allow_loss":true)" : ""; }

std::string needed_member(const Bundle& bundle) {
  std::string list;
  for (const auto& [topic, field] : bundle.needed_fields)
    list += fmt::format("{}{},{}", list.empty() ? "" : ",", json::quoted(topic), json::quoted(field));
  return list.empty() ? "" : fmt::format(R"(,"needed_fields":[{}])", list);
}

Bundle bundle_in(const json::Object& document) {
  const json::Object fields = document.object("bundle");
  Bundle bundle{fields.text("name"), fields.text("settings"), fields.object("files").texts(),
                fields.object("values").texts()};
  const std::vector<json::Value> needed = document.array("needed_fields");
  for (std::size_t i = 0; i + 1 < needed.size(); i += 2)
    bundle.needed_fields.emplace_back(needed[i].text, needed[i + 1].text);
  return bundle;
}

std::optional<json::Object> document_of_kind(std::string_view kind, std::string_view json) {
  auto fields = json::Object::parse(json);
  return fields && fields->integer("v") == 1 && fields->text("kind") == kind ? fields : std::nullopt;
}

}  // namespace

std::string Bundle::digest() const { return short_hash(bundle_json(*this)); }

// `plain_names` tells an agent that its signer meant the current mappings by their plain names, as 0.9 did not.
std::string encode(const Order& order) {
  return fmt::format(
      R"({{"v":1,"kind":"order","agent":{},"serial":{},"author":{},"trial_ms":{},"plain_names":true,"bundle":{}{}{}}})",
      json::quoted(order.agent), order.serial, json::quoted(order.author), to_millis(order.trial),
      bundle_json(order.bundle), loss_member(order.allow_loss), needed_member(order.bundle));
}

std::optional<Order> decode_order(std::string_view json) {
  const auto fields = document_of_kind("order", json);
  if (!fields || fields->integer("serial") < 1) return std::nullopt;
  return Order{
      fields->text("agent"),  fields->integer("serial"),
      fields->text("author"), milliseconds(std::clamp(fields->integer("trial_ms"), trial_ms_min, trial_ms_max)),
      bundle_in(*fields),     fields->is_true("allow_loss")};
}

std::string encode(const Question& question) {
  return fmt::format(
      R"({{"v":1,"kind":"question","agent":{},"run":{},"number":{},"author":{},"what":{},"input":{},"mapping":{},"bundle":{}{}{}}})",
      json::quoted(question.agent), json::quoted(question.run), question.number, json::quoted(question.author),
      json::quoted(question.what), json::quoted(question.input), json::quoted(question.mapping),
      bundle_json(question.bundle), loss_member(question.allow_loss), needed_member(question.bundle));
}

std::optional<Question> decode_question(std::string_view json) {
  const auto fields = document_of_kind("question", json);
  if (!fields) return std::nullopt;
  return Question{fields->text("agent"),   fields->text("run"),  fields->integer("number"),
                  fields->text("author"),  fields->text("what"), fields->text("input"),
                  fields->text("mapping"), bundle_in(*fields),   fields->is_true("allow_loss")};
}

std::string encode(const Answer& answer) {
  return fmt::format(R"({{"v":1,"kind":"answer","number":{},"ok":{},"verdict":{},"text":{}}})", answer.number,
                     answer.ok, json::quoted(answer.verdict), json::quoted(answer.text));
}

std::optional<Answer> decode_answer(std::string_view json) {
  const auto fields = document_of_kind("answer", json);
  if (!fields) return std::nullopt;
  return Answer{fields->integer("number"), fields->is_true("ok"), fields->text("text"), fields->text("verdict")};
}

}  // namespace edgelog::fleet
