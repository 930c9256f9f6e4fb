#include "lake/catalog/tokens.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "common/bucket/signature.h"
#include "common/http/login.h"
#include "common/text/strings.h"

namespace edgelog::catalog {
namespace {

constexpr std::size_t token_size_min = 16, token_id_size = 16, tokens_file_bytes_max = 1 << 20;

bool consists_of_name_characters(std::string_view word, std::string_view more = "") {
  return std::ranges::all_of(word, [&](char c) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    return plain || c == '.' || c == '_' || c == '-' || more.find(c) != std::string_view::npos;
  });
}

bool is_topic_pattern(std::string_view word) {
  if (word.ends_with('*')) word.remove_suffix(1);
  return consists_of_name_characters(word);
}

std::string id_of_token(const Token& token) {
  return bucket::sha256_hex("id\n" + token.secret).substr(0, token_id_size);
}

// Takes the word name=NAME out of the topics. A token without one is named after the hash in its S3 keys.
std::string take_name(Token& token) {
  constexpr std::string_view mark = "name=";
  const auto word = std::ranges::find_if(token.topics, [&](const std::string& one) { return one.starts_with(mark); });
  if (word == token.topics.end()) return "token-" + id_of_token(token).substr(0, 8);
  std::string name = word->substr(mark.size());
  token.topics.erase(word);
  return name;
}

}  // namespace

bool TableName::is_valid() const {
  if (space != topics_space)
    return prefix() == sites_table.prefix() || prefix() == gaps_table.prefix() || prefix() == unheard_table.prefix();
  return !name.empty() && name.size() < 250 && name.front() != '.' && consists_of_name_characters(name);
}

bool Token::may_read(const TableName& table) const {
  if (!table.is_valid()) return false;
  return table.space != topics_space || topics.empty() || std::ranges::any_of(topics, [&](std::string_view pattern) {
           return pattern.ends_with('*') ? table.name.starts_with(pattern.substr(0, pattern.size() - 1))
                                         : table.name == pattern;
         });
}

bucket::Credentials Token::keys_for(const TableName& table) const {
  return {id_of_token(*this) + text::hex(table.prefix()),
          bucket::sha256_hex(fmt::format("key\n{}\n{}", table.prefix(), secret))};
}

Result<Tokens> Tokens::parse(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  Tokens all;
  for (int number = 1; !text.empty(); ++number) {
    std::string line(text::take_until(text, '\n'));
    line.erase(std::min(line.find('#'), line.size()));
    std::ranges::replace_if(line, [](char c) { return c == '\t' || c == '\r' || c == ','; }, ' ');
    const std::vector<std::string> words = text::split(line, ' ');
    if (words.empty()) continue;
    Token token{words.front(), {words.begin() + 1, words.end()}};
    const auto refusal = [&](const char* expected) {
      return Error{Code::invalid, fmt::format("line {}: expected {}", number, expected)};
    };
    if (token.secret.size() < token_size_min || !consists_of_name_characters(token.secret, "~+/="))
      return refusal("a token of at least 16 letters or digits, such as `openssl rand -hex 16` prints");
    token.name = take_name(token);
    if (token.name.empty() || !consists_of_name_characters(token.name, "@"))
      return refusal("letters or digits after name=");
    if (!std::ranges::all_of(token.topics, is_topic_pattern)) return refusal("topics or PREFIX* after the token");
    if (all.find(token.secret)) return refusal("each token on one line only");
    all.tokens_.push_back(std::move(token));
  }
  return all;
}

Result<Tokens> Tokens::read(const std::string& path) {
  if (path.empty()) return Tokens{};
  std::ifstream file(path, std::ios::binary);
  std::string text;
  for (char piece[4096]; text.size() <= tokens_file_bytes_max && file.read(piece, sizeof piece).gcount() > 0;)
    text.append(piece, static_cast<std::size_t>(file.gcount()));
  if (!file.eof())
    return Error{Code::invalid,
                 fmt::format("tokens_file {}: {}", path, file ? "it is larger than 1 MiB" : std::strerror(errno))};
  auto tokens = parse(text);
  if (!tokens) return Error{Code::invalid, fmt::format("tokens_file {}, {}", path, tokens.error().what)};
  return tokens;
}

const Token* Tokens::find(std::string_view secret) const {
  const auto found =
      std::ranges::find_if(tokens_, [&](const Token& token) { return http::same_secret(secret, token.secret); });
  return found == tokens_.end() ? nullptr : &*found;
}

std::optional<Tokens::Grant> Tokens::grant_of(std::string_view access_key) const {
  if (access_key.size() <= token_id_size) return std::nullopt;
  const std::string prefix = text::from_hex(access_key.substr(token_id_size)).value_or("");
  std::string_view name = prefix;
  const std::string space(text::take_until(name, '/'));
  const TableName table{space, std::string(name)};
  for (const Token& token : tokens_)
    if (access_key.starts_with(id_of_token(token)) && token.may_read(table))
      return Grant{table, token.keys_for(table), token.name};
  return std::nullopt;
}

}  // namespace edgelog::catalog
