/** Arms with a three-member store or etcd cluster and its clients, in one namespace. */

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { counted } from '../../../../stack/base/text/quantities.ts'
import { findProgram } from '../../../../stack/host/privilege.ts'
import type { StackOptions } from '../../../../tools/bench/end/stack.ts'
import {
  type Arm,
  type ArmProcess,
  type LoadTimes,
  loadTimeoutMs,
} from '../../../../tools/bench/harness/harness.ts'
import type { ThroughputResult } from '../../../../tools/bench/harness/loads.ts'
import { routingSite } from '../../../../tools/bench/harness/network.ts'
import type { PeerSite } from '../../../../tools/bench/harness/peers.ts'
import { DaemonProcess } from '../../../../tools/bench/harness/processes.ts'
import type { BenchSite } from '../../../../tools/bench/harness/site.ts'
import type { MemberEndpoints, StoreBenchRequest, StoreEndOptions } from '../store-end.ts'
import { StoreProcess } from '../store-process.ts'

/** Time in which resumed processes handle their overdue timers, in ms. */
const WAKE_MS = 300

export interface SuspendedProcess extends ArmProcess {
  readonly pid: number
}

/**
 * Lets the processes of an arm live through all rounds, so that they warm up once. While other arms are measured they
 * are suspended: even idle members exchange heartbeats.
 * For a scenario with `keep`.
 */
function suspendedBetweenRounds(parts: readonly SuspendedProcess[], arm: Omit<Arm, 'parts'>): Arm {
  let suspended: readonly number[] = []
  let isEnding = false
  const resume = (): void => {
    for (const pid of suspended) process.kill(pid, 'SIGCONT')
    suspended = []
  }
  // The last part is stopped first. A suspended process would not see the signal that ends it.
  const last: ArmProcess = {
    start: async () => {},
    stop: async () => {
      isEnding = true
      resume()
    },
  }
  return {
    ...arm,
    parts: [...parts, last],
    run: async (times, round) => {
      resume()
      await delay(WAKE_MS)
      const figures = await arm.run(times, round)
      if (!isEnding) suspended = parts.map(({ pid }) => pid)
      for (const pid of suspended) process.kill(pid, 'SIGSTOP')
      return figures
    },
  }
}

const MEMBERS = 3
const NUMBERS = Array.from({ length: MEMBERS }, (_, i) => i + 1)
const ADDRESSES = NUMBERS.map(number => `10.78.${number}.2`)
const CLIENTS = [1, 256, 1_000] as const
const MACHINE_CLIENTS = [1, 256] as const
export const ETCD_PORT = 23_790
const ETCD_PEER_PORT = 23_800
/** Trials per round. In each, a client commits, and the leader is stopped after `BEFORE_MS`. */
const TRIALS = 3
const QUICK_TRIALS = 10
const BEFORE_MS = 200
export const MEAN = 'ms until the first success, mean'
export const WORST = 'ms until the first success, worst'
/** Seconds of warm-up before the first round: with the most clients, and with one, whose commits take other code. */
const START_SECONDS = { many: 5, one: 1 }
/** Timeout in ms for the three members to elect a leader. */
const READY_MS = 20_000

export const commitsBy = (clients: number): string => `commits/s, ${counted(clients, 'client')}`
export const MEMBER_FIGURES = CLIENTS.map(commitsBy)
export const MACHINE_FIGURES = MACHINE_CLIENTS.map(commitsBy)

export const hasEtcd = (): boolean => findProgram(['etcd']) !== null

export const stackOf = ({ namespace }: PeerSite, number: number): StackOptions => ({
  namespace,
  device: `tun${number}`,
  isRouted: true,
  address: `10.78.${number}.2`,
  peer: `10.78.${number}.1`,
})

/** @param counts - numbers of clients, each of which gives a figure */
function commitsArm(
  { members, caller, endpoints }: Members,
  { name, title }: Pick<Arm, 'name' | 'title'>,
  kind: 'members' | 'machine' | 'grpc' | 'etcd',
  counts: readonly number[] = CLIENTS,
): Arm {
  const perSecond = async (clients: number, seconds: number, warmupSeconds = 0, isTrial = true) => {
    const request = { ask: kind, ...endpoints, clients, seconds, warmupSeconds, isTrial } as StoreBenchRequest
    return (await caller.ask<ThroughputResult>(request, loadTimeoutMs({ seconds, warmupSeconds }) + READY_MS))
      .perSecond
  }
  const run = async (
    { seconds, warmupSeconds, isTrial }: LoadTimes,
    round: number,
  ): Promise<Record<string, number>> => {
    if (round === 0) {
      // Real members run for weeks, and V8 is still compiling in the first seconds.
      await perSecond(counts.at(-1)!, START_SECONDS.many)
      await perSecond(counts[0]!, START_SECONDS.one)
    }
    const figures: Record<string, number> = {}
    for (const clients of counts)
      figures[commitsBy(clients)] = await perSecond(clients, seconds, warmupSeconds, isTrial)
    return figures
  }
  return suspendedBetweenRounds([...members, caller], { name, title, run })
}

export interface Members {
  readonly members: readonly SuspendedProcess[]
  readonly caller: StoreProcess
  readonly endpoints: MemberEndpoints
}

