#include "edge-agent/manage/plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/fleet/bundle.h"
#include "common/fleet/records.h"
#include "edge-agent/adapters/agent_config_checks.h"
#include "edge-agent/adapters/enrolment/inputs_max.h"
#include "edge-agent/adapters/site_inputs.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/topic_filters.h"
#include "edge-agent/mappings/bundle_mapping.h"

namespace edgelog::agent {
namespace {

template <class... T>
Error refusal(fmt::format_string<T...> format, T&&... values) {
  return {Code::invalid, fmt::format(format, std::forward<T>(values)...)};
}

Status placed(const Status& status, const std::string& place) {
  return status ? Status(Ok{}) : refusal("{}: {}", place, status.error().what);
}

bool is_at(const std::string& address, const std::string& host, std::uint16_t port) {
  const auto endpoint = config::parse_endpoint(address);
  return endpoint && endpoint->host == host && endpoint->port == port;
}

bool share_a_server(const InputConfig& a, const InputConfig& b) {
  return a.kind->speaks_mqtt && b.kind->speaks_mqtt && !a.answers_itself && a.host == b.host && a.port == b.port;
}

Status check_place(const fleet::BundleInput& wish, const InputConfig& input) {
  if (wish.kind && *wish.kind != input.kind->name) return refusal("its kind is \"{}\", and stays so", input.kind->name);
  const bool stays =
      wish.host.value_or(input.host) == input.host && wish.port.value_or(input.port) == input.port &&
      (!wish.server || (input.answers_itself ? *wish.server == "none" : is_at(*wish.server, input.host, input.port))) &&
      (!wish.listen || is_at(*wish.listen, input.listen.host, input.listen.port));
  if (stays) return Ok{};
  return refusal("the site has it at another address, where messages may wait; `edgelog agent settings` shows it");
}

// A new subscriber gets the login of the site's own input at that server, so no login goes anywhere else.
Result<InputConfig> new_subscriber(const AgentConfig& own, const fleet::BundleInput& wish) {
  if ((wish.kind && *wish.kind != subscriber_kind.name) || wish.listen || wish.server)
    return refusal("the site has no input of this name; names are fixed, and a bundle can add only the kind \"mqtt\"");
  const auto is_plain = [](char c) { return c == '-' || c == '_' || c == '.' || std::isalnum(c & 0xff) != 0; };
  if (wish.name.empty() || wish.name.size() > 64 || !std::ranges::all_of(wish.name, is_plain))
    return refusal("expected a name of 1 to 64 letters, digits and . _ -");
  if (!wish.mapping) return refusal("the site has no input of this name, and a new one needs a mapping");
  InputConfig input;
  input.name = wish.name;
  input.kind = &subscriber_kind;
  input.host = wish.host.value_or("127.0.0.1");
  input.port = wish.port.value_or(1883);
  const auto known = std::ranges::find_if(own.inputs, [&](const auto& other) { return share_a_server(input, other); });
  if (known != own.inputs.end()) {
    input.user = known->user;
    input.password = known->password;
    input.server_tls = known->server_tls;
  } else if (std::ranges::none_of(own.manage.servers,
                                  [&](const auto& address) { return is_at(address, input.host, input.port); })) {
    return refusal("the site's file allows no input at {}:{}; add that to manage.servers there", input.host,
                   input.port);
  }
  for (const InputConfig& other : own.inputs)
    if (share_a_server(input, other))
      std::ranges::copy(other.mapping.secrets, std::back_inserter(input.mapping.secrets));
  return input;
}

bool numbers_alike(const SourceRule& a, const SourceRule& b) {
  return a.kind == b.kind && a.number == b.number && a.incarnation == b.incarnation && a.modulus == b.modulus &&
         a.name.sample() == b.name.sample() && a.name.fields() == b.name.fields() && a.confirmed == b.confirmed &&
         a.lost == b.lost;
}

// Those of a shipped mapping are as safe in its extension, and a new version may add one under a running bundle.
bool has_own_identities(const Mapping& mapping) {
  if (mapping.identities.empty() || mapping.extends.empty()) return !mapping.identities.empty();
  const auto base = read_bundle_mapping({}, mapping.extends, "");
  return !base || base->identities != mapping.identities;
}

// No trial could show these faults: a wrong number makes events look like repeats, and a confirmation is a publish.
Status check_source(const Mapping& own, const Mapping& next, bool ships, bool is_new) {
  if (!is_new && (own.source.kind == SourceKind::ring) != (next.source.kind == SourceKind::ring))
    return refusal("whether devices get confirmations ([source] kind = \"ring\") can change only in the site's file");
  if (ships) return Ok{};
  if (!is_new && next.identities != own.identities && has_own_identities(next))
    return refusal("[[identity]] can change only in the site's file, since a wrong one drops events as repeats");
  if (!is_new && next.source.kind != SourceKind::plain && !numbers_alike(own.source, next.source))
    return refusal("[source] can change only in the site's file, since a wrong number drops events as repeats");
  for (const TopicRule& rule : next.topics) {
    const auto confirms_alike = [&](const TopicRule& other) { return other.confirm.sample() == rule.confirm.sample(); };
    if (!rule.confirm.empty() && std::ranges::none_of(own.topics, confirms_alike))
      return refusal("a new `confirm` topic can come only from the site's file, since the agent publishes there");
  }
  return Ok{};
}

bool reads_alike(const TopicRule& a, const TopicRule& b) {
  return a.binary == b.binary && a.xml == b.xml && a.sparkplug == b.sparkplug && a.columns == b.columns;
}

// Secrets are found by their names. A rule that reads the same payloads in another form would not see those.
Status check_secrets(const Mapping& own, const Mapping& next) {
  if (own.secrets.empty()) return Ok{};
  for (const TopicRule& rule : next.topics) {
    const auto is_same = [&](const TopicRule& other) {
      return other.pattern.text() == rule.pattern.text() && reads_alike(other, rule);
    };
    if (rule.ignore || std::ranges::any_of(own.topics, is_same)) continue;
    for (const TopicRule& other : own.topics) {
      const bool hides_names =
          rule.binary || !rule.columns.empty() || (other.xml && !rule.xml) || any_is_secret(own.secrets, other.columns);
      if (hides_names && !reads_alike(other, rule) && filters_meet(other.pattern.filter(), rule.pattern.filter()))
        return refusal(
            "'{}' reads payloads in a form in which the site's secrets would not be found; only the site's "
            "file can change that",
            rule.pattern.text());
    }
  }
  return Ok{};
}

Status change_input(InputConfig& input, const fleet::BundleInput& wish, const fleet::Bundle& bundle, bool is_new) {
  if (wish.time_zone) input.time_zone = *wish.time_zone;
  if (wish.mapping) {
    auto mapping = TAKE(mapping_for(input, bundle, *wish.mapping));
    const bool ships = !fleet::is_mapping_file(*wish.mapping);
    TRY(check_source(input.mapping, mapping, ships, is_new));
    if (!ships) TRY(check_secrets(input.mapping, mapping));
    input.mapping = std::move(mapping);
    input.mapping_source = ships ? *wish.mapping : fleet::short_hash(bundle.files.at(*wish.mapping));
  }
  if (wish.time_zone && !(input.mapping.time.zone = TimeZone::load(*wish.time_zone)))
    return refusal("the site knows no time zone {}", *wish.time_zone);
  if (wish.filters) {
    if (!input.kind->subscribes) return refusal("only the kind \"mqtt\" has filters");
    for (const std::string& filter : *wish.filters)
      if (!valid_filter(filter)) return refusal("filters: expected MQTT topic filters, not '{}'", filter);
    input.filters = without_covered(*wish.filters);
  }
  const auto objected = objections(input, {});
  if (!objected.empty()) return refusal("{}: expected {}", objected.front().key, objected.front().expected);
  return Ok{};
}

// A filter of `other` whose messages `input` gets too; empty: there is none.
std::string shared_filter(const InputConfig& input, const InputConfig& other) {
  if (other.name == input.name || !share_a_server(input, other)) return {};
  for (const std::string& theirs : filters_of(other))
    for (const std::string& filter : filters_of(input))
      if (filters_meet(filter, theirs)) return theirs;
  return {};
}

bool overlap_in(const AgentConfig& own, const std::string& one, const std::string& other) {
  const auto a = std::ranges::find(own.inputs, one, &InputConfig::name);
  const auto b = std::ranges::find(own.inputs, other, &InputConfig::name);
  return a != own.inputs.end() && b != own.inputs.end() && !shared_filter(*a, *b).empty();
}

// An input that reads another's topics doubles its events, or makes dead letters of its secrets. That is also what
// renaming comes to.
Status check_no_doubles(const AgentConfig& own, const InputConfig& input, const std::vector<InputConfig>& others) {
  for (const InputConfig& other : others)
    if (const std::string theirs = shared_filter(input, other);
        !theirs.empty() && !overlap_in(own, input.name, other.name))
      return refusal("input {} reads {} there already, so events would come twice; an input keeps its name", other.name,
                     theirs);
  return Ok{};
}

class Planner {
 public:
  Planner(const AgentConfig& own, const Plan& running, const fleet::Bundle& bundle)
      : own_(own), running_(running), bundle_(bundle), plan_(own_plan(own)) {}

