/** Arms with a three-member store or etcd cluster and its clients, in one namespace. */

import type { ChildProcess } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { counted } from '../base/counted.ts'
import { findProgram } from '../host/privilege.ts'
import { setSysctl } from '../host/sysctl.ts'
import { type Arm, type ArmProcess, type LoadTimes, limitMsOf } from './harness.ts'
import type { FlightResult } from './loads.ts'
import { type PeerSite, spawnIn } from './peers.ts'
import { endChild, StoreProcess } from './processes.ts'
import type { BenchSite } from './site.ts'
import type { StackOptions } from './stack.ts'
import type { MembersPlace, StoreEndOptions } from './store-end.ts'

const MEMBERS = 3
const CLIENTS = [1, 256, 1_000] as const
export const ETCD_PORT = 23_790
const ETCD_PEER_PORT = 23_800
/** Trials per round. In each, the clients run for `TRIAL_SECONDS`, and the leader is stopped after `BEFORE_MS`. */
const TRIALS = 10
/** Failover trials per round, so that five rounds give 200. */
const QUICK_TRIALS = 40
const BEFORE_MS = 200
const TRIAL_SECONDS = 1.5
export const MEAN = 'ms until the first success, mean'
export const WORST = 'ms until the first success, worst'
/** Seconds of warm-up under load before measuring. */
const START_SECONDS = 6
/** Timeout in ms for the three members to elect a leader. */
const READY_MS = 20_000

export const commitsBy = (clients: number): string => `commits/s, ${counted(clients, 'client')}`
export const MEMBER_FIGURES = CLIENTS.map(commitsBy)

export const hasEtcd = (): boolean => findProgram(['etcd']) !== null

export const stackOf = ({ namespace }: PeerSite, number: number): StackOptions => ({
  ...{ namespace, device: `tun${number}`, isRouted: true },
  ...{ address: `10.78.${number}.2`, peer: `10.78.${number}.1` },
})

export function memberSite(site: BenchSite, label: string): PeerSite {
  const place = site.namespace(label)
  setSysctl(place.shim, place.namespace, 'net.ipv4.ip_forward', 1)
  // Lift the limit of one ICMP unreachable per second: this benchmark stops a node every other second.
  setSysctl(place.shim, place.namespace, 'net.ipv4.icmp_ratelimit', 0)
  return place
}

type Question =
  | { readonly ask: 'members' | 'grpc'; readonly addresses: readonly string[] }
  | { readonly ask: 'etcd'; readonly ports: readonly number[] }

async function measured(
  caller: StoreProcess,
  kind: Question,
  { seconds, warmupSeconds }: LoadTimes,
): Promise<Readonly<Record<string, number>>> {
  const perSecond = async (clients: number, times: Omit<LoadTimes, 'signal'>): Promise<number> => {
    const patience = limitMsOf(times) + READY_MS
    return (await caller.ask<FlightResult>({ ...kind, clients, ...times }, patience)).perSecond
  }
  // Warm up: real members run for weeks, and V8 is still compiling in the first seconds.
  await perSecond(CLIENTS.at(-1)!, { seconds: START_SECONDS, warmupSeconds: 0 })
  const figures: Record<string, number> = {}
  for (const clients of CLIENTS)
    figures[commitsBy(clients)] = await perSecond(clients, { seconds, warmupSeconds })
  return figures
}

export interface Members {
  readonly members: readonly ArmProcess[]
  readonly caller: StoreProcess
  readonly place: MembersPlace
}

/** Our stores, each on its own stack, and their clients on a separate stack. */
export function storesOf(site: BenchSite, label: string, more: Partial<StoreEndOptions> = {}): Members {
  const place = memberSite(site, label)
  const numbers = Array.from({ length: MEMBERS }, (_, i) => i + 1)
  const folder = (number: number): string => join(site.directory, `${label}${number}`)
  const members = numbers.map(number => {
    const own = { folder: folder(number), stack: stackOf(place, number), isMember: true }
    return new StoreProcess(place, { ...own, ...more })
  })
  const caller = new StoreProcess(place, { folder: folder(0), stack: stackOf(place, 0), hasNoStore: true })
  return { members, caller, place: { addresses: numbers.map(number => `10.78.${number}.2`) } }
}

export const membersArm = (site: BenchSite): Arm => storesArm(site, 'store', 'Putnext stores', 'members')

