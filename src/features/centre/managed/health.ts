/**
 * The health that a managed node reports. An upgrade compares it before and after each stage. A cluster's member may be
 * outside the view for 30 s and nine heartbeats, or for 5 s and nine heartbeats after its start. A store's member may
 * lack a leader for four times `electionMs`, and at least 2 s. A standby centre is unhealthy if its store has not
 * answered for 15 s, or if it cannot load its records.
 */

import { linkState } from '../../../node/links/link-status.ts'
import { linkFailureTexts } from '../../../node/plumbing/failed-modules.ts'
import type { ConfiguredParts } from '../../../node/running/apply-settings.ts'
import { callTallies, type ServiceCalls } from '../../../stack/transport/call-tally.ts'
import { ownCertificateProblem } from '../../trust/in-node.ts'
import { type Health, type RecentCrashes, SERVICES_MAX } from '../service/protocol/messages.ts'
import type { Crash, Keeping } from './image.ts'
import type { ManagedNode } from './node-parts.ts'

const PROBLEMS_MAX = 16
/** Longest sentence in a report, in characters. */
const MESSAGE_MAX = 1_000

export const truncateMessage = (text: string): string =>
  text.length <= MESSAGE_MAX ? text : `${text.slice(0, MESSAGE_MAX - 1)}…`

/** Time for which a crash is reported, in ms. */
const CRASH_MS = 3_600_000

export function recentCrashes(crashes: readonly Crash[], wallMs: number): RecentCrashes | undefined {
  const recent = crashes.filter(({ atMs }) => wallMs - atMs < CRASH_MS)
  return recent.length === 0
    ? undefined
    : { count: recent.length, reason: truncateMessage(recent.at(-1)!.reason) }
}

/** @param known - problems that the caller knows of */
export function collectHealth(
  node: ManagedNode,
  { services }: ConfiguredParts,
  known: readonly string[],
  supervisor: Keeping,
): Health {
  const { runtime } = node
  const { problems, ...ofServices } = services.health()
  for (const [name, link] of node.links) {
    const state = linkState(link)
    if (state !== 'up') problems.push(`the link ${name} is down: ${state}`)
  }
  // Each thread has the failures of links. Those of connections count as errors, below.
  problems.push(...linkFailureTexts(runtime))
  const certificate = ownCertificateProblem(runtime)
  if (certificate !== null) problems.push(certificate.message)
  const { sum: ofServers, programs } = callTallies.get(runtime)!
  // A module that throws on a connection resets it, which is a failed call for the client.
  const faults = runtime.counters['module-faults']
  const errors = ofServices.errors + ofServers.errors + faults
  return {
    problems: [...known, ...problems].slice(0, PROBLEMS_MAX).map(truncateMessage),
    calls: Math.max(errors, ofServices.calls + ofServers.calls + faults),
    errors,
    services: busiest([...ofServices.services, ...programs]),
    memoryBytes: supervisor.memoryBytes?.(),
  }
}

/** Sums the calls by name, and keeps the names with the most. */
function busiest(all: readonly ServiceCalls[]): ServiceCalls[] {
  const sums = new Map<string, number>()
  for (const { name, calls } of all) if (calls > 0) sums.set(name, (sums.get(name) ?? 0) + calls)
  const sorted = [...sums].sort(([, a], [, b]) => b - a)
  return sorted.slice(0, SERVICES_MAX).map(([name, calls]) => ({ name, calls }))
}
