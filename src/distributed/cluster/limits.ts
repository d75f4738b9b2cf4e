import type { NAME_BYTES } from './member-types.ts'

/** Interval between a member's heartbeats, in milliseconds. */
export const HEARTBEAT_MS = 500
export const HEARTBEAT_MS_MIN = 20
export const HEARTBEAT_MS_MAX = 60_000
/** As in member.x, for the options of nodes, which load no stubs. */
export const NAME_BYTES_MAX: typeof NAME_BYTES = 63
