// RIP, a distance-vector routing protocol: version 2 for IPv4 (RFC 2453), and RIPng for IPv6 (RFC 2080). It announces
// the node's subnets. It has no authentication, ignores the optional next hops, and answers only requests for all routes.
import { formatAddress, packetAddress } from 'putnext/packet'
import { getBytes, messageBytes } from 'putnext/streams'
import {
  defineProtocol,
  type ProtocolHandlers,
  type ProtocolPath,
  type ProtocolPort,
} from 'putnext/transport'

const [REQUEST, RESPONSE, INFINITE, HEADER_BYTES, ENTRY_BYTES, ENTRIES_MAX] = [1, 2, 16, 4, 20, 25]
const V4 = { family: 4, udp: 520, version: 2, group: '224.0.0.9', reserved: /^(127|22[4-9]|2[3-5]\d)\./ }
const V6 = { family: 6, udp: 521, version: 1, group: 'ff02::9', reserved: /^(fe[89ab].:|ff..:|::1\/)/ }

type Entry = { address: Buffer; bits: number; metric: number }
/** `from` is the neighbour that announced the route. This node's own subnets have none. */
type Route = Entry & { from?: ProtocolPath; timeoutsLeft: number }

const isV4 = (text: string) => !text.includes(':')
const masked = (address: Buffer, bits: number) =>
  Buffer.from(address.map((byte, at) => byte & (0xff00 >> Math.min(8, Math.max(0, bits - 8 * at)))))

function prefixOf({ address, bits }: Entry): string {
  const groups = address.toString('hex').replace(/.{4}(?!$)/g, '$&:')
  return `${address.length === 4 ? address.join('.') : formatAddress(groups)}/${bits}`
}

function subnetOf(own: string): Entry {
  const [text = '', bits] = own.split('/')
  const { v4, v6 } = packetAddress(text)
  const bytes = [...(v4 ?? v6 ?? [])].flatMap(word => [word >> 24, word >> 16, word >> 8, word])
  return { address: masked(Buffer.from(bytes), Number(bits)), bits: Number(bits), metric: 1 }
}

function encode({ address, bits, metric }: Entry): number[] {
  if (address.length === 16) return [...address, 0, 0, bits, metric]
  return [0, 2, 0, 0, ...address, ...masked(Buffer.alloc(4, 255), bits), 0, 0, 0, 0, 0, 0, 0, metric]
}

/** @returns null for an entry that is no valid route */
function decode(bytes: Buffer, family: number): Entry | null {
  const address = family === 4 ? bytes.subarray(4, 8) : bytes.subarray(0, 16)
  const bits = family === 4 ? Math.clz32(~bytes.readInt32BE(8)) : bytes.readUint8(18)
  const metric = family === 4 ? bytes.readUint32BE(16) : bytes.readUint8(19)
  if ((family === 4 && bytes.readUint16BE(0) !== 2) || bits > 128 || metric < 1 || metric > INFINITE)
    return null
  return { address: masked(address, bits), bits, metric }
}

function start(port: ProtocolPort, { family, udp, version, group, reserved }: typeof V4, intervalMs: number) {
  const routes = new Map<string, Route>()
  const periodic = port.timer(tick)
  const triggered = port.timer(() => groups.forEach(advertise))
  let groups: ProtocolPath[] = []

  /** Split horizon with poisoned reverse: a route is unreachable for the link that it leads to. */
  function advertise(path: ProtocolPath): void {
    const entries = [...routes.values()].map(route =>
      encode(route.from?.link === path.link ? { ...route, metric: INFINITE } : route),
    )
    while (entries.length > 0)
      port.send(path, Buffer.of(RESPONSE, version, 0, 0, ...entries.splice(0, ENTRIES_MAX).flat()))
  }

  /** A route lasts for six intervals. One that is gone is announced as unreachable for four more. */
  function update(entry: Entry, from?: ProtocolPath): void {
    const to = prefixOf(entry)
    const isUsed = from !== undefined && entry.metric < INFINITE
    if (reserved.test(to) || (entry.metric === INFINITE && (routes.get(to) ?? entry).metric === INFINITE))
      return
    if (!isUsed) port.removeRoute(to)
    else if (!port.addRoute({ to, via: from.remote.address, link: from.link, metric: 20 })) return
    if (routes.get(to)?.metric !== entry.metric && !triggered.armed) triggered.set(intervalMs / 30)
    routes.set(to, { ...entry, ...(from && { from }), timeoutsLeft: entry.metric < INFINITE ? 6 : 4 })
  }

  function tick(): void {
    periodic.set(intervalMs)
    for (const [to, route] of routes) {
      if ((!route.from && route.metric < INFINITE) || route.timeoutsLeft-- > 0) continue
      if (route.metric === INFINITE) routes.delete(to)
      else update({ ...route, metric: INFINITE }, route.from)
    }
    groups.forEach(advertise)
  }

  function learn(entry: Entry, path: ProtocolPath): void {
    const metric = Math.min(entry.metric + 1, INFINITE)
    const old = routes.get(prefixOf(entry))
    const isNextHop = old?.from?.remote.address === path.remote.address && old.from.link === path.link
    if (isNextHop || metric < (old?.metric ?? INFINITE)) update({ ...entry, metric }, path)
  }

  return {
    input(path, data) {
      const bytes = Buffer.alloc(messageBytes(data))
      getBytes(data, 0, bytes)
      const way = groups.find(({ link }) => link === path.link)
      const isNeighbour = family === 4 || (path.remote.address.startsWith('fe80:') && path.hopLimit === 255)
      if (!way || !isNeighbour || path.remote.port !== udp || bytes[1] !== version)
        return port.count('foreign')
      if (bytes[0] === REQUEST) advertise(way)
      for (
        let at = HEADER_BYTES;
        bytes[0] === RESPONSE && at + ENTRY_BYTES <= bytes.length;
        at += ENTRY_BYTES
      ) {
        const entry = decode(bytes.subarray(at), family)
        if (entry) learn(entry, path)
      }
    },
    linksChanged() {
      const own = (link: { addresses: readonly string[] }) =>
        link.addresses.filter(one => isV4(one) === (family === 4))
      groups = port.links().flatMap(link => {
        const source = own(link)
          .find(one => family === 4 || one.startsWith('fe80:'))
          ?.split('/')[0]
        if (link.isLoopback || source === undefined) return []
        port.join(group, link.name)
        return port.pathTo(group, { link: link.name, source, hopLimit: family === 4 ? 1 : 255 })
      })
      const subnets = new Map(
        port
          .links()
          .flatMap(own)
          .map(subnetOf)
          .map(one => [prefixOf(one), one]),
      )
      for (const [to, { from, ...entry }] of routes)
        if (from ? !groups.some(({ link }) => link === from.link) : !subnets.has(to))
          update({ ...entry, metric: INFINITE })
      for (const subnet of subnets.values()) update(subnet)
      for (const path of groups)
        port.send(path, Buffer.of(REQUEST, version, 0, 0, ...Buffer.alloc(19), INFINITE))
      if (!periodic.armed) tick()
    },
  } satisfies ProtocolHandlers
}

const define = (name: string, rip: typeof V4) =>
  defineProtocol({
    name,
    over: { udp: rip.udp },
    options: options => options.integer('intervalMs', 30, 600_000, 30_000),
    start: (port, intervalMs) => start(port, rip, intervalMs),
  })

export const rip = define('rip', V4)
export const ripng = define('ripng', V6)
