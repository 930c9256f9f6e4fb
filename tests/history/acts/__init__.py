"""What sites, operators and owners do. Importing a module registers its acts."""

from tests.history.acts import departures, erasures, folders, imports, mishaps, missed, sites, tables  # noqa: F401
from tests.history.acts.common import ACTS, Impossible  # noqa: F401
