#pragma once
// A Sparkplug metric has its name in a value, where mapping_secrets.h does not look. A rule asks for a secret metric
// with `when = { name = [...] }`. Pure.
#include <string>

namespace edgelog::agent {

class LeftOutSecrets;
class Mapping;

// Takes out of what sparkplug.h has written the metrics that are named like a secret, also inside templates, and the
// data sets with such a column.
void remove_secret_metrics(const Mapping& mapping, std::string& json, LeftOutSecrets& told);

}  // namespace edgelog::agent
