/** The keys and values that the store holds for a movable service. */

import type { SavedSession } from '../../../../distributed/rpc/server/saved-sessions.ts'
import type { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import {
  CALLS,
  type Placement,
  REPLY_BYTES,
  SESSIONS,
  type State,
  storedPlacementXdr,
  storedSessionsXdr,
  storedStateXdr,
  TROUBLE_BYTES,
} from './moving-types.ts'

/** Prefix of the keys that record where services run. */
export const INDEXES = 'service/'
/** Most bytes of all sessions and replies that are handed over; a value holds at most 1 MiB. */
const SESSIONS_BYTES = 1_000_000
/** Upper bounds on the bytes of a session and of a call, not counting the reply. */
const SESSION_BYTES = 1_000
const CALL_BYTES = 24

export interface ServiceKeys {
  readonly prefix: string
  readonly home: string
  readonly running: string
  /** Key prefix, followed by a node's name. */
  readonly at: string
  readonly state: string
  readonly sessions: string
}

export function serviceKeys(service: string): ServiceKeys {
  const prefix = `${INDEXES}${service}/`
  const statePrefix = `service-state/${service}/`
  return {
    prefix,
    home: `${prefix}home`,
    running: `${prefix}running`,
    at: `${prefix}at/`,
    state: `${statePrefix}state`,
    sessions: `${statePrefix}sessions`,
  }
}

export const encodePlacement = (xdr: XdrBytes, node: string, problem = ''): Uint8Array =>
  xdr.encode(storedPlacementXdr, { format: 1, placement: { node, trouble: truncate(problem) } })

/** Truncates an error text to fit. A character takes at most three bytes. */
const truncate = (text: string): string => text.slice(0, TROUBLE_BYTES / 3)

/** @returns null if this version cannot read it */
export function readStoredPlacement(xdr: XdrBytes, value: Uint8Array): Placement | null {
  try {
    return xdr.decode(storedPlacementXdr, value).placement
  } catch {
    return null
  }
}

export const encodeState = (xdr: XdrBytes, state: State): Uint8Array =>
  xdr.encode(storedStateXdr, { format: 1, state })

/** @throws StackError `ERR_NOT_SUPPORTED` */
export function readState(xdr: XdrBytes, value: Uint8Array): State {
  try {
    const { stateVersion, bytes } = xdr.decode(storedStateXdr, value).state
    return { stateVersion, bytes: bytes.slice() }
  } catch (cause) {
    throw new StackError('ERR_NOT_SUPPORTED', 'its state was saved by a later version of Putnext', { cause })
  }
}

/** Encodes the sessions that fit. A client whose session does not fit learns that its calls in flight may have run. */
export function encodeSessions(xdr: XdrBytes, saved: readonly SavedSession[]): Uint8Array {
  let left = SESSIONS_BYTES
  const matching = saved.slice(0, SESSIONS).flatMap(({ calls, ...session }) => {
    const retained = calls.map(({ reply, ...call }) => {
      const isStored = reply !== null && reply.length <= REPLY_BYTES
      return { ...call, reply: isStored ? reply : new Uint8Array(0) }
    })
    const bytes = retained.reduce((sum, { reply }) => sum + CALL_BYTES + reply.length, SESSION_BYTES)
    if (bytes > left || retained.length > CALLS) return []
    left -= bytes
    return [{ ...session, calls: retained }]
  })
  return xdr.encode(storedSessionsXdr, { format: 1, sessions: matching })
}

/** @returns an empty list if this version cannot read the sessions */
export function readSessions(xdr: XdrBytes, value: Uint8Array): SavedSession[] {
  try {
    return xdr.decode(storedSessionsXdr, value).sessions.map(({ request, handle, oldest, calls }) => ({
      request: request.slice(),
      handle: handle.slice(),
      oldest,
      calls: calls.map(({ reply, ...call }) => ({
        ...call,
        reply: reply.length === 0 ? null : reply.slice(),
      })),
    }))
  } catch {
    return []
  }
}
