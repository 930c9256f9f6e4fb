"""How every comparison is measured: warm up until rounds stop improving, then take the median and range.

A JVM needs several rounds to compile its hot code, so one cold round would flatter us."""
import statistics
from collections.abc import Callable, Sequence
from dataclasses import dataclass

IMPROVEMENT = 1.05  # a smaller gain is noise
FLAT_ROUNDS = 2  # one slow round may be a garbage collection
WARM_ROUNDS_MAX = 12


@dataclass(frozen=True)
class Figure:
    """The results of several rounds. Formats as "median (lowest to highest)"."""
    values: Sequence[float]

    @property
    def median(self) -> float:
        return statistics.median(self.values)

    def __format__(self, form: str) -> str:
        return f'{self.median:{form}} ({min(self.values):{form}} to {max(self.values):{form}})'


def warm_up(rate: Callable[[], float]) -> list[float]:
    """Repeats a round until its rate stops growing, and returns the rates."""
    rates = [rate()]
    flat = 0
    while flat < FLAT_ROUNDS and len(rates) < WARM_ROUNDS_MAX:
        best = max(rates)
        rates.append(rate())
        flat = 0 if rates[-1] > best * IMPROVEMENT else flat + 1
    return rates


def measure(rate: Callable[[], float], rounds: int = 3) -> Figure:
    """Warms up, then measures. Every call of `rate` must use the same running process."""
    warm_up(rate)
    return Figure([rate() for _ in range(rounds)])
