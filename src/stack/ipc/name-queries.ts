/** A program's name queries to its node: the node looks in its table of hosts, and asks its DNS servers. */
import type { Keepalive } from '../streams/runtime.ts'
import { LOOKUP } from './protocol.ts'

/** A name, and the family of the addresses wanted: 0 for all. */
export interface NameQuery {
  readonly name: string
  readonly family: 0 | 4 | 6
}

/** Addresses of a name: empty if the name does not exist; null if there is no answer. */
export type ResolvedAddresses = readonly string[] | null

/** Maximum pending name queries per program. The node answers further ones with null. */
export const QUERIES_MAX = 256
/** Maximum name length. Longer than any DNS name. */
const NAME_LENGTH_MAX = 1_024

export function isNameQuery(value: unknown): value is NameQuery {
  const { name, family } = (value ?? {}) as Partial<NameQuery>
  return typeof name === 'string' && name.length <= NAME_LENGTH_MAX && [0, 4, 6].includes(family as number)
}

export class NameQueries {
  private readonly send: (kind: number, number: number, question: NameQuery) => void
  private readonly pending = new Map<number, (found: ResolvedAddresses) => void>()
  private next = 1

  constructor(send: NameQueries['send']) {
    this.send = send
  }

  /** @param keepalive - keeps the program running until the answer arrives */
  lookUp(query: NameQuery, keepalive: Keepalive): Promise<ResolvedAddresses> {
    if (!isNameQuery(query)) return Promise.resolve([])
    return new Promise((resolve, reject) => {
      const number = this.next++ | 0
      try {
        this.send(LOOKUP, number, query)
      } catch (error) {
        return reject(error)
      }
      keepalive.ref()
      this.pending.set(number, found => {
        keepalive.unref()
        resolve(found)
      })
    })
  }

  answer(number: number, found: ResolvedAddresses): void {
    const reported = this.pending.get(number)
    this.pending.delete(number)
    reported?.(found)
  }

  /** No more answers will come. */
  end(): void {
    for (const number of [...this.pending.keys()]) this.answer(number, null)
  }
}