  Result<Plan> make(const fleet::BundleSettings& settings) {
    const auto place = [](const fleet::BundleInput& wish) {
      return fmt::format("{}: input {}", wish.where, wish.name);
    };
    for (const fleet::BundleInput& wish : settings.inputs) TRY(placed(plan_input(wish), place(wish)));
    for (const fleet::BundleInput& wish : settings.inputs) TRY(placed(check_input(wish.name), place(wish)));
    for (const fleet::BundleStream& wish : settings.streams)
      TRY(placed(plan_stream(wish), fmt::format("{}: stream {}", wish.where, wish.topic)));
    for (InputConfig& input : plan_.inputs) input.mapping.needed_fields = bundle_.needed_fields;
    return std::move(plan_);
  }

 private:
  Status plan_input(const fleet::BundleInput& wish) {
    const auto own = std::ranges::find(plan_.inputs, wish.name, &InputConfig::name);
    if (own != plan_.inputs.end()) {
      TRY(check_place(wish, *own));
      return change_input(*own, wish, bundle_, false);
    }
    if (plan_.inputs.size() >= inputs_max) return refusal("a site has at most {} inputs", inputs_max);
    auto added = TAKE(new_subscriber(own_, wish));
    const auto before = std::ranges::find(running_.inputs, wish.name, &InputConfig::name);
    if (before != running_.inputs.end() && !share_a_server(added, *before))
      return refusal("it reads {}:{}, where messages may wait; give the new one another name", before->host,
                     before->port);
    return change_input(plan_.inputs.emplace_back(std::move(added)), wish, bundle_, true);
  }

