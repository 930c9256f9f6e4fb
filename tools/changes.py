"""Which files have changed since a commit, and which of them the slow checks of lint must therefore read."""

import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import includes

# CI lints what has changed since this commit, and the gate reads every file. Move it forward after a large change.
LINTED = 'c791c3a842b9a08aa6c49f345d7cf78853b37d92'
# The files of this commit have no bound on the complexity of their functions, also after they have moved.
DENSE = '77fea16d137556b1f8b23ca21f745389878a08dd'


def since(root: Path, commit: str, flags: tuple[str, ...] = ('--no-renames',)) -> set[Path] | None:
    """New, changed and deleted files, committed or not; None where git or that commit is not at hand."""
    try:
        names = ''.join(
            subprocess.check_output(['git', *words], cwd=root, text=True, stderr=subprocess.DEVNULL)
            for words in (
                ['diff', '-z', '--name-only', *flags, '--relative', commit, '--'],
                ['ls-files', '-z', '--others', '--exclude-standard'],
            )
        )
    except (OSError, subprocess.CalledProcessError):
        return None
    return {Path(name) for name in names.split('\0') if name}


def bounded_in_complexity(root: Path) -> set[Path]:
    return since(root, DENSE, ('--find-renames', '--diff-filter=A')) or set()


def to_lint(root: Path, files: list[Path], included: Callable[[Path, Path], includes.Includes]) -> list[Path]:
    """Those of the files that have changed, or for which `included` names a changed one."""
    changed = None if os.environ.get('EDGELOG_LINT') == 'all' or not (root / '.git').exists() else since(root, LINTED)
    if changed is None or changed & {Path('.clang-tidy'), Path('.clang-format')}:
        return files
    spelled = {f'"{path}"' for path in changed}
    return [file for file in files if file in changed or spelled & included(root, file)]
