"""Edits of the folder, each with its plan."""

import shutil

from procs import write_text

from tests.history.acts.common import PAST, act, days_ago, require, site_of
from tests.history.acts.sites import enter, read_meters
from tests.history.acts.tables import recompute
from tests.history.folder import DIVIDING_QUERY, JOINING, METERS, ZONELESS_QUERY
from tests.history.model import FOREVER, ZONES, midnight_before, ms
from tests.history.readers import settle
from tests.history.world import expect, now_ms


def effects(answer):
    """The lines of a plan, without the figures that traffic changes."""
    return [(row['kind'], row['message'], bool(row['loss'])) for row in answer.rows() if 'loss' in row]


def check_plan(world, plan, wanted):
    """It names exactly the jobs that come, go and change, and each deletion."""
    old, new = world.model.folder.jobs(), wanted.jobs()
    expected = {('add', job, False) for job in new.keys() - old} | {('remove', job, True) for job in old.keys() - new}
    expected |= {('change', job, False) for job in old.keys() & new if old[job] != new[job]}
    jobs = {(kind, job, kind == 'remove' and is_loss) for kind, job, is_loss in effects(plan) if job in old | new}
    expect(jobs == expected, 'plan names the jobs that come, go and change', f'not {sorted(expected)}:\n{plan.text}')
    deletes = any(is_loss and text.startswith('topic doors') for _, text, is_loss in effects(plan))
    expect(deletes == ((wanted.retention_days or FOREVER) < world.model.retention_days), 'plan shows each deletion', plan.text)


def check_after_apply(world, where):
    model, again = world.model, world.attempt('plan', *where)
    stays = model.folder.retention_days is None and model.retention_days != 7
    left = [(kind, 'retention' in text) for kind, text, _ in effects(again)]
    is_exact = (again.code, left) == ((3, [('stay', True)]) if stays else (0, []))
    expect(is_exact, 'a second plan lists only the settings that have left the folder', again.text)
    shown = world.edgelog('topic', 'describe', 'doors', '--json')
    expect(shown.rows()[0]['retention_ms'] == model.retention_days * 86_400_000, "the retention is the plan's", shown.text)


def apply(world, wanted):
    """What `plan` announces must happen, and what it refuses must change nothing."""
    model = world.model
    edits_select = wanted.fee != model.folder.fee
    require(wanted != model.folder and not (edits_select and 'daily' in world.expired))
    world.bring_all_up()
    world.await_end_of_windows()
    where = world.write_folder(wanted), '--root', world.root, '--json'
    plan = world.attempt('plan', *where)
    if plan.code == 2:
        expect(model.may_refuse(wanted), 'plan accepts a sound folder', plan.text)
        world.refuses('apply refuses what plan has refused', 'apply', *where, '--yes')
        return
    expect(plan.code in (0, 3), 'plan gives an answer', plan.text)
    check_plan(world, plan, wanted)
    if any(is_loss for *_, is_loss in effects(plan)):
        world.refuses('apply asks before it removes or deletes', 'apply', *where)
    with world.traffic():
        done = world.performs('apply', *where, '--yes')
    expect(effects(done) == effects(plan), 'apply does what plan has said', f'{plan.text}\n{done.text}')
    model.apply(wanted, now_ms())
    if edits_select:
        recompute_days(world)
        world.repeat_after_restore(recompute_days)
    check_after_apply(world, where)


def recompute_days(world):
    today = midnight_before(now_ms(), ZONES['ams'])
    recompute(world, 'daily', (*days_ago(world, 100), ms(today)))


@act(weight=3, meter=METERS, tenant=('Alder', 'Birch', 'Cedar', None))
def change_tenant(world, meter, tenant):
    tenants = world.model.folder.tenants | {meter: tenant}
    apply(world, world.model.folder.but(tenants={key: name for key, name in tenants.items() if name}))


def with_query(world, topic, path):
    queries = world.model.folder.queries | {topic: path}
    return world.model.folder.but(queries={topic: path for topic, path in queries.items() if path})


def last_path(world, topic):
    return next((each.queries[topic] for each in reversed(world.model.folders) if topic in each.queries), topic)


@act(weight=3, topic=('monthly', 'visits'))
def add_query(world, topic):
    """A query that was removed continues, and catches up with all that has happened since."""
    apply(world, with_query(world, topic, last_path(world, topic)))


@act(weight=1)
def add_days_of_each_site(world):
    add_query(world, 'local')


@act(weight=0.7, when=PAST)
def add_site(world, when):
    """Its events get the days of its own zone. No rollback takes it from sites.csv."""
    require('blr' not in world.sites)
    if 'local' not in world.model.folder.queries:
        add_days_of_each_site(world)
    world.listed_sites.append('blr')
    change_tenant(world, 'blr/flat-2', 'Cedar')
    world.start_listed_sites()
    read_meters(world, ['blr/flat-2'], when)


