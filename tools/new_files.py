"""Which files are newer than the release whose older files are exempt from clang-tidy, ruff and mypy."""
import subprocess
from pathlib import Path

RELEASE = '0231f3b928e8cccb9c2bfe3fc3c4b36df9900764'


def new_files(root: Path, *endings: str) -> list[Path] | None:
    """Paths relative to root, sorted; None where git or the release's commit is not at hand."""
    def git(*words: str) -> set[str] | None:
        run = subprocess.run(['git', '-C', str(root), *words], capture_output=True, text=True, check=False)
        return set(run.stdout.split('\0')) - {''} if run.returncode == 0 else None

    old, now = git('ls-tree', '-rz', '--name-only', RELEASE), git('ls-files', '-z', '--cached', '--others', '--exclude-standard')
    if old is None or now is None:
        return None
    # A file that was only moved is as old as before.
    old |= git('diff', '-z', '--name-only', '--diff-filter=R', '--find-renames=60%', '-l0', RELEASE) or set()
    return sorted(Path(name) for name in now - old if name.endswith(endings) and (root / name).is_file())
