#pragma once
// Each value as members of a JSON object. --json and the console's API both come from here.
#include "ops/model/document.h"
#include "ops/model/series.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops {

// Alerts, totals and nodes.
void describe(Document& out, const Alert& alert);
void describe(Document& out, const Snapshot& snapshot);
void describe(Document& out, const Node& node);
void describe(Document& out, const Agent& agent);
void describe(Document& out, const Topic& topic);
void describe(Document& out, const TopicSetting& setting);
void describe(Document& out, const Group& group);
void describe(Document& out, const Loss& loss);
void describe(Document& out, const Job& job);
void describe(Document& out, const Series& series);
// A key, value or header that is no UTF-8 comes as NAME_base64. `embed`: the value is JSON, and is written as such.
void describe(Document& out, const Event& event, bool embed = false);

// With their streams, partitions and members.
void describe_fully(Document& out, const Agent& agent, const std::vector<Loss>& all_losses);
void describe_fully(Document& out, const Topic& topic);
void describe_fully(Document& out, const Group& group);

}  // namespace edgelog::ops