@act(weight=1, topic=('monthly', 'visits', 'local'))
def remove_query(world, topic):
    apply(world, with_query(world, topic, None))


@act(weight=0.7, topic=('bills', 'daily', 'visits', 'unbadged'))
def rename_query(world, topic):
    """It is refused once it has results. Before that, the new query would not know the past of the lookup tables."""
    model = world.model
    require(topic in model.folder.queries)
    if topic in JOINING and any(
        rows != table.at(FOREVER) for table in (model.tenants, model.prices) for _, rows in table.versions
    ):
        require(model.rows(topic, now_ms()))
        world.bring_all_up()
        settle(world)
    apply(world, with_query(world, topic, f'{topic}-{len(world.model.folders)}'))


@act(weight=0.5, topic=('visits', 'unbadged'))
def move_query_to_subfolder(world, topic):
    require(topic in world.model.folder.queries)
    apply(world, with_query(world, topic, 'security/' + world.model.folder.queries[topic].rpartition('/')[2]))


@act(weight=0.7)
def rename_sink(world):
    apply(world, world.model.folder.but(sink=f'doors-{len(world.model.folders)}'))


@act(weight=0.7, table=('doors', 'doors_new'))
def change_table_of_sink(world, table):
    """The sink continues where it was, so its tables together have each event once."""
    apply(world, world.model.folder.but(table=table))


@act(weight=1, fee=(0, 1000))
def edit_select(world, fee):
    """The operator then recomputes the past, as after a rollback of this edit."""
    apply(world, world.model.folder.but(fee=fee))


@act(weight=0.5)
def plan_edit_of_select(world):
    world.bring_all_up()
    plan = world.attempt('plan', world.write_folder(world.model.folder.but(fee=7)), '--root', world.root)
    expect(plan.code == 3 and 'edgelog recompute' in plan.text, 'plan says how past results can follow an edit', plan.text)


@act(weight=0.7, mistake=('division', 'no zone', 'misplaced file', 'other team'))
def apply_wrong_folder(world, mistake):
    """Even with --yes, nothing changes: not the tenants, which the folder also edits, and no job."""
    world.bring_all_up()
    path = world.write_folder(world.model.folder.but(tenants=dict.fromkeys(METERS, 'Wrong')))
    if mistake == 'other team':
        shutil.rmtree(path)
    file, text, reason = {
        'division': ('queries/mean.toml', DIVIDING_QUERY, 'drops the fraction'),
        'no zone': ('queries/fleet.toml', ZONELESS_QUERY, 'zone'),
        'misplaced file': ('team/rules.toml', '', 'team/rules.toml'),
        'other team': ('topics.toml', '[freezers]\n', 'shares no job or topic'),
    }[mistake]
    write_text(path / file, text)
    world.refuses('apply refuses a wrong folder', 'apply', path, '--root', world.root, '--yes', reason=reason)
    check_after_apply(world, (world.write_folder(world.model.folder), '--root', world.root, '--json'))


@act(weight=0.5)
def plan_folder_from_windows(world):
    """Line ends, a byte order mark and hidden files make no difference."""
    world.bring_all_up()
    path = world.write_folder(world.model.folder)
    for file in [*path.rglob('*.toml'), *path.rglob('*.csv')]:
        file.write_text(file.read_text(), encoding='utf-8-sig', newline='\r\n')
    write_text(path / 'queries/.#bills.toml', 'no query')
    check_after_apply(world, (path, '--root', world.root, '--json'))


@act(weight=0.7, days=(3, 30))
def set_retention(world, days):
    apply(world, world.model.folder.but(retention_days=days))


@act(weight=1.5)
def roll_back(world):
    require(len(world.model.folders) > 1)
    apply(world, world.model.folders[-2])


@act(
    weight=1.5,
    meter=METERS,
    tenant=('Alder', 'Cedar'),
    toggled=('monthly', 'visits'),
    fee=(0, 0, 1000),
    days=(None, 3, 30),
    when=('now', *PAST[:6]),
)
def apply_and_roll_back(world, *, meter, tenant, toggled, fee, days, when):
    """Folders A, B and A, where B has several edits at once. Meters are read while each is in force."""
    first = world.model.folder
    second = with_query(world, toggled, None if toggled in first.queries else last_path(world, toggled))
    for wanted in (second.but(tenants=first.tenants | {meter: tenant}, fee=fee, retention_days=days), first):
        apply(world, wanted)
        read_meters(world, METERS, when)
        enter(world, site_of(meter), [4712], when)
