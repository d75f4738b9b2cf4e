/** Checks which nodes reach each other in a lab that is up. */
import { setMaxListeners } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { ControlClient } from '../../node/control/client.ts'
import { Semaphore } from '../../stack/base/delay.ts'
import { netnsPath } from '../../stack/host/namespace.ts'
import { measureRtts } from '../base/reach.ts'
import { controlAnswers } from '../netns/health.ts'
import type { NamespaceSite } from '../netns/namespaces.ts'
import { readSummary } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { incarnationState } from '../state/node-incarnation.ts'
import { cidrAddress } from '../topology/addressing.ts'
import { isHere } from '../topology/placement.ts'
import { type LabNode, namespaceName, type Topology } from '../topology/topology.ts'

const TIMEOUT_MS = 2_000
/** Retries for a node that does not answer, each a little later, since a link may lose packets. */
const RETRIES = 8
const RETRY_MS = 100
/**
 * Maximum nodes that ping at the same time. Their neighbour requests reach all nodes, so with hundreds at once no
 * answer would come in time.
 */
const REQUESTERS = 4
/** Most nodes for which all pairs ping by default. 1,000 nodes would need two million pings. */
const ALL_PAIRS_NODES_MAX = 256
/** Number of other nodes that each node of a larger lab pings by default. */
const SAMPLE = 4

export interface Reached {
  readonly from: string
  readonly to: string
  readonly address: string
  readonly isReached: boolean
  /** Round-trip time. Null if no answer came. */
  readonly milliseconds: number | null
  /** Pings without an answer. */
  readonly lost: number
  /** Name of the source or target node if it is not running, in which case no ping was sent; null if both run. */
  readonly stopped: string | null
}

/** A lab that is up. */
export interface PingedLab {
  readonly topology: Topology
  readonly directory: LabDirectory
  /** The lab's namespaces. Null for a single-process lab, where stacks replace the kernel hosts. */
  readonly site: NamespaceSite | null
}

interface Target {
  readonly to: string
  readonly address: string
}

/** Pings each address once. @returns round-trip times in milliseconds, null where no answer came */
type Pinger = (addresses: readonly string[]) => Promise<readonly (number | null)[]>

/** @returns the number of other nodes that each node pings; null for all */
export function sampleSize({ nodes }: Topology, requested?: number): number | null {
  const count = nodes.filter(({ kind }) => kind !== 'switch').length
  const size = requested ?? (count > ALL_PAIRS_NODES_MAX ? SAMPLE : count)
  return size < count - 1 ? size : null
}

/** Picks entries at even distances, from the first on. Each node is then pinged as often as it pings. */
const sampleOf = <T>(all: readonly T[], size: number | null): readonly T[] =>
  size === null ? all : Array.from({ length: size }, (_, i) => all[Math.floor((i * all.length) / size)]!)

/**
 * Pings every node from every other node of this machine, at the first address of each family.
 * @param remoteStopped - the nodes of other machines that are not running
 * @param sample - number of other nodes that each node pings; null for all
 */
export async function pingAllPairs(
  lab: PingedLab,
  signal?: AbortSignal,
  remoteStopped: readonly string[] = [],
  sample: number | null = null,
): Promise<Reached[]> {
  const nodes = lab.topology.nodes.filter(({ kind }) => kind !== 'switch')
  // Each ping adds an abort listener.
  if (signal !== undefined) setMaxListeners(0, signal)
  const own = nodes.filter(({ name }) => isHere(lab.topology, name))
  const stopped = new Set([...(await stoppedNodes(lab, own)), ...remoteStopped])
  const turns = new Semaphore(REQUESTERS)
  const rows = await Promise.all(
    own.map(async from => {
      const i = nodes.indexOf(from)
      const targetsOf = (to: LabNode): Target[] =>
        to.addresses.map(address => ({ to: to.name, address: cidrAddress(address) }))
      // Later nodes first: a pinged node learns the sender's hardware address, and need not broadcast for it.
      const targets = sampleOf([...nodes.slice(i + 1), ...nodes.slice(0, i)], sample).flatMap(targetsOf)
      const runs = ({ to }: Target): boolean => !stopped.has(from.name) && !stopped.has(to)
      const found = await turns.take(() =>
        pingWithRetries(pingerFor(lab, from, signal), targets.filter(runs)),
      )
      const skipped = targets
        .filter(target => !runs(target))
        .map(target => ({
          ...target,
          isReached: false,
          milliseconds: null,
          lost: 0,
          stopped: stopped.has(from.name) ? from.name : target.to,
        }))
      return [...found, ...skipped].map(one => ({ from: from.name, ...one }))
    }),
  )
  return rows.flat()
}

/** Lists the nodes that are not running. */
async function stoppedNodes(
  { directory, site }: PingedLab,
  nodes: readonly LabNode[],
): Promise<ReadonlySet<string>> {
  const summary = readSummary(directory.journal)
  const { stopped, paused } = summary
  const runs = ({ name, kind }: LabNode): boolean | Promise<boolean> => {
    if (site === null) return controlAnswers(directory.socket(name))
    if (kind === 'linux') return !stopped.has(name) && !paused.has(name)
    return incarnationState(summary, name) === 'running'
  }
  const running = await Promise.all(nodes.map(runs))
  return new Set(nodes.filter((_, i) => !running[i]).map(({ name }) => name))
}

function pingerFor({ topology, directory, site }: PingedLab, from: LabNode, signal?: AbortSignal): Pinger {
  if (from.kind === 'linux' && site !== null) {
    const namespace = netnsPath(namespaceName(topology.name, from.name), site.directory)
    return addresses => measureRtts(site.shim, namespace, addresses, TIMEOUT_MS, signal)
  }
  const client = new ControlClient(directory.socket(from.name))
  return addresses =>
    client.reach(addresses, TIMEOUT_MS, signal).catch(() => {
      signal?.throwIfAborted()
      // The node has exited meanwhile.
      return addresses.map(() => null)
    })
}

/** A target that answers one ping counts as reached. */
async function pingWithRetries(
  ping: Pinger,
  targets: readonly Target[],
): Promise<(Target & Omit<Reached, 'from'>)[]> {
  if (targets.length === 0) return []
  const first = await ping(targets.map(({ address }) => address))
  const missing = targets.filter((_, i) => first[i] === null)
  const retries = Array.from({ length: missing.length === 0 ? 0 : RETRIES }, async (_, i) => {
    await delay(i * RETRY_MS)
    return await ping(missing.map(({ address }) => address))
  })
  const more = await Promise.all(retries)
  return targets.map((target, i) => {
    const position = missing.indexOf(target)
    const times = [first[i] ?? null, ...(position < 0 ? [] : more.map(replies => replies[position] ?? null))]
    const milliseconds = times.find(time => time !== null) ?? null
    const lost = times.filter(time => time === null).length
    return { ...target, isReached: milliseconds !== null, milliseconds, lost, stopped: null }
  })
}
