/** Waits for links that get their addresses from a DHCP server or from routers. */
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { LinkConfig, NodeConfig } from '../config/config.ts'
import { type InterfacesView, liveAddresses } from '../network/live-addresses.ts'
import type { Network } from '../network/network.ts'

/** Time in ms that a starting node waits for those addresses before continuing without them. */
const TIMEOUT_MS = 10_000
const POLL_MS = 10

/** Whether a link gets addresses by DHCP or SLAAC. */
export const isGiven = (link: LinkConfig): boolean =>
  ('dhcp' in link && link.dhcp) || ('slaac' in link && link.slaac)

/** A simulated start takes no time, so it could never see an answer: the node gets its addresses afterwards. */
export const waitsForAddresses = ({ links }: NodeConfig, machine: Machine): boolean =>
  machine.atRest === undefined && links.some(isGiven)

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
export function givenAddresses(
  runtime: Runtime,
  links: readonly LinkConfig[],
  network: Network,
): Promise<void> {
  const missing = (): string[] => {
    const view = network.describe() as InterfacesView
    return links.flatMap(link => {
      const what = missingOn(link, view)
      return what === '' ? [] : [`${link.name}: no ${what} has answered yet`]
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
