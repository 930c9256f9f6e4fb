#!/usr/bin/env python3
"""run.py [--kind KIND] [--seeds N] [--jobs N] [--tree DIR] [NAME...]: are deliberately wrong variants caught?

Keeps a copy of the tree (build/mutants) with the simulator built in it, and for each tests/sim/mutants/*.patch:
applies it, builds what changed, runs seeds of its kind until one fails, takes it back. A patch named
KIND.NAME.patch is for the simulator KIND; without a KIND for the edge. Exit code 1 if one survives all seeds, or
does not apply or build."""
import argparse, os, pathlib, re, shutil, signal, subprocess, sys, time

ROOT = pathlib.Path(__file__).resolve().parents[3]

END = 600  # seconds for a chunk of seeds: a decision that never ends
SIMULATOR = 'build/release/bin/edgelog-sim'
CRASHES = {signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGTRAP}


def run(command, cwd, **more):
    env = dict(os.environ, CCACHE_BASEDIR=str(cwd), CCACHE_NOHASHDIR='1')
    return subprocess.run(command, cwd=cwd, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=env, **more)


def copy_tree(to):
    """Makes `to` equal to the tree but for what is built there. What is written gets the time of now: an object of a
    variant must not look newer than the source that is put back."""
    listed = subprocess.run(['git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'], cwd=ROOT,
                            capture_output=True, check=True).stdout
    wanted = {name for name in listed.decode().split('\0') if name and (ROOT / name).is_file()}
    for name in wanted:
        target, content = to / name, (ROOT / name).read_bytes()
        if target.is_file() and target.read_bytes() == content:
            continue
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(content)
        shutil.copymode(ROOT / name, target)
    for path in [p for p in to.rglob('*') if p.is_file()]:
        name = path.relative_to(to)
        if name.parts[0] != 'build' and str(name) not in wanted:
            path.unlink()


def configure(tree, *more):
    """With the flags of ./run, so that ccache has the objects of the release build."""
    return run(['cmake', '--preset', 'release', '-DEDGELOG_WERROR=OFF', '-DEDGELOG_DEBIAN_ONLY=ON', *more], tree)


def build(tree, jobs):
    return run(['cmake', '--build', 'build/release', '-j', str(jobs), '--target', 'edgelog-sim'], tree)


def prepare(tree, patches, jobs):
    """Builds the tree without a variant. The files that the patches change leave their folders' units, so that a variant
    compiles one file instead of its whole folder."""
    changed = {name for patch, _ in patches for name in re.findall(r'^\+\+\+ b/(\S+\.cc)', patch.read_text(), re.M)}
    for alone in sorted(changed), []:
        ready = configure(tree, f'-DEDGELOG_COMPILED_ALONE={";".join(alone)}')
        if ready.returncode == 0:
            ready = build(tree, jobs)
        if ready.returncode == 0 or not alone:
            return ready
        print(f'a file does not compile alone, so whole folders are compiled:\n{ready.stdout[-3000:]}', flush=True)


def failures(text):
    lines = [line for line in text.splitlines() if line.startswith('seed ') and ('FAILED' in line or 'DIED' in line)]
    return sorted(lines, key=lambda line: int(line.split()[1]))


def cause_of_death(tree: pathlib.Path, kind: str, seed: int) -> str | None:
    """Runs a seed again whose process died, and returns why it fails. It returns None if the seed passes or is killed from
    outside, for example for lack of memory, since that says nothing about the variant."""
    try:
        done = run([SIMULATOR, kind, '--seed', str(seed)], tree, timeout=END)
    except subprocess.TimeoutExpired:
        return 'does not end'
    if -done.returncode in CRASHES:
        complaints = re.findall(r'ASSERT failed: .*|what\(\): .*', done.stdout)
        return ': '.join([f'DIED of {signal.Signals(-done.returncode).name}', *complaints[:1]])
    return 'FAILED when it ran again' if done.returncode == 1 else None


