/** Links that get their addresses from a DHCP server or from routers: the wait for them, and the option `leaseFile`. */
import { readFileSync, rmSync } from 'node:fs'
import * as v from 'valibot'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import { replaceFile } from '../../stack/host/file/write-file.ts'
import { Ether } from '../../stack/inet/ether/ether.ts'
import type { AddressSource } from '../../stack/inet/ether/link-configurer.ts'
import type { DhcpReply } from '../../stack/inet/wire/dhcp.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { LinkConfig, NodeConfig } from '../config/config.ts'
import { type InterfacesView, liveAddresses } from '../network/live-addresses.ts'
import type { Network } from '../network/network.ts'

/** Time in ms that a starting node waits for those addresses before continuing without them. */
const TIMEOUT_MS = 10_000
const POLL_MS = 10

/** Whether a link gets addresses by DHCP or SLAAC. */
export const isDynamic = (link: LinkConfig): boolean =>
  ('dhcp' in link && link.dhcp) || ('slaac' in link && link.slaac)

/** A simulated start takes no time, so it could never see an answer: the node gets its addresses afterwards. */
export const waitsForAddresses = ({ links }: NodeConfig, machine: Machine): boolean =>
  machine.atRest === undefined && links.some(isDynamic)

/** Describes what a link is still waiting for; '' if nothing. */
function missingOn(link: LinkConfig, view: InterfacesView): string {
  const addresses = liveAddresses(view, link.name)
  const has = (isMatch: (address: string) => boolean): boolean => addresses.some(isMatch)
  const missing: string[] = []
  if ('dhcp' in link && link.dhcp && !has(address => address.includes('.'))) missing.push('DHCP server')
  if ('slaac' in link && link.slaac && !has(address => address.includes(':') && !address.startsWith('fe80:')))
    missing.push('router with a prefix')
  return missing.join(' and no ')
}

/** Resolves when the links have their addresses, or when no server or router assigns any. */
export function waitForDynamicAddresses(
  runtime: Runtime,
  links: readonly LinkConfig[],
  network: Network,
): Promise<void> {
  const missing = (): string[] => {
    const view = network.describe() as InterfacesView
    return links.flatMap(link => {
      const lacking = missingOn(link, view)
      return lacking === '' ? [] : [`${link.name}: no ${lacking} has answered yet`]
    })
  }
  return new Promise(resolve => {
    const end = after(runtime.clock.now(), milliseconds(TIMEOUT_MS))
    // Keep the program running, since nothing else does yet.
    runtime.keepalive?.ref()
    const poll = new Timer(now => {
      const left = missing()
      if (left.length > 0 && now < end) return runtime.timers.arm(poll, after(now, milliseconds(POLL_MS)))
      for (const text of left) runtime.event('warn', 'node.no-address', text)
      runtime.keepalive?.unref()
      resolve()
    })
    runtime.timers.arm(poll, runtime.clock.now())
  })
}

const integer = (min: number, max: number) =>
  v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max))
const word = integer(-(2 ** 31), 2 ** 31 - 1)
const seconds = integer(0, 2 ** 32 - 1)
const length = integer(0, 32)

const savedLeaseSchema = v.object({
  version: v.literal(1),
  grantedMs: v.number(),
  lease: v.object({
    type: word,
    xid: word,
    address: word,
    prefixLength: length,
    server: word,
    leaseSeconds: seconds,
    renewalSeconds: seconds,
    rebindingSeconds: seconds,
    routes: v.array(v.object({ destination: word, length, gateway: word })),
    dns: v.array(word),
    search: v.array(v.string()),
    mtu: v.exactOptional(integer(0, 0xffff)),
  }),
})

/** The DHCP client on a link's stream, if it has one. */
export const dhcpOf = (stream: Stream): AddressSource | null =>
  stream.instances().flatMap(({ queue: { state } }) => (state instanceof Ether && state.dhcp) || [])[0] ??
  null

/** @returns null if the lease has ended @throws if the text is not a lease */
export function parseSavedLease(text: string, nowMs: number): { lease: DhcpReply; leftMs: number } | null {
  const { grantedMs, lease } = v.parse(savedLeaseSchema, JSON.parse(text))
  // A clock that went back must not lengthen the lease.
  const leftMs = Math.floor(lease.leaseSeconds * 1_000 - Math.max(0, nowMs - grantedMs))
  return leftMs > 0 ? { lease, leftMs } : null
}

/** A file that cannot be read or written costs a warning: the link then depends on its server, as without the file. */
export function keepLease(stream: Stream, path: string, runtime: Runtime): void {
  const dhcp = dhcpOf(stream)
  if (dhcp === null) return
  const warn = (action: string, error: unknown): void =>
    runtime.event('warn', 'ether.lease-file', `${path} ${action}: ${(error as Error).message}`)
  dhcp.store = {
    read() {
      try {
        return parseSavedLease(readFileSync(path, 'utf8'), runtime.wallMs())
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') warn('is ignored', error)
        return null
      }
    },
    write(lease) {
      try {
        if (lease === null) return rmSync(path, { force: true })
        const text = JSON.stringify({ version: 1, grantedMs: runtime.wallMs(), lease })
        replaceFile(path, `${text}\n`)
      } catch (error) {
        warn('cannot be written', error)
      }
    },
  }
}
