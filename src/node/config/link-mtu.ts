/** Distinguishes a link's explicit `mtu` from the default, since a checked configuration has a number for both. */
import { MTU_DEFAULT, MTU_MAX } from '../../stack/base/wire.ts'

/** A symbol survives `{ ...link }`, and is no key of the configuration. */
const IS_DEFAULT = Symbol.for('putnext.default-mtu')
const DEVICE_DRIVERS = ['tun', 'tap', 'ethernet']

/** @param file - the configuration as it was written */
export function markDefaultMtus(links: readonly { readonly driver: string }[], file: unknown): void {
  const written = (file as { links?: readonly { mtu?: unknown }[] }).links
  for (const [i, link] of links.entries())
    if (DEVICE_DRIVERS.includes(link.driver) && written?.[i]?.mtu === undefined)
      Object.assign(link, { [IS_DEFAULT]: true })
}

/** False if the link uses its device's MTU. A program may have changed `mtu` after the check. */
export const setsMtu = (link: { readonly mtu: number }): boolean =>
  !(IS_DEFAULT in link) || link.mtu !== MTU_DEFAULT

/** The largest MTU that a link accepts from its device. */
export const mtuLimit = (link: { readonly mtu: number }): number => (setsMtu(link) ? link.mtu : MTU_MAX)
