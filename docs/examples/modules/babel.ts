// Babel (RFC 8966), a distance-vector routing protocol for IPv4 and IPv6. It repeats its table in each interval, and
// ignores requests for routes and for acknowledgements. babel.yaml runs it in a lab.
import {
  defineProtocol,
  type ProtocolHandlers,
  type ProtocolPath,
  type ProtocolPort,
} from 'putnext/transport'
import * as wire from './babel-packets.ts'

const [PORT, GROUP, INFINITE, LINK_COST, ENTRIES_MAX] = [6696, 'ff02::1:6', 0xffff, 96, 4096]
const MULTICAST = /^(22[4-9]\.|23\d\.|ff..:)/
/** Loopback and link-local prefixes. Like groups, they are never routed (Appendix C). */
const LOCAL = /^(127\.|0\.0\.0\.0\/32|::1?\/128|fe80:)/

/** `from` is the neighbour that announced the route. This node's own prefixes have none. */
type Route = wire.Update & { from?: ProtocolPath; hop?: { via: string; link: string } }

const isNewer = (a: number, b: number) => (a - b) << 16 > 0
const isRoutable = (prefix: string) => !LOCAL.test(prefix) && !MULTICAST.test(prefix)
const nameOf = (neighbour: ProtocolPath) => `${neighbour.remote.address} on ${neighbour.link}`
const essence = ({ id, seqno, metric, hop }: Route) => [id, seqno, metric, hop?.via, hop?.link].join()

/** A bounded table whose entries expire. */
class Table<Value> extends Map<string, Value & { leftCs: number }> {
  keep(key: string, value: Value, leftCs: number): boolean {
    if (this.size < ENTRIES_MAX || this.has(key)) this.set(key, { ...value, leftCs })
    return this.has(key)
  }
  age(elapsedCs: number, onExpiry?: (key: string) => void): void {
    for (const [key, entry] of this) {
      if (entry.leftCs > 0) entry.leftCs -= elapsedCs
      else if (this.delete(key)) onExpiry?.(key)
    }
  }
}

