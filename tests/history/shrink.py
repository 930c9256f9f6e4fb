"""Makes a failed history short, and writes it as a test."""


def shrink(steps, fails, plays):
    """Drops ever smaller runs of steps, until each step matters or `fails` has been called `plays` times.

    `fails` returns the steps that it has played up to the same fault, or None if that fault did not recur."""
    size = max(len(steps) // 2, 1)
    while steps:
        before, end = len(steps), len(steps)
        while end > 0:
            if plays == 0:
                return steps
            plays -= 1
            start = max(end - size, 0)
            if (shorter := fails(steps[:start] + steps[end:])) is not None:
                steps = shorter
            end = min(start, len(steps))
        if size == 1 and len(steps) == before:
            break
        size = max(min(size, len(steps)) // 2, 1)
    return steps


def as_test(name, claim, steps, database):
    """The text of a function for kept_test.py."""
    lines = [*map(str, steps), *([f'database={database!r}'] if database != 'sqlite' else [])]
    return (
        f'def test_{name}():\n    """Broken: {claim}."""\n    passes(\n'
        + ''.join(f'        {line},\n' for line in lines)
        + '    )\n'
    )
