"""Which files have changed since a commit, and which of them the slow checks of lint must therefore read."""
import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import includes

# Every file has passed lint at this commit. A release moves it, after `./run test --full lint`.
LINTED = 'a06554df05e5d6210d116ce02820260555579863'


def since(root: Path, commit: str) -> set[Path] | None:
    """New, changed and deleted files, committed or not; None where git or that commit is not at hand."""
    try:
        names = ''.join(subprocess.check_output(['git', *words], cwd=root, text=True, stderr=subprocess.DEVNULL) for words in (
            ['diff', '-z', '--name-only', '--no-renames', '--relative', commit, '--'],
            ['ls-files', '-z', '--others', '--exclude-standard']))
    except (OSError, subprocess.CalledProcessError):
        return None
    return {Path(name) for name in names.split('\0') if name}


def to_lint(root: Path, files: list[Path], included: Callable[[Path, Path], includes.Includes]) -> list[Path]:
    """Those of the files that have changed, or for which `included` names a changed one."""
    changed = None if os.environ.get('EDGELOG_LINT') == 'all' or not (root / '.git').exists() else since(root, LINTED)
    if changed is None or Path('.clang-tidy') in changed:
        return files
    spelled = {f'"{path}"' for path in changed}
    return [file for file in files if file in changed or spelled & included(root, file)]
