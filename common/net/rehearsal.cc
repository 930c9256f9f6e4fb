#include "common/net/rehearsal.h"

#include <fmt/core.h>

#include "common/io/files.h"
#include "common/text/strings.h"

namespace edgelog::io {

RestoredHost restored_host(std::string_view host) {
  const auto pause = read_file("/etc/edgelog/paused");
  if (!pause) return RestoredHost::none;
  const auto lists = [&](std::string_view mark) {
    return pause->find(fmt::format("\n{}{}\n", mark, text::lower_case(host))) != std::string::npos;
  };
  if (lists(own_host_mark)) return RestoredHost::own;
  return lists(other_host_mark) ? RestoredHost::other : RestoredHost::none;
}

std::string refusal_in_rehearsal(std::string_view host) {
  return fmt::format(
      "{} belongs to the original cluster, which this restored server leaves alone until `sudo edgelog restore "
      "--take-over`",
      host);
}

}  // namespace edgelog::io
