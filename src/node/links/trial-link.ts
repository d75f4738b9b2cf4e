/** Opens a user's tunnel as a node does, for checks and benchmarks, which have a stack but no node file. */
import { parseAddress } from '../../stack/base/address/address.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { AnyDriver } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { OwnLinkConfig } from '../config/schema.ts'
import type { LinkContext, NodeLink } from './link.ts'
import { openOwnLink } from './own-link.ts'

/** The options of the code on two nodes. */
export interface TrialEnds {
  /** The options at both ends. */
  readonly open?: unknown
  /**
   * Further options of each of the two ends. The ends have 192.0.2.1 and 192.0.2.2, and 2001:db8::1 and 2001:db8::2. Those of a
   * tunnel have the addresses that its options `local` and `remote` name, if any.
   */
  readonly ends?: readonly object[]
}

/** @throws StackError `ERR_BAD_CONFIG` */
export function optionsOfEnds({ open, ends }: TrialEnds): [unknown, unknown] {
  if (ends === undefined) return [open, open]
  if (!Array.isArray(ends) || ends.length !== 2 || ends.some(end => typeof end !== 'object' || end === null))
    throw new StackError('ERR_BAD_CONFIG', '"ends" of "compliance" must be a list of two objects', {
      hint: "write ends: [{ remote: '192.0.2.2' }, { remote: '192.0.2.1' }]",
    })
  return ends.map(end => ({ ...(open as object), ...end })) as [object, object]
}

/** The value of an option, if that is an IP address. */
export function addressOption(options: unknown, key: 'local' | 'remote'): string | null {
  const value = (options as Record<string, unknown> | undefined)?.[key]
  return typeof value === 'string' && parseAddress(value) !== null ? value : null
}

/** An end's IPv4 and IPv6 address. One that its `local` or its peer's `remote` names replaces the usual one. */
export function addressesOfEnd(
  defaults: readonly [string, string],
  own: unknown,
  peer: unknown,
): [string, string] {
  const named = addressOption(own, 'local') ?? addressOption(peer, 'remote')
  return named === null ? [...defaults] : named.includes(':') ? [defaults[0], named] : [named, defaults[1]]
}

export interface TrialLink {
  readonly name: string
  readonly options: unknown
  readonly ethernet: boolean
  readonly addresses: readonly string[]
}

/** The caller attaches the link to IP. @throws StackError */
export function openTrialLink(runtime: Runtime, info: AnyDriver, link: TrialLink): NodeLink {
  if (!runtime.registry.has(info.name)) runtime.registry.register(info)
  const config = { ...link, driver: 'own', module: info.name, lower: [], modules: [] }
  const context = { loop: { runtime, machine: {} }, node: { kind: 'host', name: 'trial' } }
  return openOwnLink(config as unknown as OwnLinkConfig, context as LinkContext)
}
