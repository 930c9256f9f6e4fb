"""Histories that must keep passing. `./run sim history` prints a failed one in this form."""

import pytest

from tests.history.play import Setting, given, play, step
from tests.support import harness
from tests.support.apache_kafka import require_log

pytestmark = [pytest.mark.needs('lake_readers'), pytest.mark.apart]


def passes(*steps, database='sqlite'):
    outcome = play(Setting(harness.options.bin, database=database, trace=True, keep=True), given(steps))
    assert not outcome.claim, outcome.report
    assert outcome.steps == list(steps), 'an act was impossible, so this is another history'


def test_results_keep_the_tables_of_their_time():
    passes(
        step('read_meters', meters=('ams/flat-2', 'ams/flat-20'), when='now'),
        step('read_meters', meters=('ams/flat-2', 'nyc/flat-2'), when='3d 00:30'),
        step('read_meters', meters=('nyc/flat-2', 'ams/flat-20'), when='3d 23:59:59.999'),
        step('read_meters', meters=('nyc/flat-2', 'ams/flat-20'), when='2d 00:30'),
        step('change_price', site='ams', cents=70),
        step('read_meters', meters=('ams/flat-2',), when='now'),
        step('change_tenant', meter='ams/flat-2', tenant='Cedar'),
        step('read_meters', meters=('ams/flat-2',), when='as 9'),
        step('import_file', meter='ams/flat-2/kitchen', times=('3d 00:00', '35d 00:30')),
        step('backdate_tenant', meter='ams/flat-2', days=(35, 1), kill=None),
        step('read_meters', meters=('ams/flat-2',), when='3d 23:59:59.999'),
        step('undo_import', which=0, kill=None),
        step('erase_until_date', meter='nyc/flat-2', days=2),  # in the middle of a day of Amsterdam
        step('erase_meter', meter='ams/flat-20', kill=None, command='erase'),
    )


@pytest.mark.full
def test_erasures_take_what_they_name_and_outlast_a_restore():
    passes(
        step('read_meters', meters=('ams/flat-2', 'ams/flat-2/kitchen', 'ams/flat-20', 'nyc/flat-2'), when='3d 00:30'),
        step('enter', site='ams', cards=(4711, '0004711'), when='now'),
        step('break_in', site='ams'),
        step('send_unknown_format', meter='ams/flat-20', card=4711, when='2d 00:30'),
        step('back_up'),
        step('enter', site='nyc', cards=('4711', 4712), when='2d 00:00'),
        step('erase_person', field='card', card=4711, kill=None),
        step('erase_until_ambiguous_date', card=4712),
        step('erase_until_date', meter='ams/flat-2', days=2),
        step('restore'),
        step('replay_letters'),
    )


@pytest.mark.full
def test_a_restore_bills_no_former_tenant_and_doubles_no_import():
    passes(
        step('read_meters', meters=('ams/flat-2', 'ams/flat-20'), when='3d 00:30'),
        step('send_unknown_format', meter='nyc/flat-2', card=4711, when='2d 00:30'),
        step('compare'),
        step('back_up'),
        step('import_file', meter='ams/flat-2', times=('3d 00:00', '35d 00:30')),
        step('replay_letters'),
        step('correct_readings_in_sql', meter='ams/flat-20', days=(35, 1), kill='command', after='energy'),
        step('change_price', site='ams', cents=70),
        step('change_tenant', meter='ams/flat-2', tenant='Cedar'),
        step('read_meters', meters=('ams/flat-2',), when='now'),
        step('backdate_price', site='ams', days=(35, 1), kill='streams'),
        step('restore'),
        step('read_meters', meters=('ams/flat-2', 'ams/flat-20'), when='3d 00:30'),
    )


@pytest.mark.full
def test_apply_does_what_plan_has_said():
    passes(
        step('enter', site='ams', cards=(4711, 4712), when='3d 00:30'),
        step('rename_sink'),
        step('add_query', topic='visits'),
        step('move_query_to_subfolder', topic='unbadged'),
        step('break_in', site='ams'),
        step('apply_and_roll_back', meter='ams/flat-20', tenant='Cedar', toggled='monthly', fee=1000, days=3, when='3d 00:00'),
        step('erase_after_owner_renames', what='column', card=4711),
    )


