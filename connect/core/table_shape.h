#pragma once
// A PostgreSQL table with its partitions and children, and whether its changes can be followed without harm.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "connect/core/checkpoint.h"
#include "connect/core/key_format.h"

namespace edgelog::connect {

struct MemberColumn {
  std::string name;
  std::string type = {};        // SQL, without domains
  std::string collation = {};   // SQL, such as ` COLLATE "C"`; empty for the default
  std::string expression = {};  // of a generated column that PostgreSQL does not log
  bool is_virtual = false;
  bool identity = false;  // logged for the old row

  // Whether `expression` may use that column.
  bool reads(std::string_view column) const;
};

// The table itself or one of its descendants.
struct Member {
  std::uint32_t oid = 0;
  std::string name;  // SQL
  char kind = 'r';   // pg_class.relkind
  bool logged = true, owned = true;
  bool full = false;         // REPLICA IDENTITY FULL
  bool primary_key = false;  // one that is not deferrable
  std::vector<MemberColumn> columns = {};
  std::uint32_t rejoined = 0;  // the transaction that attached it when it was published already

  const MemberColumn* column(std::string_view wanted) const;
};

struct TableShape {
  Fingerprint fingerprint;
  std::vector<Member> members;  // the table comes first
  std::vector<KeyPart> key;
  bool unique = false;  // at no moment do two rows have the same values in the key's columns

  const Member& root() const { return members.front(); }
  const Member* member(std::uint32_t oid) const;
  bool computed() const;     // has generated columns that are not logged
  std::string oids() const;  // of the members, as an array: "{1,2}"
};

// Code::invalid, with the remedy, if PostgreSQL refuses UPDATE and DELETE on a member once it is published.
Status check_harmless(const TableShape& shape);
// Code::invalid, with the remedy, if the changes would not tell everything.
Status check_followable(const TableShape& shape);
std::vector<const Member*> to_publish(const TableShape& shape);

}  // namespace edgelog::connect
