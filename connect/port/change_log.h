#pragma once
// A table's changes, as its database keeps them for us until they are confirmed. One thread.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"
#include "connect/core/checkpoint.h"
#include "connect/port/table_reader.h"

namespace edgelog::connect {

struct Change {
  std::string old_position, position;       // in the database's log: of the tombstone for `old_key`, and of the row
  std::optional<std::string> old_key, key;  // nothing: no such row, or a NULL in its key
  std::optional<std::string> json;          // nothing: the row was deleted
  std::vector<std::string> unchanged;       // large columns that were not logged; they are null in `json`
  bool shared_key = false;                  // another row may have one of these keys
  std::uint32_t relation = 0;
  std::string problem;  // why the change cannot be read
};

// To compare: mark(), poll() until reached(); freeze(), poll() until reached(); read(); compared().
class ChangeLog : public TableReader {
 public:
  struct Opened {
    bool lost = false;     // changes since `after` are gone
    std::string position;  // what is read next comes after it
  };
  // `after`: the position of the topic's last change, which may not be confirmed yet; it is not read again.
  virtual Result<Opened> open(const std::string& after) = 0;
  virtual Result<std::vector<Change>> poll(Duration wait) = 0;
  // Everything that poll() gave is in the topic or set aside.
  virtual Status confirm() = 0;
  // For long pauses between two polls. Confirms nothing new. Fails when the database shuts down.
  virtual Status keep_alive() = 0;
  // The generated columns that depend on `unchanged`, as a JSON object, once `json` is complete.
  virtual Result<std::string> generated(const Change& change) = 0;

  // False once rows may have changed without a logged change, such as by ALTER TABLE; true again after a comparison.
  virtual bool continuous() const = 0;
  virtual bool needs_comparison() const = 0;
  virtual const UnsureKeys& unsure() const = 0;
  virtual const TopicMark& topic_mark() const = 0;
  // These four are durable when they return.
  virtual Status set_topic_mark(const TopicMark& mark) = 0;
  // The topic has lost records: demands a comparison, and ends continuous().
  virtual Status distrust_topic() = 0;
  virtual Status demand_comparison() = 0;
  virtual Status add_unsure(std::string_view key) = 0;

  // Notes the end of the database's log.
  virtual Status mark() = 0;
  // Takes the snapshot for read(); poll() stops where it ends. Code::locked: not now.
  virtual Status freeze() = 0;
  virtual bool reached() const = 0;
  // The topic equals the snapshot, except for these keys.
  virtual Status compared(const UnsureKeys& except) = 0;
};

}  // namespace edgelog::connect
