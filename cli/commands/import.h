#pragma once
// `edgelog import`, whose work is in cli/import.
#include "cli/commands/commands.h"
#include "cli/import/import.h"

namespace edgelog::ops::cli {

std::vector<Command> import_commands();

Status import_list(Call& call);
Status import_undo(Call& call);
Status import_replace(Call& call);
importing::FileOptions import_file_options(const Call& call, const std::string& path);
importing::ImportOptions import_options(const Call& call, const std::string& path);
// The preview is the result of a dry run, and a remark otherwise.
void show_import_preview(const Call& call, const std::string& line);

}  // namespace edgelog::ops::cli
