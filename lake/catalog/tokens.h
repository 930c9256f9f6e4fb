#pragma once
// Who may read which tables. Each line of the tokens file has a token and then, optionally, its topics:
//
//   3f9c0d1e5b7a42c8a6d4                    # every table
//   b81e77c2090d4f35be10  climate site-*    # only these
//   77d04be1c9a35f62e808  name=analytics    # the audit trail calls it by this name
//
// Readers fetch a table's files with S3 keys. Those are derived from the token and the table, so they open nothing
// else, need no storage, and end with their token.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/bucket/credentials.h"

namespace edgelog::catalog {

struct TableName {
  std::string space, name;  // "topics" and "climate", or "edgelog" and "sites"

  // False for a name that could lead outside the lake's tables.
  bool is_valid() const;
  std::string prefix() const { return space + "/" + name; }
};

inline constexpr const char* topics_space = "topics";
inline const TableName sites_table{"edgelog", "sites"}, gaps_table{"edgelog", "gaps"},
    unheard_table{"edgelog", "unheard"};

struct Token {
  std::string secret;
  std::vector<std::string> topics;  // Names or PREFIX*. Empty means all.
  std::string name = {};            // for the audit trail

  // Every token may read the tables of sites and gaps.
  bool may_read(const TableName& table) const;
  bucket::Credentials keys_for(const TableName& table) const;
};

class Tokens {
 public:
  // An error names the line, and never quotes it.
  static Result<Tokens> parse(std::string_view text);
  static Result<Tokens> read(const std::string& path);

  const Token* find(std::string_view secret) const;

  struct Grant {
    TableName table;
    bucket::Credentials keys;
    std::string token_name;
  };
  // The table and the secret of an access key, if a token that may still read this table gave it out.
  std::optional<Grant> grant_of(std::string_view access_key) const;

 private:
  std::vector<Token> tokens_;
};

}  // namespace edgelog::catalog
