/**
 * IPv4 forwarding on a host that had it off. While labs need it, each lab's table drops what the host would not have
 * forwarded. The table also notes the host's former settings, so that later labs learn them, whatever their state
 * directory. The last lab restores them.
 */
import { readdirSync } from 'node:fs'
import { unless } from '../../node/base/attempt.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { getSysctl, setSysctl } from '../../stack/host/sysctl.ts'
import { nft } from './nft.ts'

const FORWARD = 'net.ipv4.ip_forward'
const CONF = 'net/ipv4/conf'

/** The settings that Linux overwrites when `ip_forward` changes, each as `NAME=VALUE`. */
export type FormerSettings = readonly string[]

/** The names of this host's interfaces, with `all` and `default`. */
export const hostInterfaces = (): string[] => readdirSync(`/proc/sys/${CONF}`)

/** @returns null if the host forwards of its own accord */
export function formerSettings(shim: Shim): FormerSettings | null {
  const forwarding = hostInterfaces()
    .filter(name => !name.includes('"'))
    .map(name => `${CONF}/${name}/forwarding`)
    .filter(name => unlessGone(() => getSysctl(shim, '', name)) === '1')
  const redirects = `${CONF}/all/accept_redirects`
  const settings = [...forwarding.map(name => `${name}=1`), `${redirects}=${getSysctl(shim, '', redirects)}`]
  const isOff = getSysctl(shim, '', FORWARD) === '0'
  // Asked last: a lab that starts at the same time makes its table before it changes a setting.
  return savedByOtherLab() ?? (isOff ? settings : null)
}

function savedByOtherLab(): FormerSettings | null {
  for (const [table] of nft('list tables ip').matchAll(/(?<=^table ip )putnext-\S+/gm))
    try {
      return nft(`list chain ip ${table} former`).match(/(?<=comment ")[^"]+/g)
    } catch {
      // That lab found a router, or has just ended.
    }
  return null
}

/**
 * The chains for a lab's table that let the host forward only what it did before, and the connections of labs.
 * @param bridges - with `br_netfilter`, frames within a bridge pass the same hook
 */
export function guardChains(former: FormerSettings, bridges: readonly string[]): string {
  const routing = former.flatMap(setting => /([^/]+)\/forwarding=1$/.exec(setting)?.[1] ?? [])
  return `chain former {
    ${former.map(setting => `continue comment "${setting}"`).join('\n')}
  }
  chain only-labs {
    type filter hook forward priority 0; policy drop
    iifname "pn*" meta iifkind "veth" accept
    oifname "pn*" meta oifkind "veth" ct state established,related accept
    ${routing.map(name => `iifname "${name}" accept`).join('\n')}
    ${bridges.map(name => `iifname "${name}" oifname "${name}" accept`).join('\n')}
  }`
}

export const startForwarding = (shim: Shim): void => setSysctl(shim, '', FORWARD, 1)

export function restoreForwarding(shim: Shim, former: FormerSettings): void {
  setSysctl(shim, '', FORWARD, 0)
  for (const setting of former) {
    const at = setting.lastIndexOf('=')
    unlessGone(() => setSysctl(shim, '', setting.slice(0, at), setting.slice(at + 1)))
  }
}

/** An interface can disappear at any time. */
const unlessGone = <T>(act: () => T): T | undefined => unless('ERR_NOT_FOUND', act)
