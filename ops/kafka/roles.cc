#include "ops/kafka/roles.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <map>

#include "common/audit/entry.h"
#include "common/fleet/declaration.h"
#include "common/fleet/stored_download.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "common/uplink/commands.h"
#include "common/uplink/names.h"
#include "ops/kafka/undone.h"
#include "ops/model/announcements.h"
#include "ops/model/watched.h"

namespace edgelog::ops {
namespace {

using Patterns = std::vector<std::string>;

constexpr const char* connect_dead_letters = "edgelog.connect.dead-letters";

// A scope is stored as rights to describe transactional ids that nobody uses (docs/internals/decisions/sites.md).
// The first prefix is that of 0.5, where it named agents.
constexpr std::string_view agent_scope_prefix = "edgelog.view.sites:", site_scope_prefix = "edgelog.view.buildings:";
constexpr std::string_view topic_scope_prefix = "edgelog.view.topics:";
constexpr const char* acts_scope_name = "edgelog.view.acts";

bool is_scope_right(const Right& right) {
  return right.resource == Resource::transactional_id && right.allowed && right.operation == Operation::describe &&
         (right.name.starts_with(agent_scope_prefix) || right.name.starts_with(site_scope_prefix) ||
          right.name.starts_with(topic_scope_prefix) || right.name == acts_scope_name);
}

// Returns the word as a Scope holds it, or nothing if it can match no agent.
std::optional<std::string> agent_word(std::string_view given) {
  const bool is_label = given.find('=') != std::string_view::npos;
  const std::string name = text::lower_case(text::trim(text::take_until(given, '=')));
  const std::string value(text::trim(given));
  if (is_label) return name.empty() || value.empty() ? std::nullopt : std::optional(name + '=' + value);
  std::string example = name;
  std::ranges::replace(example, '*', 'x');
  return uplink::valid_agent_id(example) ? std::optional(name) : std::nullopt;
}

// Likewise for sites, whose names may have capitals and spaces.
std::optional<std::string> site_word(std::string_view given) {
  if (given.find('=') != std::string_view::npos) return agent_word(given);
  return check_site_name(text::trim(given)) ? std::optional(std::string(text::trim(given))) : std::nullopt;
}

bool allows_on_trail(const Rights& rights, Operation operation) {
  return rights.contains({Resource::topic, audit::topic, false, operation}) ||
         rights.contains({Resource::topic, audit::topic, false, Operation::all});
}

// `edgelog watch` has the same rights to read, but also writes its own topic.
bool is_console_login(const Rights& rights) {
  return rights.contains({Resource::topic, "edgelog.", true, Operation::read}) &&
         !rights.contains({Resource::topic, watch_topic, false, Operation::write}) &&
         rights.contains({Resource::cluster, "kafka-cluster", false, Operation::describe});
}

// Collects rights, and notes which of the grant's lists the roles have used.
class Granting {
 public:
  explicit Granting(const Grant& grant)
      : user_(grant.user),
        lists_{{"topics", grant.topics},
               {"outputs", grant.outputs},
               {"groups", grant.groups},
               {"transactional-ids", grant.transactional_ids},
               {"sites", grant.sites}} {}

  Status add_role(const std::string& role);
  Result<Rights> finish() const;

 private:
  using enum Operation;

  Patterns given(const std::string& flag, const Patterns& otherwise = {});
  Patterns required(const std::string& flag);
  void allow(std::initializer_list<Operation> operations, Resource resource, const Patterns& patterns);
  Status check_pattern(const std::string& flag, const std::string& pattern) const;
  void allow_on_cluster(Operation operation) { allow({operation}, Resource::cluster, {"kafka-cluster"}); }
  void allow_announcing() { allow({write, create, describe_configs}, Resource::topic, {workers_topic}); }

