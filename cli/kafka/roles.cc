#include "cli/kafka/roles.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <map>

#include "cli/model/watched.h"
#include "common/uplink/names.h"

namespace edgelog::cli {
namespace {

using Patterns = std::vector<std::string>;

constexpr const char* connect_dead_letters = "edgelog.connect.dead-letters";

// Collects rights, and notes which of the grant's lists the roles have used.
class Granting {
 public:
  explicit Granting(const Grant& grant)
      : user_(grant.user),
        lists_{{"topics", grant.topics},
               {"outputs", grant.outputs},
               {"groups", grant.groups},
               {"transactional-ids", grant.transactional_ids}} {}

  Status add_role(const std::string& role);
  Result<Rights> finish() const;

 private:
  using enum Operation;

  Patterns given(const std::string& flag, const Patterns& otherwise = {});
  Patterns required(const std::string& flag);
  void allow(std::initializer_list<Operation> operations, Resource resource, const Patterns& patterns);
  void allow_on_cluster(Operation operation) { allow({operation}, Resource::cluster, {"kafka-cluster"}); }

  void gateway();
  void sink();
  void source();
  void lake();
  void streams();
  void console();
  void watch();
  void registry();
  void reader();
  void writer();
  void admin();

  const std::string user_;
  const std::map<std::string, Patterns> lists_;
  std::set<std::string> used_;
  std::string missing_;
  Rights rights_;
};

Patterns Granting::given(const std::string& flag, const Patterns& otherwise) {
  used_.insert(flag);
  return lists_.at(flag).empty() ? otherwise : lists_.at(flag);
}

Patterns Granting::required(const std::string& flag) {
  if (lists_.at(flag).empty()) missing_ = flag;
  return given(flag);
}

void Granting::allow(std::initializer_list<Operation> operations, Resource resource, const Patterns& patterns) {
  for (const std::string& pattern : patterns) {
    const bool prefixed = pattern.size() > 1 && pattern.ends_with('*');
    for (const Operation operation : operations)
      rights_.insert({resource, pattern.substr(0, pattern.size() - (prefixed ? 1 : 0)), prefixed, operation});
  }
}

// It reads event topics to tell an agent which of its batches have arrived.
void Granting::gateway() {
  Patterns topics = given("topics", {"*"});
  for (const auto own :
       {uplink::gaps_topic, uplink::dead_letter_topic, uplink::fleet_topic, fleet::sites_topic, fleet::questions_topic})
    topics.emplace_back(own);
  allow({read, write, create, describe_configs}, Resource::topic, topics);
  allow({read}, Resource::group, given("groups", {"edgelog-gateway"}));
  allow_on_cluster(describe_configs);
}

void Granting::sink() {
  allow({read}, Resource::topic, required("topics"));
  allow({write, create}, Resource::topic, {connect_dead_letters});
  allow({read}, Resource::group, given("groups", {"connect-*"}));
  allow({describe}, Resource::group, {"edgelog-connect"});
}

// It reads its topic to find where it stopped. librdkafka looks up a group even for a consumer that joins none.
void Granting::source() {
  allow({read, write, create, describe_configs}, Resource::topic, required("topics"));
  allow({write, create}, Resource::topic, {connect_dead_letters});
  allow({read}, Resource::group, given("groups", {"connect-*"}));
  allow({describe}, Resource::group, {"edgelog-connect"});
}

// It reads the sites' reports to know how complete its tables are. A sink lacks these rights, since whoever writes to
// the topic of erasures can erase from every lake.
void Granting::lake() {
  allow({read}, Resource::topic, required("topics"));
  allow({read}, Resource::topic,
        {std::string(uplink::fleet_topic), std::string(fleet::sites_topic), std::string(uplink::gaps_topic)});
  allow({read, write}, Resource::topic, {"edgelog.connect.erasures"});
  allow({read}, Resource::group, given("groups", {"connect-*"}));
  allow({describe}, Resource::group, {"edgelog-connect"});
}

void Granting::streams() {
  allow({read, describe_configs}, Resource::topic, required("topics"));
  allow({read, write, create, describe_configs}, Resource::topic, required("outputs"));
  allow({write, create}, Resource::topic, {std::string(uplink::dead_letter_topic)});
  allow({read}, Resource::group, given("groups", {"edgelog-streams*"}));
  allow({write}, Resource::transactional_id, given("transactional-ids", {"edgelog-streams*"}));
}

void Granting::console() {
  allow({describe, describe_configs}, Resource::topic, {"*"});
  allow({read}, Resource::topic, {"edgelog.*"});
  allow({read}, Resource::topic, given("topics"));
  allow({describe}, Resource::group, {"*"});
  allow_on_cluster(describe);
}

void Granting::watch() {
  console();
  for (const char* own : {alerts_topic, devices_topic, watch_topic}) allow({write, create}, Resource::topic, {own});
  allow({read}, Resource::group, {watch_group});
}

// A schema registry tries to create its topic at every start, and goes on only when it is told that the topic exists.
void Granting::registry() {
  allow({read, write, create, describe_configs}, Resource::topic, given("topics", {"_schemas"}));
  allow({read}, Resource::group, given("groups", {"schema-registry", "karapace-*"}));
}

void Granting::reader() {
  allow({read}, Resource::topic, required("topics"));
  allow({read}, Resource::group, given("groups", {user_ + "*"}));
}

void Granting::writer() {
  allow({write}, Resource::topic, required("topics"));
  allow({write}, Resource::transactional_id, given("transactional-ids"));
}

void Granting::admin() {
  for (const Resource resource : {Resource::topic, Resource::group, Resource::transactional_id})
    allow({all}, resource, {"*"});
  allow_on_cluster(all);
}

Status Granting::add_role(const std::string& role) {
  const std::map<std::string, void (Granting::*)()> roles{
      {"gateway", &Granting::gateway}, {"sink", &Granting::sink},        {"source", &Granting::source},
      {"streams", &Granting::streams}, {"console", &Granting::console},  {"reader", &Granting::reader},
      {"writer", &Granting::writer},   {"admin", &Granting::admin},      {"watch", &Granting::watch},
      {"lake", &Granting::lake},       {"registry", &Granting::registry}};
  if (!roles.contains(role))
    return Error{Code::invalid, fmt::format("--role: expected {}, got \"{}\"", role_names, role)};
  (this->*roles.at(role))();
  if (missing_.empty()) return Ok{};
  return Error{Code::invalid, fmt::format("role {} needs --{}: names, PREFIX* or '*' for all", role, missing_)};
}

Result<Rights> Granting::finish() const {
  for (const auto& [flag, patterns] : lists_) {
    if (!patterns.empty() && !used_.contains(flag))
      return Error{Code::invalid, fmt::format("--{} has no effect with this role", flag)};
    for (const std::string& pattern : patterns)
      if (pattern.empty() || pattern.find('*') < pattern.size() - 1 || pattern.find(' ') != std::string::npos)
        return Error{Code::invalid, fmt::format("--{}: expected a name, PREFIX* or *, got \"{}\"", flag, pattern)};
  }
  return rights_;
}

template <std::size_t size>
std::string name_of_number(const std::array<const char*, size>& names, std::int8_t number) {
  const auto index = static_cast<std::size_t>(static_cast<std::uint8_t>(number));
  return index < size ? names.at(index) : std::to_string(index);
}

}  // namespace

std::string resource_text(Resource resource) {
  constexpr std::array names{"unknown",          "any", "topic", "group", "cluster", "transactional-id",
                             "delegation-token", "user"};
  return name_of_number(names, static_cast<std::int8_t>(resource));
}

std::string operation_text(Operation operation) {
  constexpr std::array names{
      "Unknown",         "Any",          "All",           "Read",          "Write",           "Create",
      "Delete",          "Alter",        "Describe",      "ClusterAction", "DescribeConfigs", "AlterConfigs",
      "IdempotentWrite", "CreateTokens", "DescribeTokens"};
  return name_of_number(names, static_cast<std::int8_t>(operation));
}

Result<Rights> rights_of(const Grant& grant) {
  if (grant.roles.empty()) return Error{Code::invalid, fmt::format("expected --role {}", role_names)};
  Granting granting(grant);
  for (const std::string& role : grant.roles) TRY(granting.add_role(role));
  return granting.finish();
}

}  // namespace edgelog::cli
