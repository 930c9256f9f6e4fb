"""edgelog-streams with real processes and a real log.

./run test tests/streams/run.py                                        all scenarios that leave the log alone, side by side
./run test tests/streams/run.py --log cluster examples_survive_kills   instances and brokers are killed with -9
./run test tests/streams/run.py --log apache-kafka --all
"""

import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.e2e import logs
from tests.streams import mishaps, operation, promises
from tests.streams.stage import Stage
from tests.support import harness

GENTLE = [
    promises.a_site_returns_after_a_week,
    operation.bad_queries_do_not_stop_good_ones,
    operation.tables_follow_their_sources,
    operation.queries_start_where_their_files_say,
    operation.instances_share_a_split_query,
    operation.an_open_transaction_holds_windows_back,
    operation.retention_never_makes_a_result_worse,
    operation.backlogs_stay_within_scratch,
    operation.live_windows_go_on_during_a_correction,
    operation.a_clock_that_is_ahead_stops_nothing,
    operation.a_longer_window_gets_all_its_records,
    mishaps.a_backlog_that_displaces_records_retracts_nothing,
    mishaps.expired_offsets_neither_repeat_nor_skip,
    mishaps.a_moved_offset_leaves_windows_whole,
    mishaps.results_last_as_long_as_their_input,
    mishaps.windows_that_compaction_may_have_thinned_stay,
    mishaps.deleted_records_are_no_silence,
    mishaps.a_change_of_split_is_refused,
    mishaps.a_row_that_is_left_out_shows_until_it_is_repaired,
    mishaps.replaced_topics_are_read_from_their_start,
    mishaps.totals_need_a_topic_that_keeps_them,
    mishaps.two_tables_follow_one_database,
]
SCENARIOS = [*GENTLE, mishaps.hanging_offsets_do_not_stop_a_query, promises.examples_survive_kills]


def play(scenario, args, directory, log):
    begin = time.monotonic()
    stage = Stage(args.bin, directory / scenario.__name__, log, args.base_port + 400 + 10 * SCENARIOS.index(scenario))
    try:
        scenario(stage)
        assert all(instance.stop(60) == 0 for instance in stage.instances if instance.running())
        print(f'ok      {scenario.__name__} ({time.monotonic() - begin:.0f} s)', flush=True)
        return True
    except Exception:
        print(
            f'FAILED  {scenario.__name__}',
            traceback.format_exc(),
            *(each.tail(30) for each in stage.instances),
            sep='\n',
            flush=True,
        )
        return False
    finally:
        for instance in stage.instances:
            instance.kill()


def main():
    kinds = {**logs.LOGS, 'cluster': logs.ThreeBrokers}
    parser = harness.parser(__doc__)
    parser.add_argument('--log', choices=kinds, default='cloud-broker')
    parser.add_argument('--base-port', type=int, default=27092)
    parser.add_argument('--all', action='store_true')
    parser.add_argument('names', nargs='*', help='parts of the names of scenarios')
    args = parser.parse_args()
    chosen = [each for each in SCENARIOS if args.all or any(name in each.__name__ for name in args.names)]
    if not all(any(name in each.__name__ for each in chosen) for name in args.names):
        parser.error('the scenarios are ' + ', '.join(each.__name__ for each in SCENARIOS))
    with tempfile.TemporaryDirectory(prefix='edgelog-streams-') as name, ThreadPoolExecutor(len(GENTLE)) as pool:
        log = kinds[args.log](args.bin, Path(name) / 'log', args.base_port, args.base_port + 200)
        try:
            log.start()
            passed = list(
                pool.map(
                    lambda each: play(each, args, Path(name), log), [each for each in GENTLE if each in chosen or not chosen]
                )
            )
            passed += [play(each, args, Path(name), log) for each in chosen if each not in GENTLE]
        except logs.kafka.Unavailable as why:
            print(f'skipped: {why}')
            return 77
        finally:
            log.stop()
    return 0 if all(passed) else 1


if __name__ == '__main__':
    sys.exit(main())
