#pragma once
// Calls an enrolment service over HTTPS, and blocks meanwhile. Any thread.
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/enrol/form.h"
#include "common/enrol/invitation.h"
#include "common/net/proxy.h"

namespace edgelog::enrol {

// The common name of every enrolment service's certificate. Neither a site nor a Mosquitto can get it: their names
// have no spaces.
inline constexpr std::string_view service_name = "edgelog enrolment";
// A service answers so if the request is for another server.
inline constexpr int status_misdirected = 421;

// Tries each address of the service's host, or asks the proxy. Nothing is sent before the server has shown a
// certificate for service_name that the CA or a successor signed; dates are not checked, so the clock may be wrong.
// Code::invalid: the service refuses, and `what` is its reason. Code::not_found: so it does, but another server may
// not. After Code::io, a later call may succeed.
Result<Form> call(const Service& service, std::string_view path, const Form& request, const std::string& token = {},
                  const io::Proxy& proxy = {});

}  // namespace edgelog::enrol