  void gateway();
  void sink();
  void source();
  void lake();
  void streams();
  void observer();
  void console();
  void watch();
  void registry();
  void reader();
  void writer();
  void service();
  void viewer();
  void caretaker();
  void auditor();
  void planner();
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
  for (const auto own : {uplink::outcomes_topic, fleet::handovers_topic}) topics.emplace_back(own);
  allow({read, write, create, describe_configs}, Resource::topic, topics);
  allow({alter_configs}, Resource::topic, {std::string(uplink::gaps_topic)});  // It lifts the retention that 0.6 set.
  allow({read}, Resource::topic, {std::string(fleet::releases_topic)});
  allow({read}, Resource::topic, {watch_topic});  // The register says who may take a site's commands.
  allow({read}, Resource::group, given("groups", {"edgelog-gateway"}));
  allow_on_cluster(describe_configs);
}

void Granting::sink() {
  allow({read}, Resource::topic, required("topics"));
  allow({read}, Resource::topic, {"edgelog.connect.erasures"});
  allow({write, create}, Resource::topic, {connect_dead_letters});
  allow({read}, Resource::group, given("groups", {"connect-*"}));
  allow({describe}, Resource::group, {"edgelog-connect"});
  allow_announcing();
}

// It reads its topic to find where it stopped. librdkafka looks up a group even for a consumer that joins none.
void Granting::source() {
  allow({read, write, create, describe_configs}, Resource::topic, required("topics"));
  allow({write, create}, Resource::topic, {connect_dead_letters});
  allow({read}, Resource::group, given("groups", {"connect-*"}));
  allow({describe}, Resource::group, {"edgelog-connect"});
  allow_announcing();
}

// It reads the sites' reports to know how complete its tables are. A sink lacks these rights, since whoever writes to
// the topic of erasures can erase from every lake.
void Granting::lake() {
  allow({read, describe_configs}, Resource::topic, required("topics"));
  allow({read, write, create}, Resource::topic, {"edgelog.connect.lakes"});
  allow({read}, Resource::topic,
        {std::string(uplink::fleet_topic), std::string(fleet::sites_topic), std::string(uplink::gaps_topic)});
  allow({read, write}, Resource::topic, {"edgelog.connect.erasures"});
  allow({write}, Resource::topic, {audit::topic});
  allow({read}, Resource::group, given("groups", {"connect-*"}));
  allow({describe}, Resource::group, {"edgelog-connect"});
  allow_announcing();
}

void Granting::streams() {
  allow({read, describe_configs}, Resource::topic, required("topics"));
  allow({read, write, create, describe_configs}, Resource::topic, required("outputs"));
  allow({write, create}, Resource::topic, {std::string(uplink::dead_letter_topic)});
  allow({read}, Resource::topic, {workers_topic, std::string(fleet::sites_topic)});  // for first copies, and zones
  allow({read, write, create, describe_configs}, Resource::topic, {"edgelog.tables.*"});
  allow({read}, Resource::group, given("groups", {"edgelog-streams*"}));
  allow({write}, Resource::transactional_id, given("transactional-ids", {"edgelog-streams*"}));
  allow_announcing();
}

void Granting::observer() {
  allow({describe, describe_configs}, Resource::topic, {"*"});
  allow({read}, Resource::topic, {"edgelog.*"});
  allow({read}, Resource::topic, given("topics"));
  allow({describe}, Resource::group, {"*"});
  allow_on_cluster(describe);
}

void Granting::console() {
  observer();
  allow({write, describe_configs}, Resource::topic, {audit::topic});
  allow({write}, Resource::topic, {alerts_topic, devices_topic});
}

void Granting::watch() {
  observer();
  for (const char* own : {alerts_topic, devices_topic, watch_topic, undone_topic})
    allow({write, create}, Resource::topic, {own});
  allow({read}, Resource::group, {watch_group});
}

// A schema registry tries to create its topic at every start, and goes on only when it is told that the topic exists.
void Granting::registry() {
  allow({read, write, create, describe_configs}, Resource::topic, given("topics", {"_schemas"}));
  allow({read}, Resource::group, given("groups", {"schema-registry", "karapace-*"}));
}

// Frameworks such as Quix Streams ask for a topic's settings before they read or write it.
void Granting::reader() {
  allow({read, describe_configs}, Resource::topic, required("topics"));
  allow({read}, Resource::group, given("groups", {user_ + "*"}));
}

// Its first record creates a topic that is missing, as it does on a log without logins.
void Granting::writer() {
  allow({write, create, describe_configs}, Resource::topic, required("topics"));
  allow({write}, Resource::transactional_id, given("transactional-ids"));
}

// It reads some topics and writes others in transactions, as examples/pipeline/service.py does.
void Granting::service() {
  reader();
  allow({write, create, describe_configs}, Resource::topic, required("outputs"));
  allow({write}, Resource::transactional_id, given("transactional-ids", {user_}));
}

void Granting::viewer() {
  const auto add_to_scope = [this](std::string_view prefix, const std::string& word) {
    rights_.insert({Resource::transactional_id, std::string(prefix) + word, false, describe});
  };
  for (const std::string& site : required("sites")) {
    add_to_scope(site_scope_prefix, site_word(site).value_or(""));
    if (const auto agent = agent_word(site)) add_to_scope(agent_scope_prefix, *agent);
  }
  for (const std::string& topic : given("topics")) add_to_scope(topic_scope_prefix, topic);
  rights_.insert(deny_all_topics);
}

void Granting::caretaker() {
  viewer();
  rights_.insert({Resource::transactional_id, acts_scope_name, false, describe});
}

void Granting::auditor() { allow({read, describe_configs}, Resource::topic, {audit::topic}); }

// For `edgelog plan`. It sees settings, rules and names, but no event.
void Granting::planner() {
  allow({describe, describe_configs}, Resource::topic, {"*"});
  allow({read}, Resource::topic,
        {"edgelog.pipeline", "edgelog.connect.lakes", workers_topic, devices_topic, watch_topic, alerts_topic,
         std::string(fleet::sites_topic), std::string(uplink::fleet_topic)});
  allow_on_cluster(describe);
}

void Granting::admin() {
  for (const Resource resource : {Resource::topic, Resource::group, Resource::transactional_id})
    allow({all}, resource, {"*"});
  allow_on_cluster(all);
}

Status Granting::add_role(const std::string& role) {
  const std::map<std::string, void (Granting::*)()> roles{
      {"gateway", &Granting::gateway}, {"sink", &Granting::sink},           {"source", &Granting::source},
      {"streams", &Granting::streams}, {"console", &Granting::console},     {"reader", &Granting::reader},
      {"writer", &Granting::writer},   {"admin", &Granting::admin},         {"watch", &Granting::watch},
      {"lake", &Granting::lake},       {"registry", &Granting::registry},   {"viewer", &Granting::viewer},
      {"auditor", &Granting::auditor}, {"caretaker", &Granting::caretaker}, {"planner", &Granting::planner},
      {"service", &Granting::service}};
  if (!roles.contains(role))
    return Error{Code::invalid, fmt::format("--role: expected {}, got \"{}\"", role_names, role)};
  (this->*roles.at(role))();
  if (missing_.empty()) return Ok{};
  return Error{Code::invalid, fmt::format("role {} needs --{}: names, PREFIX* or '*' for all", role, missing_)};
}

Status Granting::check_pattern(const std::string& flag, const std::string& pattern) const {
  const auto refuse = [&](const char* expected) {
    return Error{Code::invalid, fmt::format("--{}: expected {}, got \"{}\"", flag, expected, pattern)};
  };
  if (flag == "sites")
    return site_word(pattern) ? Status(Ok{})
                              : refuse("the name of a site or an agent, a pattern with *, or LABEL=VALUE");
  if (pattern.empty() || pattern.find('*') < pattern.size() - 1 || pattern.find(' ') != std::string::npos)
    return refuse("a name, PREFIX* or *");
  if (pattern == audit::topic) return refuse("another topic, since only --role auditor reaches the audit trail");
  if (rights_.contains(deny_all_topics) && (pattern.starts_with("edgelog.") || pattern.starts_with("__")))
    return refuse("topics of events, since a viewer sees no internal topic");
  return Ok{};
}

Result<Rights> Granting::finish() const {
  for (const auto& [flag, patterns] : lists_) {
    if (!patterns.empty() && !used_.contains(flag))
      return Error{Code::invalid, fmt::format("--{} has no effect with this role", flag)};
    for (const std::string& pattern : patterns) TRY(check_pattern(flag, pattern));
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

std::optional<Scope> scope_of(const Rights& rights) {
  std::optional<Scope> scope;
  for (const Right& right : rights) {
    if (!is_scope_right(right)) continue;
    if (!scope) scope.emplace();
    scope->acts = scope->acts || right.name == acts_scope_name;
    if (right.name == acts_scope_name) continue;
    Scope::Words& words = right.name.starts_with(agent_scope_prefix)  ? scope->agents
                          : right.name.starts_with(site_scope_prefix) ? scope->sites
                                                                      : scope->topics;
    words.insert(right.name.substr(right.name.find(':') + 1));
  }
  return scope;
}

bool allows_more_than_a_scope(const Rights& rights) {
  return std::ranges::any_of(rights, [](const Right& right) { return right.allowed && !is_scope_right(right); });
}

bool is_administrator(const Rights& rights) {
  bool allowed = false;
  for (const Right& right : rights) {
    if (right.resource != Resource::cluster ||
        (right.operation != Operation::all && right.operation != Operation::alter))
      continue;
    if (!right.allowed) return false;
    allowed = allowed || (right.host == "*" && right.name == "kafka-cluster");
  }
  return allowed;
}

bool is_auditor(const Rights& rights) { return allows_on_trail(rights, Operation::read); }

Rights missing_trail_rights(const Rights& rights) {
  const auto has = [&](const char* topic, bool prefixed, Operation operation) {
    return rights.contains({Resource::topic, topic, prefixed, operation});
  };
  const bool is_console = is_console_login(rights);
  const bool is_lake =
      has("edgelog.connect.erasures", false, Operation::write) && has("edgelog.fleet", false, Operation::read);
  Rights missing;
  if (is_console || is_lake) missing.insert({Resource::topic, audit::topic, false, Operation::write});
  if (is_console) missing.insert({Resource::topic, audit::topic, false, Operation::describe_configs});
  std::erase_if(missing, [&](const Right& right) { return rights.contains(right); });
  return missing;
}

Rights missing_act_rights(const Rights& rights) {
  Rights missing;
  if (!is_console_login(rights) || !allows_on_trail(rights, Operation::write)) return missing;
  for (const char* topic : {alerts_topic, devices_topic})
    if (const Right right{Resource::topic, topic, false, Operation::write}; !rights.contains(right))
      missing.insert(right);
  return missing;
}

Rights trail_denials(const Rights& rights) {
  const auto reaches_trail = [](const Right& right) {
    return right.resource == Resource::topic && right.allowed &&
           (right.prefixed ? std::string_view(audit::topic).starts_with(right.name) : right.name == "*");
  };
  if (is_administrator(rights) || std::ranges::none_of(rights, reaches_trail)) return {};
  using enum Operation;
  if (!allows_on_trail(rights, read) && !allows_on_trail(rights, write))
    return {{Resource::topic, audit::topic, false, all, false}};
  Rights denials;
  for (const Operation operation : {read, write, create, remove, alter, alter_configs})
    if (!allows_on_trail(rights, operation)) denials.insert({Resource::topic, audit::topic, false, operation, false});
  return denials;
}

bool is_trail_denial(const Right& right) {
  return right.resource == Resource::topic && !right.allowed && !right.prefixed && right.name == audit::topic;
}

}  // namespace edgelog::ops
