/** A node's key `transport`: the user's transport that carries all RPC of its stack in place of TCP. */
import { StackError } from '../base/errors.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'

export interface ChosenTransport {
  readonly name: string
  readonly over: { readonly ip: number } | { readonly udp: number }
  /** Ports at which this stack has listened on the transport. */
  readonly served: Set<number>
  /** Ports that this stack may call, or whose packets it may forward. */
  readonly called: readonly number[]
  readonly forwards: boolean
}

/** A filter that treats the transport otherwise than TCP. The text has the rules to add. */
export interface FilterGap {
  /** True if the transport passes where TCP is dropped, and false for the reverse. */
  readonly isBypass: boolean
  readonly text: string
}

/** An attached program knows only the name. */
export const rpcTransports = sharedTable<Runtime, string>('rpcTransports')
export const chosenTransports = new WeakMap<Runtime, ChosenTransport>()
export const packetFilters = new WeakMap<Runtime, Set<{ gap(): FilterGap | null }>>()

/** @throws StackError `ERR_BAD_CONFIG` if the transport gets around a rule of one of the stack's filters */
function checkFilters(runtime: Runtime): void {
  for (const filter of packetFilters.get(runtime) ?? []) {
    const gap = filter.gap()
    if (gap?.isBypass) throw new StackError('ERR_BAD_CONFIG', gap.text)
    if (gap !== null) runtime.event('warn', 'filter.transport', gap.text)
  }
}

/** @throws StackError as {@link checkFilters} */
export function chooseTransport(runtime: Runtime, chosen: ChosenTransport): void {
  rpcTransports.set(runtime, chosen.name)
  chosenTransports.set(runtime, chosen)
  checkFilters(runtime)
}

/** Called before a listener opens on a user's transport. @throws StackError as {@link checkFilters} */
export function checkServedPort(runtime: Runtime, transport: string, port: number): void {
  const chosen = chosenTransports.get(runtime)
  if (chosen?.name !== transport || chosen.served.has(port)) return
  chosen.served.add(port)
  try {
    checkFilters(runtime)
  } catch (error) {
    chosen.served.delete(port)
    throw error
  }
}