def hunt(tree, kind, seeds, jobs):
    """Returns the first seed that fails and the reason, or None. The chunks of seeds grow, since most variants fail early."""
    first, chunk = 1, 4
    while first <= seeds:
        last = min(first + chunk - 1, seeds)
        seeds_of = [SIMULATOR, kind, '--seeds', f'{first}..{last}', '--jobs', str(jobs)]
        try:
            done = run(seeds_of, tree, timeout=END)
        except subprocess.TimeoutExpired:
            return first, f'one of {first}..{last} does not end'
        for line in failures(done.stdout):
            _, seed, why = line.split(' ', 2)
            if why.startswith('DIED'):
                why = cause_of_death(tree, kind, int(seed))
            if why:
                return int(seed), why
        first, chunk = last + 1, min(2 * chunk, 300)
    return None


def judge(tree, patch, kind, options):
    """(caught, what to say) of one variant. The tree is as it was afterwards."""
    applied = run(['patch', '-p1', '--forward', '--fuzz=1', '--no-backup-if-mismatch', '-r', '-', '-i', str(patch)], tree)
    try:
        if applied.returncode:
            return False, 'DOES NOT APPLY: ' + applied.stdout.strip().replace('\n', '; ')
        built = build(tree, options.jobs)
        if built.returncode:
            return False, 'DOES NOT BUILD\n' + built.stdout[-3000:]
        found = hunt(tree, kind, options.seeds, options.jobs)
        return (True, f'seed {found[0]}: {found[1]}') if found else (False, f'SURVIVED {options.seeds} seeds')
    finally:
        copy_tree(tree)


def arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('names', nargs='*', help='only these')
    parser.add_argument('--kind', help='only patches of this simulator')
    parser.add_argument('--seeds', type=int, default=1000)
    parser.add_argument('--jobs', type=int, default=min(2, os.cpu_count() or 1))
    parser.add_argument('--tree', type=pathlib.Path, default=ROOT / 'build' / 'mutants', help='where the copy is')
    options = parser.parse_args()
    patches = []
    for patch in sorted(pathlib.Path(__file__).parent.glob('*.patch')):
        kind = patch.stem.split('.')[0] if '.' in patch.stem else 'edge'
        named = not options.names or patch.stem in options.names or patch.stem.split('.')[-1] in options.names
        if named and options.kind in (None, kind):
            patches.append((patch, kind))
    return options, patches


def main():
    options, patches = arguments()
    if not patches:
        print('no such mutant')
        return 2
    tree = options.tree.resolve()
    tree.mkdir(parents=True, exist_ok=True)
    began = time.monotonic()
    copy_tree(tree)
    ready = prepare(tree, patches, options.jobs)
    if ready.returncode:
        print('the tree itself does not build\n' + ready.stdout[-3000:])
        return 1
    print(f'{len(patches)} variants; the tree built in {time.monotonic() - began:.0f} s', flush=True)
    rows = []
    for at, (patch, kind) in enumerate(patches, 1):
        since = time.monotonic()
        caught, said = judge(tree, patch, kind, options)
        rows.append((kind, patch.stem, caught, said.splitlines()[0]))
        print(f'[{at}/{len(patches)}] {patch.stem} ({time.monotonic() - since:.0f} s): {said}', flush=True)
    width = max(len(name) for _, name, _, _ in rows)
    print()
    for kind, name, caught, said in rows:
        print(f'{kind:<7} {name:<{width}}  {"caught" if caught else "NOT   "}  {said[:100]}')
    bad = [name for _, name, caught, _ in rows if not caught]
    print(f'{len(rows) - len(bad)} of {len(rows)} caught in {time.monotonic() - began:.0f} s'
          + (': not ' + ', '.join(bad) if bad else ''))
    return 1 if bad else 0


if __name__ == '__main__':
    sys.exit(main())
