/** A node's key `transport`: the user's transport that carries all RPC of its stack in place of TCP. */
import { StackError } from '../base/errors.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'
import { type InstalledProtocol, protocolHosts } from './custom.ts'

/** The connections of a transport that pass a stack's filters. */
export interface TransportUse {
  /** Ports at which the stack has listened; 0 for any free port. */
  readonly served: Set<number>
  /** Ports that it has called, or is likely to. */
  readonly called: Set<number>
  readonly forwards: boolean
}

export interface ChosenTransport extends TransportUse {
  readonly name: string
  readonly over: { readonly ip: number } | { readonly udp: number }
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
export const packetFilters = new WeakMap<Runtime, Set<{ gap(use: TransportUse): FilterGap | null }>>()

/** The definitions of the stack's own protocols that could carry RPC. */
export function reliableTransports(runtime: Runtime): InstalledProtocol['definition'][] {
  const installed = [...(protocolHosts.get(runtime)?.installed.values() ?? [])]
  return installed.filter(({ driver }) => driver !== undefined).map(one => one.definition)
}

/** @throws StackError `ERR_BAD_CONFIG` if this use gets around a rule of one of the stack's filters */
function checkFilters(runtime: Runtime, use: TransportUse): void {
  for (const filter of packetFilters.get(runtime) ?? []) {
    const gap = filter.gap(use)
    if (gap?.isBypass) throw new StackError('ERR_BAD_CONFIG', gap.text)
    if (gap !== null) runtime.event('warn', 'filter.transport', gap.text)
  }
}

/** @throws StackError as {@link checkFilters} */
export function chooseTransport(runtime: Runtime, transport: ChosenTransport): void {
  rpcTransports.set(runtime, transport.name)
  chosenTransports.set(runtime, transport)
  checkFilters(runtime, transport)
}

/** Call it before a running stack begins to forward. @throws StackError as {@link checkFilters} */
export function checkForwarding(runtime: Runtime): void {
  const chosen = chosenTransports.get(runtime)
  if (chosen !== undefined) checkFilters(runtime, { ...chosen, forwards: true })
}

/** Checks the first use of each port on the chosen transport. @throws StackError as {@link checkFilters} */
export function checkPort(
  runtime: Runtime,
  transport: string,
  role: 'served' | 'called',
  port: number,
): void {
  const chosen = chosenTransports.get(runtime)
  if (chosen?.name !== transport || !Number.isInteger(port) || chosen[role].has(port)) return
  const use = { served: new Set<number>(), called: new Set<number>(), forwards: false }
  use[role].add(port)
  checkFilters(runtime, use)
  chosen[role].add(port)
}
