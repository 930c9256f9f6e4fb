#pragma once
// What the commands backup, restore and bucket verify share.
#include <functional>

#include "cli/backup/remote_settings.h"
#include "cli/commands/call.h"

namespace edgelog::ops::cli {

// A terminal shows one line that changes. Elsewhere, such as in a journal, there is a line every ten seconds.
class ByteProgress {
 public:
  void operator()(std::string_view doing, std::int64_t bytes, std::int64_t total);

 private:
  Instant next_line_{};
};

// An absolute path. It is empty if the flag is absent and `fallback` is empty.
Result<backup::Path> folder_flag(const Call& call, const std::string& flag, const std::string& fallback);
// --url and the flags that say how to reach a bucket.
backup::RemoteFlags remote_flags(const Call& call);
// With --json they are one message.
Status print_lines(const Call& call, const std::vector<std::string>& lines);

// Returns once no other cluster claims the history, which takes a few minutes after one has stopped. It fails if the
// claim is renewed meanwhile. `in_use_until` gives the end of the latest claim.
Status await_lapse_of_claims(const std::function<Result<WallMillis>()>& in_use_until);
// edgelog restore --take-over, without a source.
Status take_over_command(Call& call, const backup::Path& root);
// edgelog agent replace-ca, which makes a backup.
Status replace_ca_command(Call& call);
// edgelog restore FILE --topic TOPIC --as NAME.
Status restore_topic_command(Call& call);

}  // namespace edgelog::ops::cli
