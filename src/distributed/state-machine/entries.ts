/** The entries of a state machine's log. Each begins with its format and its kind, and the rest is CBOR. */

/** One call of a command. */
export interface CommandCall {
  /** Counts the calls of a session, from 1. A retry has the same number. */
  readonly number: number
  readonly name: string
  /** From `encodeArgument`. */
  readonly argument: Uint8Array
}

/** The calls that one client sent together. */
export interface CallBatch {
  /** The index of the entry that opened the session. */
  readonly session: number
  /** The version of the client's definition. */
  readonly version: number
  /** The lowest number that the client still waits for. Lower calls never run again, and their replies are dropped. */
  readonly firstOpen: number
  readonly calls: readonly CommandCall[]
}

/** Founds the machine if it is the first of its kind, and upgrades it if `version` is higher than the running one. */
export declare function leadEntry(nowMs: number, name: string, version: number, cluster: bigint): Uint8Array
/** Opens a session, whose id is the index of this entry. */
export declare function openEntry(nowMs: number): Uint8Array
export declare function closeEntry(session: number): Uint8Array
export declare function callsEntry(nowMs: number, batches: readonly CallBatch[]): Uint8Array
/** @returns the cluster that an entry of {@link leadEntry} names; 0n for other entries */
export declare function clusterOf(entry: Uint8Array): bigint
