#pragma once
// The one-time code that lets a site enrol or a server join. enrol/README.md has its format.
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::enrol {

// An enrolment service, and how to recognise it.
struct Service {
  std::string address;         // HOST:PORT
  std::string ca_fingerprint;  // of the CA's key
};

enum class Guest : char { site = 'A', server = 'S' };

struct Invitation {
  Guest guest = Guest::site;
  Service service;
  std::string secret;

  // With a new secret.
  static Invitation make(Guest guest, Service service);
  // Ignores white space and case. Code::invalid: mistyped, cut short, or for the other kind of guest.
  static Result<Invitation> from_code(std::string_view code, Guest expected);
  std::string code() const;
};

// What the register knows an invitation by, and the serial number of every certificate that follows from it. It is
// public, and does not reveal the secret.
std::string serial_of(std::string_view secret);

}  // namespace edgelog::enrol