/** Our members, each on its own stack, and their clients on a separate stack. */
export function createMembers(site: BenchSite, label: string, more: Partial<StoreEndOptions> = {}): Members {
  const peerSite = routingSite(site, label)
  const folder = (number: number): string => join(site.directory, `${label}${number}`)
  const members = NUMBERS.map(number => {
    const own = { folder: folder(number), stack: stackOf(peerSite, number), isMember: true }
    return new StoreProcess(peerSite, { ...own, ...more })
  })
  const caller = new StoreProcess(peerSite, {
    folder: folder(0),
    stack: stackOf(peerSite, 0),
    hasNoStore: true,
  })
  return { members, caller, endpoints: { addresses: ADDRESSES } }
}

export const membersArm = (site: BenchSite): Arm =>
  commitsArm(createMembers(site, 'ofstore'), { name: 'store', title: 'Putnext stores' }, 'members')

/** The store, and a state machine that keeps the same keys and values. */
export const machineArms = (site: BenchSite): Arm[] => [
  commitsArm(
    createMembers(site, 'ofputs'),
    { name: 'store', title: 'Putnext stores' },
    'members',
    MACHINE_CLIENTS,
  ),
  commitsArm(
    createMembers(site, 'ofmachine', { machineMembers: ADDRESSES }),
    { name: 'machine', title: 'a state machine' },
    'machine',
    MACHINE_CLIENTS,
  ),
]

const SLOW_SYNC_MS = 2
export const slowMembersArm = (site: BenchSite): Arm =>
  commitsArm(
    createMembers(site, 'ofslow', { syncMs: SLOW_SYNC_MS }),
    { name: 'slow', title: `with ${SLOW_SYNC_MS} ms more for each sync` },
    'members',
    CLIENTS.slice(-1),
  )

/** The arm that uses our members through etcd's gRPC API. */
export const grpcArm = (site: BenchSite): Arm =>
  commitsArm(
    createMembers(site, 'ofgrpc'),
    { name: 'grpc', title: 'Putnext stores, by the interface of etcd' },
    'grpc',
  )

/** The arm that repeatedly stops the leader. */
export const failoverArm = (site: BenchSite, name: string, title: string): Arm =>
  leaderKillArm(createMembers(site, `lost${name}`), name, title)

/** Like `failoverArm`, with more trials. @param electionMs - as in `services.store` */
export const quickFailoverArm = (site: BenchSite, name: string, title: string, electionMs: number): Arm =>
  leaderKillArm(createMembers(site, `lost${name}`, { electionMs }), name, title, QUICK_TRIALS)

export const etcdFailoverArm = (site: BenchSite): Arm =>
  leaderKillArm(createEtcdMembers(site, 'lostetcd'), 'etcd', 'etcd')

function leaderKillArm(
  { members, caller, endpoints }: Members,
  name: string,
  title: string,
  trials = TRIALS,
): Arm {
  const run = async (): Promise<Readonly<Record<string, number>>> => {
    const pauses: number[] = []
    for (let trial = 0; trial < trials; trial++) {
      // A restarted member must first read and apply its log.
      await caller.ask({ ask: 'settled', ...endpoints }, READY_MS)
      const leader = await caller.ask<number>({ ask: 'leader', ...endpoints }, READY_MS)
      const pause = caller.ask<number>({ ask: 'pause', pid: members[leader]!.pid, ...endpoints }, READY_MS)
      await delay(BEFORE_MS)
      await members[leader]!.stop()
      pauses.push(await pause)
      await members[leader]!.start()
    }
    return { [MEAN]: pauses.reduce((sum, one) => sum + one, 0) / trials, [WORST]: Math.max(...pauses) }
  }
  return { name, title, parts: [...members, caller], run }
}

/** @param count - number of members in the cluster */
export function etcdProcess(site: PeerSite, number: number, folder: string, count = MEMBERS): DaemonProcess {
  mkdirSync(folder, { recursive: true })
  const peer = (one: number): string => `http://127.0.0.1:${ETCD_PEER_PORT + one}`
  const client = `http://127.0.0.1:${ETCD_PORT + number}`
  const all = Array.from({ length: count }, (_, i) => `m${i}=${peer(i)}`).join()
  const options = {
    name: `m${number}`,
    'data-dir': folder,
    'listen-peer-urls': peer(number),
    'initial-advertise-peer-urls': peer(number),
    'listen-client-urls': client,
    'advertise-client-urls': client,
    'initial-cluster': all,
    'log-level': 'error',
  }
  const words = Object.entries(options).map(([name, value]) => `--${name}=${value}`)
  return new DaemonProcess(site, 'etcd', words)
}

/** Debian's etcd on the kernel's loopback, driven by a gRPC client fast enough to saturate it. */
function createEtcdMembers(site: BenchSite, label: string): Members {
  const peerSite = routingSite(site, label)
  const numbers = Array.from({ length: MEMBERS }, (_, i) => i)
  // Keep etcd's files between rounds, as for our stores.
  const members = numbers.map(number =>
    etcdProcess(peerSite, number, join(site.directory, `${label}${number}`)),
  )
  const caller = new StoreProcess(peerSite, { folder: join(site.directory, label), hasNoStore: true })
  return { members, caller, endpoints: { ports: numbers.map(number => ETCD_PORT + number) } }
}

export const etcdArm = (site: BenchSite): Arm =>
  commitsArm(createEtcdMembers(site, 'etcd'), { name: 'etcd', title: 'etcd' }, 'etcd')
