/**
 * `putnext bench store`: measures durable transactions against SQLite on the same disk, leases, two-node commits, and
 * the cost of ten times the data. Needs root, a TUN device, and a temporary directory on a real disk.
 */
import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { StackError } from '../../../stack/base/errors.ts'
import { asBaseline, withWarmup } from '../../../tools/bench/harness/harness.ts'
import { buildPeers } from '../../../tools/bench/harness/peers.ts'
import {
  type BenchScenario,
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../../../tools/bench/harness/scenario-run.ts'
import { requirePrivileges } from '../../../tools/bench/harness/site.ts'
import { callsArm, RATE } from '../../rpc/bench/rpc-arms.ts'
import { etcdKeysArm, RECOVERY, RESIDENT, storeKeysArm } from './members/keys-arms.ts'
import {
  etcdArm,
  etcdFailoverArm,
  failoverArm,
  grpcArm,
  hasEtcd,
  MACHINE_FIGURES,
  MEAN,
  MEMBER_FIGURES,
  machineArms,
  membersArm,
  quickFailoverArm,
  slowMembersArm,
  WORST,
} from './members/members-arms.ts'
import {
  LAN_FIGURE,
  lanMembersArm,
  routedTunMembersArm,
  segmentMembersArm,
  tunMembersArm,
} from './members/members-lan.ts'
import { rejoinArm, SHARE } from './members/rejoin-arm.ts'
import {
  commitsArm,
  distributedTxnArm,
  EARLY,
  GET_P50,
  HELD,
  hasSqlite,
  holdArm,
  MANY,
  MEMORY,
  MISSED,
  ONE,
  P50,
  PUT_P50,
  RENEWALS,
  renewalsArm,
  START,
  sizeArm,
  sqliteArm,
} from './store-arms.ts'

const TIMES = { rounds: 5, seconds: 2, warmupSeconds: 1 }
const LEASES = 1_000_000
const KEYS = 100_000
const QUICK_ELECTION_MS = 250
/** Factor by which the larger store has more keys. */
const SIZE_FACTOR = 10
/** Magic number of tmpfs, the in-memory file system. */
const TMPFS = 0x0102_1994

/** @throws StackError `ERR_NOT_SUPPORTED` if the temporary directory is in memory; see {@link runScenarios} */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const chosen = chooseScenarios('store', SCENARIOS, options.only)
  if (statfsSync(tmpdir()).type === TMPFS)
    throw new StackError('ERR_NOT_SUPPORTED', `${tmpdir()} is in memory, and durable writes are measured`, {
      hint: 'set TMPDIR to a folder on a disk',
    })
  requirePrivileges()
  await buildPeers(options)
  return runScenarios('store', chosen, 2, { ...TIMES, ...options })
}

