#include "edge-agent/upgrade/adapters/command_line.h"

#include "common/config/flags.h"
#include "common/config/table.h"
#include "common/text/strings.h"

namespace edgelog::upgrade {

CommandLine read_command_line(const char* const* argv) {
  CommandLine line;
  for (; *argv != nullptr; ++argv) {
    std::string_view value = *argv;
    const bool joined = value.find('=') != std::string_view::npos;
    const std::string_view flag = text::take_until(value, '=');
    if (!joined && argv[1] != nullptr) value = argv[1];
    // The agent refuses such a line, and no launcher shall make a folder for it first.
    if (!joined && (flag == "--config" || flag == "--data") && config::looks_like_flag(value)) line.runs_once = true;
    if (flag == "--config") line.config_file = value;
    if (flag == "--data") line.data = value;
    for (const char* once :
         {"--check-config", "--print-config", "--print-docs", "--help", "-h", "--version", "--stdin"})
      line.runs_once = line.runs_once || flag == once;
  }
  return line;
}

CommandLine with_settings(CommandLine line) {
  const auto document = config::Document::from_file(line.config_file);
  if (!document) return line;
  const config::Table root = document->root();
  if (line.data.empty()) line.data = root.text("data", "edgelog-agent-data");
  line.runs_once = line.runs_once || !root.text("stdin", "").empty();
  for (const config::Table& input : root.tables("input"))
    line.runs_once = line.runs_once || input.text("kind", "") == "stdin";
  return line;
}

}  // namespace edgelog::upgrade