function start(port: ProtocolPort, { intervalCs, announce }: { intervalCs: number; announce: string[] }) {
  const hellos = new Table<object>()
  const costs = new Table<{ cost: number }>()
  const routes = new Table<Route>()
  /** The best update that this node has sent, for each prefix and origin (§3.2.5). */
  const sources = new Table<wire.Update>()
  const selected = new Table<Route>()
  // With a new id at each start, the node need not remember its sequence number.
  const id = Buffer.from(Array.from({ length: 8 }, () => port.runtime.identity.below(256))).toString('hex')
  const timer = port.timer(tick)
  let links = new Map<string | null, { group: ProtocolPath; ipv4: string | undefined }>()
  let addresses: string[] = []
  let [seqno, helloSeqno] = [0, 0]

  function advertise(list: Route[]): void {
    for (const { group, ipv4 } of links.values())
      for (const packet of wire.updates(list, intervalCs, ipv4)) port.send(group, packet)
  }

  /** A neighbour counts only while it and this node hear each other (§3.4). */
  function metricOf({ from, metric }: Route): number {
    if (!from) return metric
    const isHeard = links.has(from.link) && hellos.has(nameOf(from))
    return metric + ((isHeard && costs.get(nameOf(from))?.cost) || INFINITE)
  }

  /** §3.5.1: a route that is newer or shorter than all that this node has announced cannot lead back to it. */
  function isFeasible(route: Route): boolean {
    const best = sources.get(`${route.to} ${route.id}`)
    if (!best) return sources.size < ENTRIES_MAX
    return isNewer(route.seqno, best.seqno) || (route.seqno === best.seqno && route.metric < best.metric)
  }

  /** The usable routes of each prefix, the shortest first. */
  function candidates(): Map<string, Route[]> {
    const own = [...announce, ...addresses].map(to => ({ to, id, seqno, metric: 0 }))
    const all = [...own, ...routes.values()].sort((a, b) => metricOf(a) - metricOf(b))
    const usable = all.filter(route => metricOf(route) < INFINITE && isRoutable(route.to))
    return Map.groupBy(usable, route => route.to)
  }

  function select(): void {
    const offers = candidates()
    const changed: Route[] = []
    for (const to of new Set([...selected.keys(), ...offers.keys()])) {
      const old = selected.get(to)
      const best = offers.get(to)?.find(route => !route.from || isFeasible(route))
      if (best) {
        const [route, source] = [{ ...best, metric: metricOf(best) }, `${to} ${best.id}`]
        sources.keep(source, isFeasible(route) ? route : (sources.get(source) ?? route), 18_000)
        if (!selected.keep(to, route, 4 * intervalCs) || (old && essence(old) === essence(route))) continue
        if (route.hop) port.addRoute({ to, ...route.hop, metric: 20 })
        else port.removeRoute(to)
        changed.push(route)
      } else if (old && old.metric < INFINITE) {
        // §3.5.4: while neighbours may still send here, a shorter prefix could lead their packets back to them.
        port.addRoute({ to, type: 'blackhole', metric: 20 })
        old.metric = INFINITE
        changed.push(old)
      }
    }
    advertise(changed)
  }

  function tick(): void {
    timer.set(10 * intervalCs)
    for (const table of [hellos, costs, routes, sources]) table.age(intervalCs)
    helloSeqno++
    for (const { group } of links.values()) port.send(group, wire.hello(helloSeqno, intervalCs))
    select()
    selected.age(intervalCs, to => port.removeRoute(to))
    advertise([...selected.values()])
    // §3.8.2: only a new sequence number can make the shortest route feasible.
    for (const [to, [route]] of candidates()) {
      const best = route && sources.get(`${to} ${route.id}`)
      if (best && route.from && !isFeasible(route))
        port.send(route.from, wire.seqnoRequest({ to, id: route.id, seqno: best.seqno + 1, hops: 64 }))
    }
  }

  /** §3.8.1.2: a request travels towards the origin, which alone may raise the sequence number. */
  function answer(request: wire.SeqnoRequest, asker: string): void {
    const route = selected.get(request.to)
    if (!route || route.metric === INFINITE) return
    if (route.id !== request.id || !isNewer(request.seqno, route.seqno)) advertise([route])
    else if (!route.from) seqno = (route.seqno + 1) & 0xffff
    else if (request.hops > 1 && nameOf(route.from) !== asker)
      port.send(route.from, wire.seqnoRequest({ ...request, hops: request.hops - 1 }))
  }

  function receive(message: wire.Message, from: ProtocolPath, link: string): void {
    const neighbour = nameOf(from)
    if (message.type === 'hello') {
      hellos.keep(neighbour, {}, 2.5 * message.intervalCs)
      port.send(from, wire.ihu(LINK_COST, message.intervalCs))
    } else if (message.type === 'ihu' && (message.to === null || addresses.includes(message.to))) {
      costs.keep(neighbour, message, 3.5 * message.intervalCs)
    } else if (message.type === 'update' && !MULTICAST.test(message.via)) {
      const route = { ...message.update, from, hop: { via: message.via, link } }
      routes.keep(`${route.to} ${neighbour}`, route, 3.5 * message.intervalCs)
    } else if (message.type === 'retraction') {
      if (message.to !== null) routes.delete(`${message.to} ${neighbour}`)
      else for (const key of routes.keys()) if (key.endsWith(` ${neighbour}`)) routes.delete(key)
    } else if (message.type === 'request') answer(message.request, neighbour)
  }

  return {
    input(path, data) {
      const sender = path.remote.address.replace(/%.*/, '')
      if (!sender.startsWith('fe80:') || path.remote.port !== PORT || !path.link) return port.count('foreign')
      for (const message of wire.parse(data, sender)) receive(message, path, path.link)
      select()
    },
    linksChanged() {
      links = new Map()
      addresses = []
      for (const link of port.links()) {
        const own = link.addresses.map(prefix => prefix.replace(/\/.*/, ''))
        addresses.push(...own.map(wire.prefixOf))
        if (!own.some(address => address.startsWith('fe80:'))) continue
        port.join(GROUP, link.name)
        const ipv4 = own.find(address => !address.includes(':'))
        links.set(link.name, { group: port.pathTo(GROUP, { link: link.name }), ipv4 })
      }
      if (timer.armed) select()
      else tick()
    },
    stop: () => advertise([...selected.values()].map(route => ({ ...route, metric: INFINITE }))),
  } satisfies ProtocolHandlers
}

export const babel = defineProtocol({
  name: 'babel',
  over: { udp: PORT },
  options: options => ({
    intervalCs: options.integer('intervalCs', 1, 6000, 100),
    // Prefixes to announce besides the node's own addresses.
    announce: options.list('announce', item => wire.prefixOf(options.text(item)), []),
  }),
  start,
})
