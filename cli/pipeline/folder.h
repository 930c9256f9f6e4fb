#pragma once
// A pipeline's folder (docs/operate/apply.md). Everything that can be checked without a server is checked here.
#include <optional>
#include <set>

#include "cli/pipeline/hooks.h"
#include "ops/kafka/roles.h"
#include "ops/pipeline/connectors.h"
#include "ops/pipeline/definition.h"
#include "streams/query/query.h"

namespace edgelog::ops::applying {

inline constexpr const char* author_of_files = "pipeline";  // The member `by` of the rules and names that apply owns.

// Words of pipeline::Memory::stated. Each definition has the first, except those of version 0.10.
inline constexpr const char *stated_folder = "folder", *stated_sites = "sites";
// A topic's name follows these.
inline constexpr const char *stated_topic = "topic ", *stated_retention = "retention ",
                            *stated_partitions = "partitions ";

inline constexpr std::int64_t default_partitions = 3;  // as for the topics that a gateway creates

struct TopicEntry {
  std::optional<std::int64_t> retention_ms, partitions;  // A retention of 0 is unlimited.
};

struct Login {
  Grant grant;
  Rights rights;
};
using Logins = std::map<std::string, Login>;

// The queries and connectors of a definition.
struct Jobs {
  std::map<std::string, streams::Query> queries;
  std::vector<pipeline::ConnectorText> connectors;

  // The topics that queries and sources create, with settings of their own.
  std::set<std::string> outputs() const;
  bool creates(const std::string& topic) const { return outputs().contains(topic); }
  bool reads(const std::string& topic) const;
};

// What `edgelog-streams` has found in a query's SELECT.
struct SelectFacts {
  bool uses_previous = false;
  std::string refusal_if_new;          // Empty: a worker would start it.
  std::set<std::string> columns = {};  // of its results
};

struct Folder {
  std::string path;
  pipeline::Definition definition = {};  // without serial, author and what earlier versions had
  Jobs jobs = {};
  std::map<std::string, SelectFacts> selects = {};  // of each query, with the folder's own sites
  std::map<std::string, TopicEntry> topics = {};
  Logins logins = {};
  std::vector<DeviceRule> rules = {};
  std::optional<Names> names = {};  // Without devices.csv, all names are left alone.
  std::vector<cli::PlannedSite> sites = {};
};

struct FolderOptions {
  std::string path;
  std::string sites = {};        // a file instead of fleet/sites.csv
  std::string connections = {};  // Those that this folder has are checked with their connectors.
};

// Code::invalid names file, line and cause.
Result<Folder> read_folder(const FolderOptions& options, const Hooks& hooks);

Result<Jobs> read_jobs(const pipeline::Files& files);
Result<Logins> read_logins(const std::string& text);
Status read_topics(const std::string& text, Folder& folder);
Status read_rules(const std::string& text, const std::string& path, Folder& folder);

// Its settings and its connection, as TOML.
std::string text_of(const pipeline::ConnectorText& connector);

// Setup makes these for its programs.
bool is_login_of_setup(std::string_view name);
// As the files have it: "30d" or "unlimited".
std::string retention_word(std::int64_t ms);

}  // namespace edgelog::ops::applying
