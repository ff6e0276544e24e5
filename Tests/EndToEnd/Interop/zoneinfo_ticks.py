"""Prints a line for each of the system's time zones: its name, and the times at which `30 2 * * *` fires there.

The years cover the transitions that the files list, and their footer rule, which applies from 2038 at the latest.
"""

import zoneinfo
from datetime import datetime, timedelta

FIRST = datetime(2023, 1, 1, 2, 30)
DAYS = 20 * 365


def tick(local, zone):
    """The first second at which the zone's clocks show `local`, or a later time."""
    early, late = sorted(int(local.replace(tzinfo=zone, fold=fold).timestamp()) for fold in (0, 1))
    while datetime.fromtimestamp(early, zone).replace(tzinfo=None) < local and early < late:
        early += 1
    return early


for name in sorted(zoneinfo.available_timezones() - {"localtime"}):
    zone = zoneinfo.ZoneInfo(name)
    print(name, *(tick(FIRST + timedelta(days=day), zone) for day in range(DAYS)))
