/** The list of lab events is generated from the rules by which the core and the features parse them. */

import { expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { labActions } from '../../src/lab/file/events/actions.ts'
import type { FLOWS_OPTIONS } from '../../src/lab/file/events/workload-options.ts'
import type { ActionRules } from '../../src/lab/lab-feature.ts'
import type { LabAction } from '../../src/lab/topology/topology.ts'
import { WORKLOAD_FLOWS_MAX } from '../../src/node/flows/orders.ts'

/** An event's targets as the page writes them, and its effect. */
type Rows = Partial<Record<LabAction, readonly [targets: string, effect: string]>>

const FAULTS: Rows = {
  cut: [
    'LINK',
    'Cuts the link, or with `from=NODE` one direction. It replaces the previous cut of that link.',
  ],
  join: ['LINK', 'Ends the cut.'],
  impair: [
    'LINK',
    'Replaces the impairments of the link, or with `keep=yes` only those that you give. It also takes a preset and ' +
      '[each impairment](lab-keys.md#linksimpair). After `for=`, the link returns to the values of the lab file.',
  ],
  clear: ['LINK', 'Removes all impairments, also those of the lab file.'],
  reset: ['[LINK]', 'Returns the link, or the whole lab, to the lab file.'],
  partition: ['A,B C…', 'Drops all packets between the groups.'],
  heal: ['', 'Ends the partition.'],
  'reset-connections': ['NODE[:PORT]', 'Resets the open TCP connections.'],
  kill: ['NODE', 'Ends the node at once, like `kill -9`.'],
  stop: ['NODE', 'Shuts the node down gracefully. A kernel host gets SIGTERM, and SIGKILL after 2 s.'],
  start: ['NODE', 'Starts the node and its servers.'],
  restart: ['NODE', 'Kills the node, and starts it again.'],
  'power-off': [
    'NODE',
    'Ends the node without notifying its peers. A simulated disk may lose data that was not synced.',
  ],
  pause: ['NODE', 'Freezes the node.'],
  continue: ['NODE', 'Ends the pause.'],
}

const SIMULATED_FAULTS: Rows = {
  clock: [
    'NODE',
    '`speed=1.01` makes the clocks run 1 % fast, and `wall=-1440min` sets the wall clock back by a day. Without options, it ends the fault.',
  ],
  disk: [
    'NODE',
    '`error=5%` makes disk operations fail, and `stall=200ms` delays them by up to that time. With `full=yes`, no file can grow. Without options, it ends the fault.',
  ],
  rot: ['NODE', "Kills the node, and corrupts one byte in the middle of its store's log."],
  backup: ['NODE', "Saves a copy of the node's disk."],
  restore: ['NODE', 'Kills the node, and restores its disk from the saved copy.'],
}

const MEASUREMENTS: Rows = {
  ping: [
    'A B',
    'A pings B. `every=` and `timeout=` are 1 s by default. `name=` names the series in the results.',
  ],
  'stop-ping': ['A B', 'Ends all pings from A to B.'],
  iperf: [
    'A B',
    'Measures the throughput from A to B, for 1 s by default. Its options are [those of a flow](#options-of-flows).',
  ],
  flows: [
    'A1..8 B',
    'Plays [a workload](../guides/experiments.md#workloads): many flows, flows of a given size, or random arrivals.',
  ],
}

/** An example of each option, and its meaning. */
const OF_FLOWS: Record<keyof typeof FLOWS_OPTIONS | 'for', readonly [example: string, meaning: string]> = {
  size: ['64KiB', 'The bytes that each flow sends.'],
  sizes: [
    'web.txt',
    'Draws each size from [a table](../guides/experiments.md#tables-of-sizes), whose path is relative to the lab file.',
  ],
  for: [
    '20s',
    'How long the event lasts. No flow starts later. Flows without a size need this option, and all end then.',
  ],
  timeout: [
    '10s',
    'How long flows with a size may go on after the last start (default: 60 s). The rest count as unfinished.',
  ],
  warmup: [
    '5s',
    'The time at the beginning that the figures leave out, with the flows of a given size that start in it.',
  ],
  pairs: ['all', 'Pairs each sender with every receiver but itself.'],
  count: [
    '8',
    `The number of flows in all, up to ${WORKLOAD_FLOWS_MAX.toLocaleString('en')}. They take the pairs in turn. By default, each pair has one.`,
  ],
  every: ['5s', 'Starts one flow after another, at this interval. By default, all start at once.'],
  arrivals: [
    '200/s',
    'Starts flows as a Poisson process with this mean rate. Each flow draws its pair at random.',
  ],
  load: ['5mbit', 'Like `arrivals=`, at the rate at which the payload adds up to this load.'],
  connections: [
    '4',
    'Each pair opens this many connections before the event, and flows with a size are transfers over them. A transfer takes the idle ' +
      'connection that was used last, or waits for one, which counts in its time. The receiver confirms it with one byte.',
  ],
  rate: [
    '2mbit',
    'The rate at which each flow writes its payload. A connection that was held up catches up afterwards.',
  ],
  congestion: [
    'bbr',
    '`cubic`, `newreno` (or `reno`), `bbr`, or [your own](congestion.md). On a kernel host, name one that the kernel has.',
  ],
  window: ['64KiB', 'The size of the socket buffers at both ends, from 4 KiB to 64 MiB. Linux doubles it.'],
  transport: ['NAME', 'Uses [your own transport protocol](protocols.md#transports) in place of TCP.'],
  udp: ['yes', 'Sends UDP datagrams. Such flows need `rate=`, and have no size.'],
  datagram: ['1000', 'The payload of each datagram. The default is that of a full TCP segment on the path.'],
  spacing: ['poisson', 'Sends the datagrams at random times. The default is `even`.'],
  dscp: ['ef', "The DSCP of the senders' packets, as a number or a name."],
  port: ['5001', 'The port of the receivers. By default, the lab chooses one from 15201 upwards.'],
  name: ['web', 'The name in the results. The default has the form `s1..8->sink`.'],
}

const PROGRAMS: Rows = {
  call: ['A B', 'As `ping`, with null RPCs. `at=` selects another address of B.'],
  'stop-call': ['A B', 'Ends all calls from A to B.'],
  hold: [
    'A B',
    "A repeatedly acquires and releases [a lease](../examples/labs/lease.yaml) in B's store. With `as=master`, A keeps it.",
  ],
  commit: [
    'A B C…',
    'A commits [a transaction](../examples/labs/commit.yaml) across these stores, by `two-phase` (default), `e3pc` or `three-phase`.',
  ],
  elect: ['A', 'A starts [a leader election](../examples/labs/election.yaml) by nomination.'],
  found: [
    'A B C…',
    'Bootstraps a replicated store on these nodes. `device=D` names its [quorum device](../examples/labs/dying-device.yaml).',
  ],
  count: [
    'A B C…',
    'A increments a counter in the replicated store of the others. With `majority=no`, the stores are [separate](../examples/labs/split-brain.yaml).',
  ],
  work: [
    'A B C…',
    'These cluster members [divide pieces of work](../examples/labs/master.yaml) among themselves.',
  ],
  wordcount: [
    'A B C…',
    'A runs [a MapReduce job](../course/mapreduce/lab.yaml) on the others, and verifies the result.',
  ],
  configure: [
    'A B',
    'A sends [a configuration change](../course/management/lab.yaml) to the centre on B, as in `target=role=web set=limits.ttl=32`.',
  ],
  reload: [
    'NODE',
    'Replaces a running module with [the version in a file](../course/signed-modules/lab.yaml), or refuses the file.',
  ],
  believe: ['A B…', 'Demonstrates [a fallacy of distributed computing](../course/fallacies-handout.md).'],
  attack: ['A M B', 'M [attacks a call](../course/attacks-handout.md) from A to a bank service on B.'],
}

const SECTIONS = {
  Faults: FAULTS,
  Measurements: MEASUREMENTS,
  'Faults of simulated labs': SIMULATED_FAULTS,
  'Programs of simulated labs': PROGRAMS,
}

function optionsOf({ options = {}, undo, lastsMs }: ActionRules): string {
  const keys = new Set([
    ...(undo !== undefined || lastsMs !== undefined ? ['for'] : []),
    ...Object.keys(options),
  ])
  return [...keys].map(key => `\`${key}\``).join(', ')
}

function tableOf(rows: Rows): string {
  const lines = Object.entries(rows).map(([action, [targets, effect]]) => {
    const words = `${action} ${targets}`.trim()
    return `| \`${words}\` | ${optionsOf(labActions(FEATURES).get(action as LabAction)!)} | ${effect} |`
  })
  return ['| Event | Options | Effect |', '| --- | --- | --- |', ...lines].join('\n')
}

it('each event is described once', () => {
  const described = Object.values(SECTIONS).flatMap(rows => Object.keys(rows))
  expect(described.sort()).toEqual([...labActions(FEATURES).keys()].sort())
})

it('the manual has each event with its options (-u writes it anew)', async () => {
  const blocks = [
    '# Lab events',
    'This page lists what a lab file can [schedule under `events`](../guides/faults.md#schedule-events), as in ' +
      '`at 5s: cut n1--n2 for=3s`. Write times as `200ms`, `5s` or `2min`, and options as `KEY=VALUE`. ' +
      '`for=` undoes a fault, or ends a measurement, after that time.',
    'In place of `LINK`, you can name [a port or two nodes](../guides/faults.md#faults-for-one-port-or-between-two-nodes). ' +
      'A simulation reports and skips an impossible event, such as killing a node that is already dead.',
    ...Object.entries(SECTIONS).flatMap(([title, rows]) => [`## ${title}`, tableOf(rows)]),
    '## Options of flows',
    [
      '| Option | Meaning |',
      '| --- | --- |',
      ...Object.entries(OF_FLOWS).map(
        ([key, [example, meaning]]) => `| \`${key}=${example}\` | ${meaning} |`,
      ),
    ].join('\n'),
    '<!-- Generated from the rules of the events: npx vitest run test/lab-file/events-page.test.ts -u -->',
  ]
  await expect(`${blocks.join('\n\n')}\n`).toMatchFileSnapshot('../../docs/reference/lab-events.md')
})