const SCENARIOS: readonly BenchScenario[] = [
  {
    name: 'commits',
    title: 'durable transactions, a key of 100 bytes in each, from clients in the same process',
    demands: [
      { figure: ONE, arm: 'store', against: 'sqlite', limit: { atLeast: 0.6 } },
      { figure: MANY, arm: 'store', against: 'sqlite', limit: { atLeast: 5 } },
    ],
    arms: site => [commitsArm(site), ...(hasSqlite() ? [asBaseline(sqliteArm(site))] : [])],
  },
  {
    name: 'renewals',
    keep: true,
    title: 'from one node to the store of another, 32 in flight',
    demands: [
      { figure: RENEWALS, arm: 'store', against: 'stack', theirFigure: RATE, limit: { atLeast: 0.35 } },
    ],
    arms: site => [
      withWarmup(renewalsArm(site)),
      withWarmup(callsArm(site, 'flight', 'stack', 'null calls')),
    ],
  },
  {
    name: 'together',
    keep: true,
    title: 'a transaction over two nodes, from a program on one of them',
    demands: [{ figure: P50, arm: 'store', against: 'floor', limit: { atMost: 2.3 } }],
    arms: site => [
      distributedTxnArm(site, 'store', 'two-phase commit'),
      distributedTxnArm(site, 'floor', 'two round trips and two synced writes'),
    ],
  },
  {
    name: 'members',
    asked: true,
    keep: true,
    title: 'three nodes that have one store: a key with 256 bytes in each commit',
    demands: [
      ...MEMBER_FIGURES.map((figure, i) => ({
        figure,
        arm: 'store',
        against: 'etcd',
        limit: { atLeast: i === 0 ? 0.55 : 2.8 },
      })),
      { figure: MEMBER_FIGURES.at(-1)!, arm: 'slow', against: 'store', limit: { atLeast: 0.35 } },
      ...MEMBER_FIGURES.map((figure, i) => ({
        figure,
        arm: 'grpc',
        against: 'etcd',
        limit: { atLeast: i === 0 ? 0.65 : 1 },
      })),
    ],
    arms: site => [
      membersArm(site),
      slowMembersArm(site),
      grpcArm(site),
      ...(hasEtcd() ? [asBaseline(etcdArm(site))] : []),
    ],
  },
  {
    name: 'machine',
    asked: true,
    keep: true,
    title: 'three nodes that have one state machine: a key with 256 bytes in each command',
    demands: MACHINE_FIGURES.map(figure => ({
      figure,
      arm: 'machine',
      against: 'store',
      limit: { atLeast: 0.8 },
    })),
    arms: machineArms,
  },
  {
    name: 'lan',
    keep: true,
    asked: true,
    title: 'three nodes that have one store, on Ethernet links between the stacks and over TUN devices',
    demands: [
      ['lan', 'tun'],
      ['lan', 'tunrouted'],
      ['segment', 'tun'],
    ].map(([arm, against]) => ({
      figure: LAN_FIGURE,
      arm: arm!,
      against: against!,
      limit: { atLeast: 0.65 },
    })),
    arms: site => [
      tunMembersArm(site),
      routedTunMembersArm(site),
      segmentMembersArm(site),
      lanMembersArm(site),
    ],
  },
  {
    name: 'failover',
    asked: true,
    title: 'the leader of three nodes is killed: until the next commit',
    demands: [
      { figure: MEAN, arm: 'quick', against: 'etcd', limit: { atMost: 0.06 } },
      { figure: WORST, arm: 'quick', against: 'etcd', limit: { atMost: 0.085 } },
      { figure: MEAN, arm: 'store', against: 'etcd', limit: { atMost: 0.2 } },
    ],
    arms: site => [
      failoverArm(site, 'store', 'Putnext stores'),
      quickFailoverArm(site, 'quick', `with electionMs: ${QUICK_ELECTION_MS}`, QUICK_ELECTION_MS),
      ...(hasEtcd() ? [asBaseline(etcdFailoverArm(site))] : []),
    ],
  },
  {
    name: 'return',
    asked: true,
    title:
      'one of three members comes back to a store of 1 GB, of which it missed more than the others keep for it',
    demands: [{ figure: SHARE, arm: 'store', limit: { atLeast: 0.6 } }],
    arms: site => [rejoinArm(site)],
  },
  {
    name: 'keys',
    asked: true,
    title: '1,000,000 keys with 256 bytes each, in a store that is started again',
    demands: [RECOVERY, RESIDENT].map(figure => ({
      figure,
      arm: 'store',
      against: 'etcd',
      limit: { atMost: figure === RECOVERY ? 1.1 : 1 },
    })),
    arms: site => [
      storeKeysArm(site, SIZE_FACTOR * KEYS),
      ...(hasEtcd() ? [asBaseline(etcdKeysArm(site, SIZE_FACTOR * KEYS))] : []),
    ],
  },
  {
    name: 'size',
    title: 'ten times the data, and many changes since the last snapshot',
    demands: [START, MEMORY, PUT_P50, GET_P50].map(figure => ({
      figure,
      arm: 'large',
      against: 'small',
      limit: { atMost: SIZE_FACTOR },
    })),
    arms: site => [
      sizeArm(site, 'small', '100,000 keys', KEYS, 0),
      sizeArm(site, 'changed', '100,000 keys, as many changes since', KEYS, KEYS),
      sizeArm(site, 'large', '1,000,000 keys', SIZE_FACTOR * KEYS, 0),
    ],
  },
  {
    name: 'hold',
    title: '1,000,000 leases with a key each: held, then left to end',
    asked: true,
    demands: [
      { figure: HELD, arm: 'store', limit: { atLeast: LEASES }, isCount: true },
      { figure: EARLY, arm: 'store', limit: { atMost: 0 } },
      { figure: MISSED, arm: 'store', limit: { atMost: 0 } },
    ],
    arms: site => [holdArm(site, LEASES)],
  },
]

export const scenarioNames = (): string[] => SCENARIOS.map(({ name }) => name)
