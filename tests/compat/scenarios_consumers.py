"""Groups of the consumer protocol (KIP-848), request by request.

Apache Kafka may compute an assignment some heartbeats later, and numbers its epochs in its own way. So members repeat
their heartbeats until something happens, and epochs are only compared with each other."""

from tests.compat.scenarios import OURS, poll, scenario
from tests.compat.scenarios_transactions import Producer, first, retried

JOIN, LEAVE, PAUSE = 0, -1, -2
OURS |= {
    # GROUP_ID_NOT_FOUND ends a consumer that has outlived its group. With UNKNOWN_MEMBER_ID it joins again.
    ('consumer_refusals', 'unknown group'): 25,
}


class Member:
    """Says what it owns with every heartbeat, and owns what it is told only in accept()."""

    def __init__(self, p, group, name, **subscription):
        self.p, self.group, self.id, self.subscription = p, group, name, subscription
        self.epoch, self.owned, self.told = JOIN, [], []

    def send(self, version=1, **fields):
        fields = {'group': self.group, 'member': self.id, 'epoch': self.epoch, 'rebalance_ms': -1, **fields}
        return self.p.call('ConsumerGroupHeartbeat', version, **fields)

    def in_full(self, **fields):
        owned = [{'id': bytes.fromhex(each['id']), 'partitions': each['partitions']} for each in self.owned]
        return self.send(**{'rebalance_ms': 60_000, 'owned': owned, **self.subscription, **fields})

    def beat(self):
        answer = retried(self.in_full)
        assert answer['error'] == 0, answer
        self.epoch, self.told = answer['epoch'], answer['assignment']['topics']
        return count(self.told)

    def await_assignment(self, partitions):
        poll(lambda: self.beat() == partitions)

    def accept(self, partitions):
        self.await_assignment(partitions)
        self.owned = self.told
        self.beat()
        return self

    def commit(self, topic, partition, version=9, **fields):
        fields = {'group': self.group, 'member': self.id, 'generation': self.epoch, **fields}
        offsets = [{'name': topic, 'partitions': [{'index': partition, 'offset': 7}]}]
        return first(self.p.call('OffsetCommit', version, topics=offsets, **fields))['error']


def count(topics):
    return sum(len(each['partitions']) for each in topics)


def indexes(topics):
    return sorted(sorted(each['partitions']) for each in topics)


def described(p, group, version=1):
    """The whole answer, but for ids, epochs and which partitions the assignor chose."""
    [told] = p.call('ConsumerGroupDescribe', version, groups=[group])['groups']
    for member in told['members']:
        member['epoch'] = "the target's" if member['epoch'] == told['target_epoch'] else min(member['epoch'], 0) or 'older'
        member['topics'].sort()
        for side in ('assignment', 'target'):
            member[side] = sorted([each['name'], len(each['partitions'])] for each in member[side]['topics'])
    told['members'].sort(key=lambda member: member['member'])
    return {name: value for name, value in told.items() if name not in ('message', 'epoch', 'target_epoch')}


def listed(p, group, **filters):
    return [each for each in p.call('ListGroups', 5, **filters)['groups'] if each['group'] == group]


def offset_of(p, group, topic, partition=0, **member):
    wanted = {'group': group, 'topics': [{'name': topic, 'partitions': [partition]}], **member}
    [told] = p.call('OffsetFetch', 9, groups=[wanted])['groups']
    return told['error'] or first(told)['offset']


