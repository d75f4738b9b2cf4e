/** The virtual time that an asynchronous sync takes, so that a power-off can find a program that does not await it. */
import dgram from 'node:dgram'
import { parseImpairOptions } from '../../../stack/module/impair/impair-options.ts'
import { Socket } from '../../../stack/socket/net/socket.ts'
import { impairOf } from '../../file/impairments.ts'
import type { LabLink } from '../../topology/topology.ts'
import type { ProgramIncarnation } from '../incarnation.ts'
import type { Patches } from '../patches.ts'

const SYNC_US = { shortest: 1_000, longest: 5_000 }
/** Longest wait for a message to arrive. A busy disk can be that slow. */
const TRANSIT_US_MAX = 250_000

/** Time at which each incarnation last wrote to a socket, on its machine's clock, in µs. */
const lastSends = new WeakMap<ProgramIncarnation, number>()

export function watchSends(patches: Patches): void {
  for (const [owner, name] of [
    [Socket.prototype, '_writeGeneric'],
    [dgram.Socket.prototype, 'send'],
  ] as const)
    patches.swap(owner, name, function (incarnation, args, original) {
      lastSends.set(incarnation, incarnation.machine.clock.now())
      return original.apply(this, args)
    })
}

/** Returns the longest time that a message from a node takes on these links, without retransmissions, in µs. */
export function maxTransitUs(links: readonly LabLink[], node: string): number {
  const times = links.map(link => {
    const { delay, jitter } = parseImpairOptions(impairOf(link, node) ?? {}).out
    return delay + jitter
  })
  return Math.min(Math.max(0, ...times), TRANSIT_US_MAX)
}

/**
 * Calls back when a sync that begins now is complete. It outlasts the messages that the host has sent meanwhile, or a
 * slow link would hide an acknowledgement that was sent too early.
 */
export function afterSyncTime(incarnation: ProgramIncarnation, callback: () => void): void {
  const { shortest, longest } = SYNC_US
  const us = shortest + incarnation.random.below(longest - shortest)
  incarnation.afterWork(us, () => {
    const sentAt = lastSends.get(incarnation)
    if (sentAt === undefined) return callback()
    const leftUs = Math.ceil(
      sentAt + (incarnation.owner.transitUsFrom?.(incarnation.name) ?? 0) - incarnation.machine.clock.now(),
    )
    if (leftUs >= 0) incarnation.afterWork(leftUs + us, callback)
    else callback()
  })
}
