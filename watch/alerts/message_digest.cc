// The text of the daily digest: what to do, the devices, and then the commands that help with them.
#include <fmt/core.h>

#include "ops/model/format.h"
#include "watch/alerts/wording.h"

namespace edgelog::ops::watch {
namespace {

std::string digest_part(std::string_view heading, std::int64_t count, const std::vector<std::string>& lines) {
  if (count == 0) return "";
  std::string text = fmt::format("{}:\n", heading);
  for (const std::string& line : lines) text += fmt::format("  {}\n", inert_text(shortened(line, 2000)));
  if (count > std::ssize(lines)) text += fmt::format("  and {} more\n", count_text(count - std::ssize(lines)));
  return text + '\n';
}

std::string digest_lead(const Digest& digest) {
  std::string text;
  if (digest.silent > 0) text += fmt::format("Check {} that stopped sending.\n", plural(digest.silent, "device"));
  if (!digest.unheard.empty())
    text += fmt::format("Try {} that sent nothing for two weeks.\n", plural(std::ssize(digest.unheard), "device"));
  if (digest.low_batteries > 0)
    text += fmt::format("Replace the battery of {}.\n", plural(digest.low_batteries, "device"));
  if (digest.noisy > 0) text += fmt::format("Repair {} whose alarm keeps returning.\n", plural(digest.noisy, "device"));
  return text.empty() ? "Nothing needs to be done.\n" : text;
}

// A command whose device's name had to be disarmed would name another device.
std::string quieting_commands(const Digest& digest) {
  std::string text;
  for (const auto& [what, command] : digest.noisiest)
    if (!command.empty() && inert_text(command) == command && command.find_first_of("`<") == std::string::npos)
      text += fmt::format("  {}\n", command);
  if (text.empty()) return "";
  return "Each of these commands turns off one kind of alarm at one device. A door then needs an alarm at night.\n" +
         text;
}

std::string digest_commands(const Digest& digest) {
  std::string text = quieting_commands(digest);
  if (digest.silent > 0)
    text +=
        "`edgelog device list --show silent` lists the silent devices. `edgelog device set` exempts one that is often "
        "quiet, and `edgelog device forget` removes one that is gone.\n";
  if (digest.unheard.size() > Digest::names_max)
    text += "`edgelog device list --sort seen` begins with the devices that have been quiet for longest.\n";
  if (digest.low_batteries > std::ssize(digest.battery_lines))
    text += "`edgelog device list --show battery` lists all low batteries.\n";
  if (digest.on_record > 0) text += "`edgelog losses --site SITE` and `edgelog status` list the notes.\n";
  return text;
}

std::string digest_title(const Digest& digest, const Audience& audience) {
  std::vector<std::string> parts;
  // Programs may parse their titles, so they get both numbers or none.
  if (!audience.people ? digest.silent + digest.low_batteries > 0 : digest.silent * digest.low_batteries > 0)
    parts.push_back(fmt::format("{} silent, {} with a low battery", plural(digest.silent, "device"),
                                count_text(digest.low_batteries)));
  else if (digest.silent > 0)
    parts.push_back(plural(digest.silent, "device") + " silent");
  else if (digest.low_batteries > 0)
    parts.push_back(plural(digest.low_batteries, "device") + " with a low battery");
  if (!digest.unheard.empty()) parts.push_back(plural(std::ssize(digest.unheard), "device") + " quiet for two weeks");
  if (digest.noisy > 0) parts.push_back(plural(digest.noisy, "noisy device"));
  if (digest.on_record > 0) parts.push_back(plural(digest.on_record, "note") + " for the record");
  return joined(parts);
}

std::string unheard_part(const Digest& digest) {
  std::vector<std::string> lines;
  lines.reserve(digest.unheard.size() + 1);
  for (const Digest::Unheard& device : digest.unheard) lines.push_back(device.line);
  if (digest.unheard_later > 0) lines.push_back(count_text(digest.unheard_later) + " more follow in the next digests");
  return digest_part("Unused or dead, and listed only this once", std::ssize(digest.unheard), lines);
}

std::string_view digest_page(const Digest& digest) {
  if (digest.silent + digest.low_batteries > 0) return "devices?show=attention";
  if (!digest.unheard.empty()) return "devices";
  return digest.noisy > 0 ? "alerts?show=alarms" : "losses";
}

}  // namespace

Message digest_message(const Digest& digest, const Sender& sender, const Audience& audience) {
  Message message{fmt::format("digest-{}{}", sender.now_ms / Series::day_ms,
                              digest.overdue == 0 ? "" : fmt::format("-{:x}", digest.overdue)),
                  "digest",
                  sender,
                  digest_title(digest, audience),
                  digest_lead(digest),
                  sender.console_url.empty() ? "" : fmt::format("{}/#/{}", sender.console_url, digest_page(digest))};
  message.end_lead();
  std::vector<std::string> noisy_lines;
  noisy_lines.reserve(digest.noisiest.size());
  for (const Digest::Noisy& one : digest.noisiest) noisy_lines.push_back(shortened(one.what, 400));
  message.body += digest_part("Silent", digest.silent, digest.silent_lines) + unheard_part(digest) +
                  digest_part("Low battery", digest.low_batteries, digest.battery_lines) +
                  digest_part("Alarms that keep returning", digest.noisy, noisy_lines) +
                  digest_part("For the record", digest.on_record, digest.record_lines) + digest_commands(digest);
  return message;
}

}  // namespace edgelog::ops::watch
