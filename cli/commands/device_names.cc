// edgelog device set --name, --room and --file.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/consent.h"
#include "cli/commands/device.h"
#include "cli/commands/name_sheet.h"
#include "cli/fleet/signer.h"
#include "common/text/utf8.h"
#include "ops/devices/whole_device.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

struct NameChange {
  std::string site, device;
  DeviceName before, after;

  std::string key() const { return site + '/' + device; }
  bool changes() const { return before.name != after.name || before.room != after.room; }
  bool replaces() const {
    return (!before.name.empty() && before.name != after.name) || (!before.room.empty() && before.room != after.room);
  }
};

NameChange unchanged_name(const Registry& registry, const std::string& site, std::string_view device) {
  const DeviceNames::OfSite& names = registry.names().of_site(site);
  const auto found = names.find(device);
  const DeviceName present = found == names.end() ? DeviceName{} : found->second;
  return {site, std::string(device), present, present};
}

// Takes the rows of listed devices out of `rows`.
std::vector<NameChange> changes_by_rows(const Registry& registry, std::map<std::string, NameSheetRow>& rows) {
  std::vector<NameChange> changes;
  for (const auto& site : registry.sites())
    for_each_device(site.second, [&](const WholeDevice& device) {
      NameChange change = unchanged_name(registry, site.first, device.name);
      const auto row = rows.extract(change.key());
      if (!row) return;
      const DeviceName& given = row.mapped().given;
      if (!given.name.empty()) change.after.name = given.name;
      if (!given.room.empty()) change.after.room = given.room;
      if (change.changes()) changes.push_back(std::move(change));
    });
  return changes;
}

Consequences consequences_of_names(const std::vector<NameChange>& changes) {
  std::vector<std::string> replaced;
  for (const NameChange& change : changes)
    if (change.replaces())
      replaced.push_back(fmt::format(R"({}: "{}" becomes "{}")", change.key(), change.before.text(change.device),
                                     change.after.text(change.device)));
  Consequences all;
  all.tell(fmt::format("This changes the name or room of {}.", plural(std::ssize(changes), "device")));
  if (replaced.empty()) return all;
  all.warn(fmt::format("It replaces what {} had:", plural(std::ssize(replaced), "device")));
  all.list(replaced);
  return all;
}

// The audit trail gets no name, since it may be a person's.
Status store_names(Call& call, const std::vector<NameChange>& changes) {
  TableWriter writer(call.cluster(), devices_topic);
  const std::string author = author_name();
  for (const NameChange& change : changes) {
    const bool is_empty = change.after.name.empty() && change.after.room.empty();
    writer.put(std::string(name_prefix) + change.key(),
               is_empty ? std::nullopt : std::optional(name_row(change.site, change.after, author)));
    if (call.concerned_sites.empty() || call.concerned_sites.back() != change.site)
      call.concerned_sites.push_back(change.site);
  }
  call.concerned = "names and rooms of " + plural(std::ssize(changes), "device");
  return writer.flush();
}

Status report_unlisted(const std::map<std::string, NameSheetRow>& rows) {
  constexpr std::size_t shown_max = 20;
  if (rows.empty()) return Ok{};
  std::size_t shown = 0;
  for (const auto& [key, row] : rows)
    if (shown++ < shown_max) tell(printable(fmt::format("{}: there is no device {}", row.place, key)));
  return Error{Code::not_found,
               fmt::format("left out {} that `edgelog device list` does not show; correct the file, or repeat this "
                           "command after their first event",
                           plural(std::ssize(rows), "device"))};
}

}  // namespace

Status set_names_from_file(Call& call) {
  auto rows = TAKE(read_name_sheet(call.text("file"), call.text("encoding")));
  TRY(call.connect());
  Registry registry;
  TRY(read_devices(call, "", registry));
  const std::vector<NameChange> changes = changes_by_rows(registry, rows);
  const auto agreed = TAKE(consequences_of_names(changes).agreed(call, "replace"));
  if (agreed) {
    TRY(store_names(call, changes));
    TRY(call.done("Changed the name or room of " + plural(std::ssize(changes), "device"),
                  {{"devices", std::ssize(changes)}, {"unknown", std::ssize(rows)}}));
  }
  return report_unlisted(rows);
}

Status set_device_name(Call& call) {
  const std::string& key = call.words[0];
  const DeviceName given{std::string(text::trim(call.text("name"))), std::string(text::trim(call.text("room")))};
  TRY(check_name_text(given.name, "--name"));
  TRY(check_name_text(given.room, "--room"));
  if (key.ends_with('/')) return Error{Code::invalid, "--name and --room are for one device; --file names many"};
  const auto devices = TAKE(choose_devices(call, key));
  const ChosenDevice& device = devices.front();
  Registry registry;
  TRY(read_devices(call, device.site + '/', registry));
  NameChange change = unchanged_name(registry, device.site, device.name.substr(device.site.size() + 1));
  if (call.has("name")) change.after.name = given.name;
  if (call.has("room")) change.after.room = given.room;
  TRY(store_names(call, {change}));
  return call.done(fmt::format(R"({} is shown as "{}")", device.name, change.after.text(change.device)));
}

}  // namespace edgelog::ops::cli