  Status check_input(const std::string& name) const {
    const InputConfig& input = *std::ranges::find(plan_.inputs, name, &InputConfig::name);
    if (const std::string stream = impossible_stream(input.mapping, own_.site); !stream.empty())
      return refusal("its mapping makes '{}' at this site, which is no name for a topic", stream);
    TRY(check_no_doubles(own_, input, plan_.inputs));
    return check_no_doubles(own_, input, running_.inputs);  // they stay for the trial
  }

  Status plan_stream(const fleet::BundleStream& wish) {
    StreamSettings& stream = plan_.streams.try_emplace(wish.topic, own_.core.defaults).first->second;
    const StreamSettings own = stream;
    if (wish.linger) stream.linger = *wish.linger == Duration{0} ? until_answered : *wish.linger;
    stream.priority = static_cast<std::int32_t>(wish.priority.value_or(stream.priority));
    stream.age_max = wish.age.value_or(stream.age_max);
    stream.bytes_max = wish.bytes.value_or(stream.bytes_max);
    stream.keep_delivered = wish.keep_delivered.value_or(stream.keep_delivered);
    if (wish.when_full)
      stream.when_full = *wish.when_full == "block"         ? WhenFull::block
                         : *wish.when_full == "drop-newest" ? WhenFull::drop_newest
                                                            : WhenFull::drop_oldest;
    // A stream that blocks sooner loses events too: its input waits, and the devices' server keeps only so many.
    if (stream.age_max < own.age_max || stream.when_full != own.when_full)
      return refusal("it would drop events that the site's file keeps; only that file can allow this");
    if (stream.bytes_max < own.bytes_max)
      return refusal(
          "bytes: expected at least {}, as in the site's file; with less, an outage would lose events sooner",
          config::write_bytes(config::ByteSize{own.bytes_max}));
    // A site shortens that time where personal data must not stay.
    if (own.keep_delivered < usual_keep_delivered && stream.keep_delivered > own.keep_delivered)
      return refusal("keep_delivered: expected at most {}, to which the site's file has shortened it",
                     config::write_duration(own.keep_delivered));
    return Ok{};
  }

  const AgentConfig& own_;
  const Plan& running_;
  const fleet::Bundle& bundle_;
  Plan plan_;
};

}  // namespace

Result<Mapping> mapping_for(const InputConfig& input, const fleet::Bundle& bundle, const std::string& name) {
  auto mapping = read_bundle_mapping(bundle, name, bundle.name);
  TRY(mapping);
  for (const std::string& secret : input.mapping.secrets)
    if (!listed(mapping->secrets, secret)) mapping->secrets.push_back(secret);
  TRY(apply_options(input.mapping_options, *mapping));
  if (!input.time_zone.empty()) mapping->time.zone = TimeZone::load(input.time_zone);
  return mapping;
}

std::uint64_t testing_messages(const Plan& running, const Plan& next, const MessagesByInput& mapped) {
  std::uint64_t all = 0;
  std::optional<std::uint64_t> fewest;
  for (const InputConfig& input : next.inputs) {
    const auto before = std::ranges::find(running.inputs, input.name, &InputConfig::name);
    const bool same = before != running.inputs.end() && before->mapping_source == input.mapping_source &&
                      before->filters == input.filters && before->time_zone == input.time_zone;
    const std::uint64_t messages = mapped.contains(input.name) ? mapped.at(input.name) : 0;
    all += messages;
    if (!same) fewest = std::min(fewest.value_or(messages), messages);
  }
  return fewest.value_or(all);
}

Result<Plan> make_plan(const AgentConfig& own, const Plan& running, const fleet::Bundle& bundle) {
  const auto settings = TAKE(fleet::read_bundle(bundle, bundle.name));
  return Planner(own, running, bundle).make(settings);
}

}  // namespace edgelog::agent
