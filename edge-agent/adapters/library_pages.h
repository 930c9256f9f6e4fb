#pragma once

namespace edgelog::agent {

// Loading the shared libraries touches megabytes of symbol tables, relocations and initialisers that are never read
// again. This takes their read-only pages out of the resident set; those in use come back from the page cache.
void release_library_pages();

}  // namespace edgelog::agent
