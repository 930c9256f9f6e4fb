#pragma once
// A time zone of the system's database. A local time is written like any other time: as the milliseconds since 1970
// that a clock on the wall shows. Any thread.
#include <memory>
#include <optional>
#include <string>

#include "streams/core/windows.h"

namespace edgelog::streams {

class Zone {
 public:
  Zone();  // UTC
  // `name` is such as "Europe/Amsterdam". Names that depend on the machine, such as "localtime", are unknown.
  static std::optional<Zone> named(const std::string& name);

  Millis to_local(Millis time) const;
  // A local time that occurs twice gives the first of them, and one that is skipped gives the moment of the change.
  Millis from_local(Millis local) const;
  // This zone and all its copies get the rules of `other`. They must then stay on one thread.
  void become(const Zone& other);

 private:
  struct Rules;
  std::shared_ptr<Rules> rules_;
};

}  // namespace edgelog::streams
