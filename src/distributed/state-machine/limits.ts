/** The limits of every state machine. Those that decide what an entry does can change only with the entries' format. */
const MIB = 1024 * 1024

/** Largest encoded argument or result. */
export const VALUE_BYTES_MAX = MIB
/** Size of replies at which an answer takes no further one. An RPC message has at most 4 MiB. */
export const REPLIES_BYTES = 2 * VALUE_BYTES_MAX
/** Default and largest `timeLimitMs` of a definition. */
export const TIME_LIMIT_MS = 20_000
export const TIME_LIMIT_MS_MAX = 86_400_000
/** Largest encoded state that is a plain value. */
export const STATE_BYTES_MAX = 1024 * MIB
/** Most objects in such a state. V8's maps hold 2^24 keys. */
export const STATE_OBJECTS_MAX = 16_000_000
/** Largest state, apart from its tables, that is undone after a throw. An object counts 16 bytes besides its content. */
export const UNDONE_BYTES_MAX = 64 * 1024
/** Largest encoded row of a table. */
export const ROW_BYTES_MAX = 16 * MIB
/** Most bytes that a user's own `snapshot.save` may give. */
export const OWN_SNAPSHOT_BYTES_MAX = 4096 * MIB
/** Longest name of a command or query, in characters. */
export const NAME_LENGTH_MAX = 64
/** An error's message is cut to this many characters. */
export const MESSAGE_LENGTH_MAX = 4_096
/** Most encoded bytes of an error's own properties that reach the caller. */
export const ERROR_PROPERTIES_BYTES_MAX = 64 * 1024
/** Deepest nesting of arrays, objects, maps and sets. */
export const DEPTH_MAX = 256
/** Most sessions. Opening another one ends the session that was idle longest. */
export const SESSIONS_MAX = 16_384
/** Time after which an idle session ends, in ms of the log's time. */
export const SESSION_IDLE_MS = 3_600_000
/** A call's number must be less than this above the lowest number that its session still waits for. */
export const OPEN_CALLS_MAX = 65_536
/** Most bytes of the replies that all sessions keep for retries. */
export const CACHED_REPLY_BYTES_MAX = 64 * MIB
/** Most scheduled commands that wait, and most bytes of their arguments. */
export const SCHEDULED_MAX = 4_000_000
export const SCHEDULED_BYTES_MAX = 512 * MIB
/** Most scheduled commands that run at one entry. It is twice what a client can send, so that a backlog shrinks. */
export const DUE_PER_ENTRY_MAX = 2_048
/** Most queries that wait for a change at a leader: in all, from one address, and in bytes of arguments and answers. */
export const WAITS_MAX = 65_536
export const WAITS_PER_ADDRESS_MAX = 16_384
export const WAITING_BYTES_MAX = 256 * MIB
/** Time after which a leader lets a waiting client ask again, in ms. It frees the place of a client that has vanished. */
export const WAIT_MS = 300_000