const SLOW_SYNC_MS = 2
export const slowMembersArm = (site: BenchSite): Arm =>
  storesArm(site, 'slow', `with ${SLOW_SYNC_MS} ms more for each sync`, 'members', { syncMs: SLOW_SYNC_MS })

/** The arm that uses our members through etcd's gRPC API. */
export const grpcArm = (site: BenchSite): Arm =>
  storesArm(site, 'grpc', 'Putnext stores, by the interface of etcd', 'grpc')

function storesArm(
  site: BenchSite,
  name: string,
  title: string,
  ask: 'members' | 'grpc',
  more: Partial<StoreEndOptions> = {},
): Arm {
  const { members, caller, place } = storesOf(site, `of${name}`, more)
  const run = (times: LoadTimes) => measured(caller, { ask, ...place } as Question, times)
  return { name, title, parts: [...members, caller], run }
}

/** The arm that repeatedly stops the leader. */
export const failoverArm = (site: BenchSite, name: string, title: string): Arm =>
  endingLeaders(storesOf(site, `lost${name}`), name, title)

/** Like `failoverArm`, with more trials. @param electionMs - as in `services.store` */
export const quickFailoverArm = (site: BenchSite, name: string, title: string, electionMs: number): Arm =>
  endingLeaders(storesOf(site, `lost${name}`, { electionMs }), name, title, QUICK_TRIALS)

export const etcdFailoverArm = (site: BenchSite): Arm =>
  endingLeaders(etcdsOf(site, 'lostetcd'), 'etcd', 'etcd')

function endingLeaders(
  { members, caller, place }: Members,
  name: string,
  title: string,
  trials = TRIALS,
): Arm {
  const run = async (): Promise<Readonly<Record<string, number>>> => {
    const pauses: number[] = []
    for (let trial = 0; trial < trials; trial++) {
      // A restarted member must first read and apply its log.
      await caller.ask({ ask: 'settled', ...place }, READY_MS)
      const leader = await caller.ask<number>({ ask: 'leader', ...place }, READY_MS)
      const pause = caller.ask<number>({ ask: 'pause', seconds: TRIAL_SECONDS, ...place }, READY_MS)
      await delay(BEFORE_MS)
      await members[leader]!.stop()
      pauses.push(await pause)
      await members[leader]!.start()
    }
    return { [MEAN]: pauses.reduce((sum, one) => sum + one, 0) / trials, [WORST]: Math.max(...pauses) }
  }
  return { name, title, parts: [...members, caller], run }
}

export class EtcdProcess implements ArmProcess {
  private readonly place: PeerSite
  private readonly number: number
  private readonly folder: string
  private readonly count: number
  private child: ChildProcess | null = null

  /** @param count - number of members in the cluster */
  constructor(place: PeerSite, number: number, folder: string, count = MEMBERS) {
    this.count = count
    this.place = place
    this.number = number
    this.folder = folder
  }

  get pid(): number {
    return this.child!.pid!
  }

  async start(): Promise<void> {
    const { number, folder } = this
    mkdirSync(folder, { recursive: true })
    const peer = (one: number): string => `http://127.0.0.1:${ETCD_PEER_PORT + one}`
    const client = `http://127.0.0.1:${ETCD_PORT + number}`
    const all = Array.from({ length: this.count }, (_, i) => `m${i}=${peer(i)}`).join()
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
    this.child = spawnIn(this.place, 'etcd', words, { stdio: 'ignore' })
  }

  async stop(): Promise<void> {
    if (this.child !== null) await endChild(this.child, 'SIGKILL')
  }
}

/** Debian's etcd on the kernel's loopback, driven by a gRPC client fast enough to saturate it. */
function etcdsOf(site: BenchSite, label: string): Members {
  const place = memberSite(site, label)
  const numbers = Array.from({ length: MEMBERS }, (_, i) => i)
  // Keep etcd's files between rounds, as for our stores.
  const members = numbers.map(
    number => new EtcdProcess(place, number, join(site.directory, `${label}${number}`)),
  )
  const caller = new StoreProcess(place, { folder: join(site.directory, label), hasNoStore: true })
  return { members, caller, place: { ports: numbers.map(number => ETCD_PORT + number) } }
}

export function etcdArm(site: BenchSite): Arm {
  const { members, caller, place } = etcdsOf(site, 'etcd')
  const run = (times: LoadTimes) => measured(caller, { ask: 'etcd', ...place } as Question, times)
  return { name: 'etcd', title: 'etcd', parts: [...members, caller], run }
}
