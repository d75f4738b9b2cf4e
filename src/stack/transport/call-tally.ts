/** The sum of the calls that all RPC servers of a stack have served, from which a managed node reports its error rate. */

import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'

/** Answers that a bad version of a server causes. A caller that lacks a right is not among them. */
const FAILURES = [
  'system-err',
  'garbage-args',
  'proc-unavail',
  'prog-mismatch',
  'shed-queue-full',
  'shed-deadline',
  'shed-replies-full',
] as const

type ServerCounters = Readonly<Record<'calls' | (typeof FAILURES)[number], number>>

/** The calls that one service or RPC program has handled since it started. */
export interface ServiceCalls {
  readonly name: string
  readonly calls: number
}

export class CallTally {
  private readonly servers = new Map<ServerCounters, () => ServiceCalls[]>()
  private readonly ended = { calls: 0, errors: 0 }

  add(server: ServerCounters, programs: () => ServiceCalls[]): void {
    this.servers.set(server, programs)
  }

  /** Keeps the counts of a server that has stopped. */
  end(server: ServerCounters): void {
    if (this.servers.delete(server)) count(this.ended, server)
  }

  get sum(): { calls: number; errors: number } {
    const sum = { ...this.ended }
    for (const server of this.servers.keys()) count(sum, server)
    return sum
  }

  get programs(): ServiceCalls[] {
    return [...this.servers.values()].flatMap(programs => programs())
  }
}

function count(sum: CallTally['sum'], server: ServerCounters): void {
  sum.calls += server.calls
  for (const name of FAILURES) sum.errors += server[name]
}

/** Servers count only on a stack that has an entry here. */
export const callTallies = sharedTable<Runtime, CallTally>('callTallies')
