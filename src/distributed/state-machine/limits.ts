/** The limits of every state machine. Those that decide what an entry does can change only with the entries' format. */
const MIB = 1024 * 1024

/** Largest encoded argument or result. */
export const VALUE_BYTES_MAX = MIB
/** Largest snapshot of a state. */
export const STATE_BYTES_MAX = 1024 * MIB
/** Deepest nesting of arrays, objects, maps and sets. */
export const DEPTH_MAX = 256
/** Most sessions. Opening another one ends the session that was idle longest. */
export const SESSIONS_MAX = 16_384
/** Time after which an idle session ends, in ms of the log's time. */
export const SESSION_IDLE_MS = 3_600_000
/** A call's number must be less than this above the lowest number that its session still waits for. */
export const OPEN_CALLS_MAX = 65_536
/** Most bytes of the replies that all sessions keep for retries. */
export const KEPT_REPLY_BYTES_MAX = 64 * MIB
