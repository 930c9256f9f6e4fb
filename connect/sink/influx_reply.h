#pragma once
// Reads why a server has refused points in InfluxDB's line protocol. Pure.
#include <string>
#include <string_view>

#include "connect/port/webhook.h"

namespace edgelog::connect {

std::string complaint_in(const Webhook::Reply& reply);
// Whether some of the points are at fault, and would be refused at every try.
bool blames_points(int status, std::string_view complaint);
// What to append to the complaint about a write that failed as a whole. May be empty.
std::string_view remedy_for_status(int status);

}  // namespace edgelog::connect
