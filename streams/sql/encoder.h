#pragma once
// Turns a result row into a record: the column `key` is its key, and the other columns are its JSON value.
#include <string>
#include <vector>

#include "common/sqlite/database.h"
#include "streams/query/output.h"
#include "streams/sql/compile.h"

namespace edgelog::streams {

class Encoder {
 public:
  static Result<Encoder> of(const std::vector<ResultField>& results, const Query& query);

  // `result.time` is set. False if a number is infinite, which JSON cannot say.
  bool encode(const sqlite::Statement& statement, Output& result);
  bool has_key() const { return key_ >= 0; }
  const std::vector<std::string>& fields() const { return fields_; }

 private:
  struct Member {
    int column = 0;
    std::string label;  // "name":
    bool json = false, boolean = false;
  };
  Status add_alarm_member(const Query& query);
  int key_ = -1;
  bool windowed_ = false;
  std::vector<Member> members_;
  std::vector<std::string> fields_;
  std::string number_;  // of a key
};

}  // namespace edgelog::streams
