/** The interface that a socket needs from the owner of the stack. */
import type { LookupFunction } from 'node:net'
import type { Keepalive, Runtime } from '../streams/runtime.ts'

export type { Keepalive } from '../streams/runtime.ts'

/** Names and their addresses, as in `/etc/hosts`. */
export type Hosts = Readonly<Record<string, readonly string[]>>

/** The stack that sockets are opened on. */
export interface SocketHost {
  readonly runtime: Runtime
  /** Counts the sockets that keep the program running; that of the runtime by default. */
  readonly keepalive?: Keepalive
  /** Names that all its sockets know. */
  readonly hosts?: Hosts
  /** Asks name servers, hosts first; null if they do not answer. Sockets use it unless there is a {@link lookup}. */
  findName?(name: string, family: 0 | 4 | 6): Promise<readonly string[] | null>
  /** Finds the addresses of names, as `dns.lookup`, for sockets that bring nothing of their own; by default `lookup.ts` does. */
  readonly lookup?: LookupFunction
}

/** The keepalive that keeps the program running while a socket of this stack waits for something. */
export const keepaliveOf = ({ keepalive, runtime }: SocketHost): Keepalive | null =>
  keepalive ?? runtime.keepalive
