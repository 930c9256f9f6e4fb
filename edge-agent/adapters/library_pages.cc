#include "edge-agent/adapters/library_pages.h"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <span>

namespace edgelog::agent {
namespace {

// NOLINTBEGIN(performance-no-int-to-ptr): the loader gives addresses as integers

// The loader has then changed read-only pages, and the file cannot restore them.
bool has_text_relocations(const dl_phdr_info& library) {
  for (const auto& segment : std::span(library.dlpi_phdr, library.dlpi_phnum)) {
    if (segment.p_type != PT_DYNAMIC) continue;
    const auto* entry = reinterpret_cast<const ElfW(Dyn)*>(library.dlpi_addr + segment.p_vaddr);
    for (; entry->d_tag != DT_NULL; ++entry)
      if (entry->d_tag == DT_TEXTREL || (entry->d_tag == DT_FLAGS && (entry->d_un.d_val & DF_TEXTREL) != 0))
        return true;
  }
  return false;
}

// The program itself has no path here. It keeps its pages, and so a debugger's breakpoints.
int release_pages_of(dl_phdr_info* library, std::size_t, void*) {
  if (library->dlpi_name[0] != '/' || has_text_relocations(*library)) return 0;
  const auto page = static_cast<std::uintptr_t>(sysconf(_SC_PAGESIZE));
  for (const auto& segment : std::span(library->dlpi_phdr, library->dlpi_phnum)) {
    if (segment.p_type != PT_LOAD || (segment.p_flags & PF_W) != 0) continue;
    const std::uintptr_t start = library->dlpi_addr + segment.p_vaddr;
    const std::uintptr_t first = (start + page - 1) / page * page, end = (start + segment.p_filesz) / page * page;
    if (first < end) madvise(reinterpret_cast<void*>(first), end - first, MADV_DONTNEED);
  }
  return 0;
}

// NOLINTEND(performance-no-int-to-ptr)

}  // namespace

void release_library_pages() { dl_iterate_phdr(release_pages_of, nullptr); }

}  // namespace edgelog::agent
