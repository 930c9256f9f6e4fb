#pragma once
// What an X.509 certificate says.
#include <string>
#include <vector>

#include "common/base/time.h"

struct asn1_string_st;
struct x509_st;

namespace edgelog::io {

// Of the subject; empty if there is none.
std::string common_name_of(const x509_st* certificate);
// The same for the first certificate in a PEM file.
std::string certificate_name(const std::string& path);
// Its DNS names and IP addresses.
std::vector<std::string> hosts_of(const x509_st* certificate);
// Of an in_addr or in6_addr.
std::string ip_address_text(int family, const void* address);
// Of an ASN1_TIME; zero if it is malformed.
WallMillis wall_time_of(const asn1_string_st* time);

}  // namespace edgelog::io