@scenario
def consumer_handover(p):
    topic, group = p.topic('handover', 4), p.group('handover')
    one = Member(p, group, 'one', topics=[topic], rack='east').accept(4)
    p.note('alone', described(p, group))
    p.note('alone, version 0', described(p, group, 0))
    quiet = one.send()
    p.note('nothing new', [quiet['error'], quiet['member'], quiet['epoch'] == one.epoch, quiet['assignment']])
    before, two = one.epoch, Member(p, group, 'two', topics=[topic])
    p.note('the newcomer gets', two.beat())
    one.await_assignment(2)
    p.note('the epoch stays while it revokes', one.epoch == before)
    p.note('meanwhile the newcomer gets', two.beat())
    p.note('revoking', described(p, group))
    p.note('listed while revoking', listed(p, group))
    one.accept(2)
    p.note('the epoch rises once it has revoked', one.epoch > before)
    two.accept(2)
    p.note('together they own', sorted(index for member in (one, two) for index in member.owned[0]['partitions']))
    p.note('settled', described(p, group))
    p.note('listed by type', [len(listed(p, group, types=[kind])) for kind in ('consumer', 'classic')])
    p.note('DescribeGroups', p.call('DescribeGroups', 5, groups=[group])['groups'])

    again = one.in_full(epoch=before)
    p.note('after a lost response', [again['error'], again['epoch'] == one.epoch, count(again['assignment']['topics'])])
    everything = [{'id': bytes.fromhex(one.owned[0]['id']), 'partitions': [0, 1, 2, 3]}]
    p.note('previous epoch with lost partitions', one.in_full(epoch=before, owned=everything)['error'])
    p.note('epoch ahead', one.in_full(epoch=one.epoch + 1)['error'])
    rejoined = one.in_full(epoch=JOIN, owned=[])
    p.note('joins again', [rejoined['error'], indexes(rejoined['assignment']['topics']) == indexes(one.owned)])

    p.note('delete with members', p.call('DeleteGroups', 2, groups=[group])['groups'][0]['error'])
    p.note('leave', {name: value for name, value in two.send(epoch=LEAVE).items() if name != 'throttle'})
    p.note('after leaving', two.in_full()['error'])
    one.accept(4)
    p.call('CreatePartitions', 3, topics=[{'name': topic, 'count': 6}])
    p.note('more partitions', indexes(one.accept(6).owned))
    p.call('DeleteTopics', 4, names=[topic])
    p.note('topic deleted', one.accept(0).owned)
    one.send(epoch=LEAVE)
    p.note('empty', [described(p, group), listed(p, group)])
    p.note('delete', p.call('DeleteGroups', 2, groups=[group])['groups'][0]['error'])
    p.note('deleted', [described(p, group), listed(p, group)])


@scenario
def consumer_refusals(p):
    topic, group = p.topic('refusals'), p.group('refusals')
    member = Member(p, group, 'one', topics=[topic]).accept(1)
    p.note('unknown group', member.in_full(group=group + '-absent')['error'])
    p.note('unknown member', member.in_full(member='nobody')['error'])
    p.note('unknown member leaves', member.send(member='nobody', epoch=LEAVE)['error'])
    newcomer = Member(p, group, 'two', topics=[topic])
    for name, fields in {
        'no group': {'group': ''},
        'no member id': {'member': ''},
        'empty instance id': {'instance': ''},
        'empty rack': {'rack': ''},
        'no timeout': {'rebalance_ms': -1},
        'owned is null': {'owned': None},
        'owns something': {'owned': [{'id': bytes(16), 'partitions': [0]}]},
        'no topics': {'topics': None},
        'epoch -3': {'epoch': -3},
        'pause without an instance id': {'epoch': PAUSE},
        'assignor': {'assignor': 'sticky'},
        'pattern': {'pattern': '['},
        'look-ahead': {'pattern': '(?!x).*'},
    }.items():
        answer = newcomer.in_full(**fields)
        p.note(name, [answer[field] for field in ('error', 'member', 'epoch', 'interval', 'assignment')])
    chosen = newcomer.in_full(version=0, member='')
    p.note('version 0 is given an id', [chosen['error'], len(chosen['member']) > 10])
    p.note('describe', [described(p, name) for name in ('', group + '-absent')])


@scenario
def consumer_subscriptions(p):
    left, right, group = p.topic('sides-left', 3), p.topic('sides-right', 3), p.group('sides')
    members = [Member(p, group, name, topics=[left, right], assignor='range', instance=name) for name in ('a', 'b')]
    members[0].accept(6)
    members[1].beat()
    p.note('ranges', [indexes(member.accept(size).owned) for member, size in zip(members, (4, 2), strict=True)])
    p.note('range', described(p, group))

    p.topic('x-sides-left')
    matcher = Member(p, p.group('pattern'), 'one', pattern=f'sides-(left|middle)-{p.suffix}').accept(3)
    p.note('pattern', described(p, matcher.group))
    p.topic('sides-middle', 2)
    matcher.accept(5)
    p.note('a new topic matches', described(p, matcher.group))
    matcher.subscription = {'pattern': '', 'topics': [right, 'absent']}
    matcher.accept(0).accept(3)
    p.note('names instead', described(p, matcher.group))


