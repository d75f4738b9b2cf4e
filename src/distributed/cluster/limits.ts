/** Interval between a member's heartbeats, in milliseconds. */
export const HEARTBEAT_MS = 500
export const HEARTBEAT_MS_MIN = 20
export const HEARTBEAT_MS_MAX = 60_000