@pytest.mark.full
def test_mistakes_change_nothing_and_a_later_site_gets_its_own_days():
    passes(
        step('enter', site='ams', cards=(4711, 4712), when='3d 00:30'),
        step('send_unknown_format', meter='nyc/flat-2', card=4711, when='2d 00:30'),
        step('apply_wrong_folder', mistake='division'),
        step('apply_wrong_folder', mistake='misplaced file'),
        step('apply_wrong_folder', mistake='other team'),
        step('plan_folder_from_windows'),
        step('plan_edit_of_select'),
        step('erase_by_impossible_conditions', conditions=('card=4711', 'card=4712')),
        step('import_what_nothing_keeps'),
        step('replace_undelivered_readings', meter='ams/flat-2'),
        step('back_up'),
        step('replay_with_wrong_mapping_first'),
        step('erase_list_of_cards', cards=('4712', '9999'), kill='sinks'),
        step('add_site', when='3d 00:30'),
        step('restore'),
    )


@pytest.mark.full
def test_killed_erasures_are_finished_and_raise_no_alarm():
    passes(
        step('read_meters', meters=('ams/flat-2', 'ams/flat-2/kitchen', 'ams/flat-20', 'nyc/flat-2'), when='3d 00:30'),
        step('read_meters', meters=('ams/flat-2', 'nyc/flat-2'), when='35d 00:30'),
        step('change_tenant', meter='ams/flat-20', tenant='Cedar'),
        step('backdate_tenant', meter='ams/flat-20', days=(35, 1), kill='command'),
        step('enter', site='ams', cards=(4712,), when='2d 00:00'),
        step('erase_person', field='card', card=4712, kill='command'),  # before the late door's window is corrected
        step('erase_period', meter='ams/flat-2', days=(36, 3), kill='lake'),
        step('erase_meter', meter='ams/flat-2/kitchen', kill='streams', command='lake erase'),
        step('erase_site', site='nyc', kill='sinks'),
        database='postgres',
    )


@pytest.mark.full
def test_a_tariff_a_building_and_a_tenant_leave_and_outlast_a_restore():
    passes(
        step('read_meters', meters=('ams/flat-2', 'ams/flat-2/kitchen', 'ams/flat-20', 'nyc/flat-2'), when='3d 00:30'),
        step('enter', site='nyc', cards=(4711, 4712), when='3d 00:30'),
        step('change_price', site='ams', cents=70),
        step('back_up'),
        step('erase_former_price', which=0, kill='streams'),
        step('building_leaves', site='nyc', kill='log'),
        step('read_meters', meters=('nyc/flat-2', 'ams/flat-20'), when='2d 00:30'),  # It counts, also when it is resent.
        step('erase_former_tenant', tenant='Alder', kill='command'),
        step('restore'),
    )


@pytest.mark.full
def test_a_sink_reports_what_it_has_missed_and_the_lake_keeps_events_and_results():
    passes(
        step('rename_query', topic='bills'),  # It has no results yet.
        step('import_file', meter='ams/flat-2', times=('3d 00:00', '35d 00:30'), kill='command'),
        step('send_unknown_format', meter='nyc/flat-2', card=4711, when='2d 00:30'),
        step('replay_with_wrong_mapping_first', kill='command'),
        step('apply_wrong_folder', mistake='no zone'),
        step('sink_misses_events', when='3d 00:30', kill='sinks'),
        step('change_tenant', meter='ams/flat-2', tenant='Cedar'),
        step('rename_query', topic='daily'),
        step('backdate_tenant', meter=None, days=(35, 1), kill=None),
        step('expire_results', topic='bills'),
        step('read_meters', meters=('ams/flat-2', 'nyc/flat-2'), when='3d 00:30'),
        step('read_meters', meters=('ams/flat-20',), when='36d 00:30'),
        step('erase_until_date', meter='ams/flat-20', days=35, kill='command'),
    )


@pytest.mark.full
def test_a_chained_query_reads_expired_results_from_the_lake():
    passes(
        step('read_meters', meters=('ams/flat-2', 'nyc/flat-2'), when='35d 00:30'),
        step('read_meters', meters=('ams/flat-2', 'ams/flat-20'), when='3d 00:30'),
        step('add_query', topic='monthly'),
        step('remove_query', topic='monthly'),
        step('read_meters', meters=('ams/flat-2',), when='35d 00:00'),
        step('erase_meter', meter='nyc/flat-2', kill=None, command='erase'),
        step('expire_results', topic='daily'),
        step('add_query', topic='monthly'),
        step('compare'),
        step('read_meters', meters=('ams/flat-2',), when='36d 00:30'),
    )


def test_fixed_seeds():
    harness.scenario('tests.history.run', '--seeds', '1..2', '--jobs', 2, '--acts', 12, '--shrink', 0)


@pytest.mark.full
@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
def test_new_seeds():
    require_log()
    harness.scenario('tests.history.run', '--new-seeds', '--jobs', 2, '--shrink', 0, '--log', harness.options.log)