@scenario
def consumer_instances(p):
    topic, group = p.topic('instances', 2), p.group('instances')
    one, two = (Member(p, group, name, topics=[topic], instance=f'host-{name}') for name in ('one', 'two'))
    one.accept(2)
    two.beat()
    one.accept(1)
    two.accept(1)
    heir = Member(p, group, 'heir', topics=[topic], instance='host-one')
    p.note('instance in use', heir.in_full()['error'])
    p.note('pause', [one.send(epoch=PAUSE, instance='host-one')[field] for field in ('error', 'member', 'epoch')])
    p.note('paused', described(p, group))
    epoch = two.epoch
    p.note('the heir has the same partition', indexes(heir.accept(1).owned) == indexes(one.owned))
    p.note('the other notices nothing', [two.beat(), two.epoch == epoch])
    p.note('the old member', one.in_full()['error'])
    p.note('unknown instance', one.in_full(instance='elsewhere')['error'])
    leaving = [
        {'member': '', 'instance': 'host-one'},
        {'member': '', 'instance': 'elsewhere'},
        {'member': 'heir', 'instance': 'host-two'},
    ]
    p.note('removed by an administrator', p.call('LeaveGroup', 5, group=group, members=leaving)['members'])
    p.note('the other takes over', indexes(two.accept(2).owned))


@scenario
def consumer_offsets(p):
    topic, group = p.topic('positions', 2), p.group('positions')
    one, two = (Member(p, group, name, topics=[topic], assignor='range', instance=name) for name in ('a', 'b'))
    old = one.accept(2).epoch
    two.beat()
    one.accept(1)
    two.accept(1)
    p.note(
        'commit',
        [
            one.commit(topic, 0),
            one.commit(topic, 0, version=8),
            one.commit(topic, 0, member='nobody'),
            one.commit(topic, 0, generation=one.epoch + 1),
            one.commit(topic, 0, member='', generation=-1),
        ],
    )
    p.note('old epoch, partition kept', one.commit(topic, 0, generation=old))
    p.note('old epoch, partition lost', one.commit(topic, 1, generation=old))
    p.note('epoch from before the grant', two.commit(topic, 1, generation=old))
    p.note(
        'fetch',
        [
            offset_of(p, group, topic, **who)
            for who in (
                {},
                {'member': 'a', 'epoch': one.epoch},
                {'member': 'a', 'epoch': old},
                {'member': 'nobody', 'epoch': one.epoch},
            )
        ],
    )
    erased = p.call('OffsetDelete', 0, group=group, topics=[{'name': topic, 'partitions': [{'index': 0}]}])
    p.note('delete an offset in use', first(erased)['error'])

    producer = Producer(p)
    producer.add_offsets(group)
    p.note(
        'in a transaction',
        {
            name: producer.commit_offset(group, topic, 9, **who)
            for name, who in {
                'member': {'member': 'a', 'generation': one.epoch},
                'old epoch, kept': {'member': 'a', 'generation': old},
                'old epoch, not its own': {'member': 'b', 'generation': old},
                'ahead': {'member': 'a', 'generation': one.epoch + 1},
                'stranger': {'member': 'nobody', 'generation': one.epoch},
                'anonymous': {},
            }.items()
        },
    )
    p.note('before its end', offset_of(p, group, topic))
    producer.end(True)
    poll(lambda: offset_of(p, group, topic) == 9)


@scenario
def consumer_migration(p):
    topic, group = p.topic('migration'), p.group('migration')
    subscription = b'\0\0' + b'\0\0\0\1' + len(topic).to_bytes(2, 'big') + topic.encode() + b'\xff' * 4
    classic = {'version': 3, 'protocols': [{'name': 'range', 'metadata': subscription}]}
    joined = p.join(group, **classic)
    who = {'group': group, 'member': joined['member'], 'generation': joined['generation']}
    p.call('SyncGroup', 3, assignments=[{'member': joined['member'], 'assignment': bytes(6) + b'\xff' * 4}], **who)
    member = Member(p, group, 'new', topics=[topic])
    p.note('classic commit', member.commit(topic, 0, **who))
    p.note('a classic group is not described', described(p, group))
    p.note('consumer meets classic member', member.in_full()['error'])
    p.call('LeaveGroup', 2, group=group, member=joined['member'])

    def is_stable():  # Apache Kafka may begin another assignment, which ends only with a later heartbeat.
        member.accept(1)
        return listed(p, group)[0]['state'] == 'Stable'

    poll(is_stable)
    p.note('converted', [listed(p, group), offset_of(p, group, topic)])
    p.note('another kind of member', p.join(group, type='connect', **classic)['error'])

    back = p.join(group, **classic)
    p.note('classic member meets consumer', back['error'])
    if back['error'] == 0:
        p.call('LeaveGroup', 2, group=group, member=back['member'])
    member.send(epoch=LEAVE)
    p.note('back', [p.join(group, **classic)['error'], listed(p, group), offset_of(p, group, topic)])
