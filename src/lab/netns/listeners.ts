/** Finds out whether a program listens, without a connection that it would notice. */
import { readdirSync, readlinkSync } from 'node:fs'
import { attempt } from '../../node/base/attempt.ts'
import { guestSockets } from '../../node/gateway/faults/guest-resets.ts'
import type { ProcessRecord } from '../state/journal.ts'

/** A process may end, or close a descriptor, at any time. */
const unlessGone = <T>(read: () => T[]): T[] => attempt(read) ?? []

function hasListener(pid: number, port: number): boolean {
  const listeners = unlessGone(() => guestSockets(pid)).flatMap(({ local, listenerInode }) =>
    local.port === port && listenerInode !== undefined ? `socket:[${listenerInode}]` : [],
  )
  if (listeners.length === 0) return false
  return unlessGone(() => readdirSync(`/proc/${pid}/fd`))
    .flatMap(fd => unlessGone(() => [readlinkSync(`/proc/${pid}/fd/${fd}`)]))
    .some(target => listeners.includes(target))
}

/** True if one of the processes listens on this TCP port. */
export const listensOn = (processes: readonly ProcessRecord[], port: number): boolean =>
  processes.some(({ pid }) => hasListener(pid, port))
