/** Asks a lab in real time for users' code that has failed: modules and queues. */
import type { FailedModule } from '../../node/base/failed-module.ts'
import { failureHint, formatFailure } from '../../node/base/failure-words.ts'
import { ControlClient } from '../../node/control/client.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { FABRIC, type Topology } from '../topology/topology.ts'

export interface LabFailure extends FailedModule {
  /** The node; `fabric` for the cable process. */
  readonly node: string
  /** The machine of that cable process, in a lab on several machines. */
  readonly machine?: string
}

/** Longest wait for a node's answer, in ms. */
const REPLY_TIMEOUT_MS = 2_000

/** Also asks the cable process. A node that does not answer is left out. */
export async function queryFailedModules(
  directory: LabDirectory,
  nodes: readonly { readonly name: string }[],
): Promise<LabFailure[]> {
  const queries = [...nodes, { name: FABRIC }].map(async ({ name: node }) => {
    const failures = await new ControlClient(directory.socket(node)).failedModules().catch(() => [])
    return failures.map(failure => ({ node, ...failure }))
  })
  return (await Promise.all(queries)).flat()
}

export const labFailureText = (failure: LabFailure): string =>
  `${failure.node}${failure.machine === undefined ? '' : ` of ${failure.machine}`}: ${formatFailure(failure)}`

export function labFailureHint(failure: LabFailure, lab: string): string {
  const hint = failureHint(failure, `${lab}/${failure.node}`)
  // The streams of a cable process begin with the name of their node, which is on its machine.
  return failure.machine === undefined
    ? hint
    : `${hint}; run these after "putnext lab exec ${lab}/${failure.stream.split(':')[0]} --"`
}

async function faultsOn(directory: LabDirectory, node: string, sinceMs: number): Promise<string[]> {
  const client = new ControlClient(directory.socket(node), REPLY_TIMEOUT_MS)
  const [{ streams }, events] = await Promise.all([client.plumbing(), client.events()])
  const active = streams.flatMap(({ name, instances }) =>
    instances.flatMap(({ settings }) => {
      const fault = (settings as { queueFault?: string } | null)?.queueFault
      return fault === undefined ? [] : `${name} drops all packets, since ${fault}`
    }),
  )
  const recent = events.filter(
    ({ name, time }) => name === 'impair.queue-fault' && Date.parse(time) >= sinceMs,
  )
  return [...active, ...recent.map(({ text }) => text)].map(text => `${node}: ${text}`)
}

/**
 * Asks a lab in real time for users' queues that have failed. Their links drop everything.
 * @param sinceMs - time of day from which a fault counts even if the link has got another queue
 */
export async function queryQueueFaults(
  directory: LabDirectory,
  { nodes, code }: Topology,
  sinceMs = Number.POSITIVE_INFINITY,
): Promise<string[]> {
  const loading = [...nodes, { ...code, name: FABRIC }].filter(({ load }) => load !== undefined)
  const found = await Promise.all(
    loading.map(({ name }) => faultsOn(directory, name, sinceMs).catch(() => [])),
  )
  return found.flat()
}
