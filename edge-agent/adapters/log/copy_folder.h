#pragma once
// The copies of one stream's acknowledged batches, as append-only files in one folder (docs/internals/formats.md, "The
// agent's copies"). Nothing is synced, so a reader skips whatever fails its checksum. One thread.
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "edge-agent/core/copy_ops.h"

namespace edgelog::agent {

struct BatchCopy {
  EventIndex first, last;
  ProducerId origin{no_producer};
  LogPlace place;
  Bytes batch = {};
};

class CopyFolder {
 public:
  // Takes up the files that are there. The folder is made with the first copy.
  explicit CopyFolder(std::string path);

  // Ignores a copy that does not come after all others. A file that has reached `file_bytes` is not continued.
  Status append(const BatchCopy& copy, std::int64_t file_bytes);
  Status note_place(const NotePlace& note);
  Status age(const AgeCopies& op);
  Status drop_oldest_file();
  // The deletion is durable when this returns.
  Status drop_all();

  // Visits the copies that end at `from` or later, in order, until `visit` returns false.
  void read(EventIndex from, const std::function<bool(const BatchCopy&)>& visit) const;
  // Of the newest whole copy, or no_producer.
  ProducerId last_origin() const;
  // What note_place() was told about events from `from` on, oldest first.
  std::vector<NotePlace> later_places(EventIndex from) const;

  bool empty() const { return files_.empty(); }
  EventIndex last() const { return last_; }
  std::int64_t bytes() const { return bytes_; }  // in whole blocks

 private:
  struct File {
    EventIndex first;
    std::int64_t begun_ms = 0;  // by contact_ms_
    std::int64_t bytes = 0;
  };
  std::string path_of(const File& file) const;

  std::string path_;
  std::deque<File> files_;
  bool continues_file_ = false;  // All copies of a file have one age.
  std::int64_t contact_ms_ = 0;  // all contact with the log since the folder was made
  std::int64_t bytes_ = 0;
  EventIndex last_{-1};
};

}  // namespace edgelog::agent
