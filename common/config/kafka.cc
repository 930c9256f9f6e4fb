#include "common/config/kafka.h"

#include <fmt/format.h>

namespace edgelog::config {

Status read_kafka(const Table& table, KafkaProperties& to) {
  for (const std::string& key : table.keys()) {
    const auto value = table.scalar(key);
    if (!value) {
      table.refuse(key, "a simple value");
      continue;
    }
    const std::string text = std::visit(
        [](const auto& simple) -> std::string {
          if constexpr (std::is_same_v<std::decay_t<decltype(simple)>, bool>)
            return simple ? "true" : "false";
          else
            return fmt::format("{}", simple);
        },
        *value);
    if (key == "sasl.password" || key == "ssl.key.password" || key == "ssl.keystore.password") {
      table.refuse(key + "_file", fmt::format("a file with the secret, instead of {}", key));
    } else if (key.ends_with("_file")) {
      auto secret = read_secret(table.locate(text));
      if (!secret) return Error{Code::invalid, fmt::format("kafka.{}: {}", key, secret.error().what)};
      to.emplace_back(key.substr(0, key.size() - 5), std::move(*secret));
    } else {
      to.emplace_back(key, key.ends_with(".location") ? table.locate(text) : text);
    }
  }
  return Ok{};
}

Status read_kafka_file(const std::string& path, KafkaProperties& to) {
  const auto document = TAKE(Document::from_file(path));
  const Table root = document.root();
  if (!root.has("kafka")) return Error{Code::invalid, fmt::format("{}: expected a [kafka] table", path)};
  for (const std::string& key : root.keys())
    if (key != "kafka") root.ignore(key);
  TRY(read_kafka(root.table("kafka"), to));
  return document.finish();
}

}  // namespace edgelog::config
