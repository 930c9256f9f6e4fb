"""Who sees an import, and what the audit trail says about it."""

from procs import write_text

from tests.support import harness
from tests.support.estate import Estate
from tests.support.world import until


def test_only_the_viewers_of_its_site_see_an_import():
    with Estate().opened(harness.options.bin, harness.options.log) as estate:
        estate.edgelog('audit', '--enable')
        estate.add_user('keeper', 'viewer', '--sites', 'ams', '--topics', 'climate')
        file = write_text(estate.folder / 'old.csv', 'time,room,temperature_c\n2005-07-24T00:00Z,hall,21.5\n')
        for site, topic in (('rtm', 'climate'), ('ams/annex', 'climate'), ('ams', 'doors'), ('ams', 'climate')):
            estate.edgelog('import', file, '--site', site, '--topic', topic, '--yes', '--anyway')
        estate.edgelog('produce', 'climate', '--key', 'ams/other', '--header', 'edgelog.import=1', lines='{}\n')

        def keys(user):
            return [message['key'] for message in estate.api('topics/climate/messages', user)['messages']]

        assert until(lambda: keys('keeper'), 'the console knows the import') == ['ams/hall']
        assert keys('caretaker') == []
        estate.api('topics/doors/messages', 'keeper', 404)
        (point,) = estate.api('topics/climate/series', 'keeper', key='ams/hall', field='temperature_c')['points']
        assert (point['at_ms'], point['mean']) == (1_122_163_200_000, 21.5)
        estate.await_entry(action='import', user='admin', site='ams', topic='climate', detail='finished; 1 event')


def test_a_search_for_a_neighbour_with_a_similar_name_reads_nothing():
    with Estate().opened(harness.options.bin, harness.options.log) as estate:
        estate.add_user('keeper', 'viewer', '--sites', 'nl/ams', '--topics', 'climate')
        file = write_text(estate.folder / 'old.csv', 'time,room,temperature_c\n2005-07-24T00:00Z,hall,21.5\n')
        for site in ('nl/rot', 'nl/AMS', 'nl/ams'):
            estate.edgelog('import', file, '--site', site, '--topic', 'climate', '--yes', '--anyway')

        def search(key, **query):
            return estate.api('topics/climate/messages', 'keeper', key=key, **query)

        until(lambda: search('')['messages'], 'the console knows the import')
        for key in ('nl', 'nl*', 'nl/', 'nl/a*', 'nl/ams/', 'nl/ams/hall'):
            assert [message['key'] for message in search(key)['messages']] == ['nl/ams/hall']
        assert search('nl/a')['messages'] == []
        assert [search(f'nl/{name}/', limit=0)['remaining'] for name in ('ams', 'rot', 'AMS')] == [1, 0, 0]
