#pragma once
// Finds the alarms among messages that wait behind a reading. Translating changes what an input knows of its devices,
// so this works on a copy of that. Loop thread.
#include <string_view>

#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

class ReadAhead {
 public:
  ReadAhead(Intake& intake, Driver& driver);

  // Give it a client's messages in their order.
  bool is_alarm(std::string_view topic, const Payload& payload);

 private:
  const Intake& intake_;
  Driver& driver_;
  Translator translator_;
};

}  // namespace edgelog::agent
