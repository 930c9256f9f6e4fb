"""Which files clang-tidy, ruff and mypy read: all but those of the first release. old_files.txt lists these, so that a
copy without git's history knows them too."""

from pathlib import Path

import sources


def new_files(root: Path, *endings: str) -> list[Path]:
    """Paths relative to root, sorted."""
    old = set(Path(__file__).with_name('old_files.txt').read_text().splitlines())
    folders = (*sources.OURS, 'cmake', 'debian', 'deploy', 'setup', 'docs', 'tools')
    return [file for file in sources.cpp_files(root, folders, endings) if str(file) not in old]
