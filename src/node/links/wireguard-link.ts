/** Opens a link `driver: wireguard` from its `.conf` file. Only nodes with such a link load this file. */

import { statSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { formatPrefix, type Prefix, prefixContains } from '../../stack/base/address/address.ts'
import { StackError } from '../../stack/base/errors.ts'
import { HostRandom } from '../../stack/base/host-random.ts'
import { IPV6_MTU_MIN } from '../../stack/base/wire.ts'
import { parseConf, type WireguardConf } from '../../stack/driver/wireguard/conf.ts'
import { wireguardDriver } from '../../stack/driver/wireguard/driver.ts'
import { tunnelHost } from '../../stack/driver/wireguard/host.ts'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import type { NameServers } from '../../stack/inet/ether/link-configurer.ts'
import { addressFault } from '../../stack/inet/ip/addresses/addresses.ts'
import { ROUTES_MAX } from '../../stack/inet/ip/routing/routes.ts'
import { Stream } from '../../stack/streams/stream.ts'
import { attempt } from '../base/attempt.ts'
import type { NodeConfigInput, WireguardLinkConfig } from '../config/schema.ts'
import type { NodeLoop } from '../loop/loop.ts'

const OTHERS_MAY_READ = 0o004
/** Texts that `node run` has read, by path, until their links take them. A pipe cannot be read twice. */
const preloadedTexts = new Map<string, string>()

export interface ImportedSettings {
  readonly addresses: readonly string[]
  /** Prefixes that are routed over the link. */
  readonly routes: readonly string[]
  readonly dns: NameServers
}

/**
 * Reads and checks the file of a link.
 * @param directory - the folder of the node's file
 * @throws StackError `ERR_BAD_CONFIG`, `ERR_NOT_FOUND`, `ERR_ACCESS`
 */
export function readLinkConf(
  link: Pick<WireguardLinkConfig, 'file' | 'mtu' | 'addresses'>,
  directory: string,
): WireguardConf {
  const file = resolve(directory, link.file)
  const text = preloadedTexts.get(file) ?? readTextFile(file)
  const conf = parseConf(text, link.file, {
    addressFault: prefix => addressFault(prefix, false, true),
    readKeyFile(path) {
      const named = resolve(dirname(file), path.replaceAll('%i', basename(file, '.conf')))
      return attempt(() => readTextFile(named)) ?? null
    },
  })
  const refuse = (problem: string, hint: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `${link.file}: ${problem}`, { hint })
  }
  conf.mtu = link.mtu ?? conf.mtu
  if ((conf.mtu ?? IPV6_MTU_MIN) < IPV6_MTU_MIN && conf.addresses.some(({ address }) => address.family === 6))
    refuse(`an IPv6 Address needs an MTU of ${IPV6_MTU_MIN} or more`, 'raise the MTU, or remove that address')
  const routes = allowedIpRoutes(conf).length
  if (routes >= ROUTES_MAX)
    refuse(
      `AllowedIPs needs ${routes} routes, and a node has room for ${ROUTES_MAX}`,
      'set "Table = off", and give the link fewer and wider routes in a node file',
    )
  if (conf.addresses.length + link.addresses.length === 0)
    conf.warnings.push(`${link.file}: [Interface] has no Address, so programs cannot use the link`)
  if ((statSync(file).mode & OTHERS_MAY_READ) !== 0)
    conf.warnings.push(`${link.file} has a private key, and every user may read it: run "chmod 600" on it`)
  return conf
}

/** As wg-quick(8) does, routes each allowed prefix that is not part of a subnet of the link. */
function allowedIpRoutes({ makesRoutes, peers, addresses }: WireguardConf): Prefix[] {
  const isOnLink = ({ address, length }: Prefix): boolean =>
    addresses.some(own => own.length <= length && prefixContains(own, address))
  return makesRoutes ? peers.flatMap(({ allowedIps }) => allowedIps).filter(prefix => !isOnLink(prefix)) : []
}

/** @returns the link's stream, and the settings that its file adds to `config` */
export function openTunnel(
  config: WireguardLinkConfig,
  loop: NodeLoop,
  directory: string,
): { stream: Stream; imported: ImportedSettings } {
  const { runtime } = loop
  if (!(runtime.identity instanceof HostRandom))
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      "a simulated node has none of the host's sockets for WireGuard",
      {
        hint: 'join simulated nodes with "driver: wire"',
      },
    )
  const { conf, imported } = readTunnel(config, loop, directory)
  const host = tunnelHost(loop.shim, loop.arenaId, () => loop.run())
  return { stream: Stream.open(runtime, wireguardDriver(host, conf), { name: config.name }), imported }
}

export function readTunnel(config: WireguardLinkConfig, { runtime }: NodeLoop, directory: string) {
  const conf = readLinkConf(config, directory)
  preloadedTexts.delete(resolve(directory, config.file))
  for (const text of conf.warnings) runtime.event('warn', 'wireguard.conf', text)
  const imported: ImportedSettings = {
    addresses: conf.addresses.map(formatPrefix),
    routes: allowedIpRoutes(conf).map(formatPrefix),
    dns: { servers: conf.servers, search: conf.search },
  }
  return { conf, imported }
}

/**
 * The node that `putnext node run wg0.conf` starts. It and its one link are named after the file, or `wg0` for a pipe.
 * @param text - the file's content, if the caller has read it
 */
export function nodeOfConf(file: string, text?: string): NodeConfigInput {
  if (text !== undefined) preloadedTexts.set(resolve(file), text)
  const isPipe = /^\/(?:dev\/(?:stdin$|fd\/)|proc\/)/.test(file)
  const stem = isPipe ? '' : basename(file).replace(/\.conf$/i, '')
  const named = (most: number): string =>
    stem
      .toLowerCase()
      .replace(/[^a-z0-9.]+/g, '-')
      .replace(/^[.-]+/, '')
      .slice(0, most)
      .replace(/[.-]+$/, '')
      .replace(/^(?:lo|all)?$/, 'wg0')
  return {
    version: 1,
    name: named(32),
    links: [{ name: named(15), driver: 'wireguard', file: basename(file) }],
  }
}
