// The rows of scripts/measure/time-growth.mjs. Each fills one table to a size, and returns the operation to time.
// The larger size is near the table's limit, but at most 100,000. The smaller one is usually a tenth of it.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

/** @typedef {(i: number) => unknown} Operation */
/** @typedef {(size: number) => Promise<Operation>} Fill */
/** @typedef {{ table: string, operation: string, sizes: [number, number], fill: Fill }} Row */

/** Loads a file of the checkout that is measured. @param {string} path */
const load = path => import(resolve(process.env['GROWTH_CHECKOUT'] ?? '.', path))
/** @template T @param {number} length @param {(i: number) => T} make */
const times = (length, make) => Array.from({ length }, (_, i) => make(i))
/** Visits all of 0 to `size` - 1, in no useful order. @param {number} i @param {number} size */
const spread = (i, size) => (i * 7_919) % size
/** @param {number} i @param {number} first */
const host = (i, first = 20) => `${first}.${i >> 16}.${(i >> 8) & 255}.${i & 255}`
/** @param {number} i */
const subnet = i => `20.${i >> 8}.${i & 255}`

/** @param {number} count @param {(i: number) => unknown} act */
export async function inBatches(count, act) {
  for (let i = 0; i < count; i += 100) await Promise.all(times(Math.min(100, count - i), k => act(i + k)))
}

/** A router between wires. The far ends of the first two are bare streams. @param {object} more - keys of its file */
async function router(more = {}, linkCount = 2) {
  const { checkNodeConfig, Node, Wires } = await load('dist/node/index.js')
  const { Stream, freemsg } = await load('dist/streams/index.js')
  const { buildPacket } = await load('dist/packet/index.js')
  const wires = new Wires()
  const links = times(linkCount, n => ({
    name: `w${n}`,
    driver: 'wire',
    wire: `w${n}`,
    addresses: [`10.${n >> 8}.${n & 255}.1/24`],
  }))
  const config = { version: 1, name: 'r', control: false, forwarding: true, links, ...more }
  const node = await Node.start(checkNodeConfig(config), { wires })
  const { runtime } = node
  const [near, far] = ['w0', 'w1'].map(name =>
    Stream.open(runtime, wires.take(name, { mtu: 1500, frames: false })),
  )
  await sleep(10)
  /** @param {Uint8Array} packet @returns whether a packet left by the second link */
  function send(packet) {
    const mp = runtime.arena.take(200)
    mp.dblk.bytes.set(packet, mp.rptr)
    mp.wptr += packet.length
    near.putmsg(mp)
    while (runtime.turn());
    const out = far.getmsg()
    if (out !== null) freemsg(out)
    return out !== null
  }
  /** @param {string} destination */
  const datagram = (destination, destinationPort = 443, sourcePort = 1024) =>
    buildPacket({ source: '10.0.0.2', destination, udp: { sourcePort, destinationPort }, payload: 36 })
  /** @param {Uint8Array[]} packets @returns {Operation} */
  const forward = packets => i => {
    if (!send(/** @type {Uint8Array} */ (packets[i % packets.length])))
      throw new Error('a packet was not forwarded')
  }
  return { node, send, datagram, forward }
}

/** Forwards to more destinations than the route cache holds. @param {(size: number) => Parameters<typeof router>} make */
const uncached = make => /** @type {Fill} */ async size => {
  const { datagram, forward } = await router(...make(size))
  return forward(times(20_000, i => datagram(`${subnet(spread(i, size))}.${1 + Math.floor(i / size)}`)))
}
const DEFAULT_ROUTE = { routes: [{ to: 'default', link: 'w1' }] }

/** @param {(size: number) => string} table @param {(size: number) => number} flows @returns {Fill} */
const filtered =
  (table, flows = () => 1_000) =>
  async size => {
    const { datagram, forward } = await router({ filter: `table inet t {\n${table(size)}\n}` })
    const packets = times(flows(size), i => datagram('10.0.1.2', 443 + (i >> 15), 1024 + (i & 32_767)))
    packets.forEach((_, i) => void forward(packets)(i))
    return forward(packets)
  }
/** @param {string[]} rules */
const chain = rules =>
  `chain f {\ntype filter hook forward priority 0; policy accept;\n${rules.join('\n')}\n}`

/** A bare IP layer. */
async function ipLayer() {
  const { IpFixture } = await load('test/support/inet/ip-fixture.ts')
  return { ip: new IpFixture().ip, ...(await load('src/stack/inet/ip/control.ts')) }
}

async function sockets() {
  const { node, send, datagram } = await router()
  const net = (await load('dist/socket/net.js')).netOn(node)
  const dgram = (await load('dist/socket/index.js')).dgramOn(node)
  /** @param {number} port @returns {Promise<any>} */
  const bind = port =>
    new Promise(done => {
      const socket = dgram.createSocket('udp4').bind(port, () => done(socket))
    })
  /** @param {number} port */
  const listen = port =>
    new Promise(done =>
      net.createServer((/** @type {any} */ socket) => socket.pipe(socket)).listen(port, done),
    )
  /** @param {number} port @returns {Promise<any>} */
  const connect = port =>
    new Promise(done => {
      const socket = net.connect(port, '127.0.0.1', () => done(socket))
    })
  return { send, datagram, bind, listen, connect }
}

/** @param {(store: any, i: number) => unknown} add @param {(store: any, i: number) => unknown} act @returns {Fill} */
const stored =
  (add, act = (store, i) => store.put(`other/${i % 100}`, 'v')) =>
  async size => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-growth-'))
    process.on('exit', () => rmSync(folder, { recursive: true }))
    const store = await (await load('dist/store/index.js')).openStore(folder)
    await store.put('first', '')
    await inBatches(size, i => add(store, i))
    await sleep(300)
    return i => act(store, i)
  }

const keyInOrder = (/** @type {number} */ i) => `k/${9_999_999 - i}`
const putInOrder = (/** @type {any} */ store, /** @type {number} */ i) => store.put(keyInOrder(i), 'v')

/** @type {Record<string, (store: any, i: number) => unknown>} */
const READS = {
  'the first ten': store => store.list('k/', { limit: 10n }),
  'the last ten': store => store.list('k/', { limit: 10n, order: 2 }),
  'the first ten, at a past revision': store => store.list('k/', { limit: 10n, revision: 2_000n }),
  'count them': store => store.list('k/', { countOnly: true }),
}

/** @param {string} table @param {string} operation @param {number} most @param {Fill} fill @returns {Row} */
const row = (table, operation, most, fill, least = Math.round(most / 10)) => ({
  table,
  operation,
  sizes: [least, most],
  fill,
})

export const ROWS = [
  row(
    'routes',
    'forward to a new destination',
    4_000,
    uncached(size => [{ routes: times(size, i => ({ to: `${subnet(i)}.0/24`, link: 'w1' })) }]),
  ),
  row('routes', 'add and remove one', 4_000, async size => {
    const { ip, addRoute, removeRoute } = await ipLayer()
    const route = (/** @type {number} */ i) => ({ prefix: `${subnet(i)}.0/24`, gateway: '10.0.0.1' })
    times(size, i => addRoute(ip, route(i)))
    return i => [removeRoute(ip, route(spread(i, size))), addRoute(ip, route(spread(i, size)))]
  }),
  row('addresses', 'forward to a new destination', 2_000, async size => {
    const addresses = times(size, i => `${host(i + 1, 30)}/32`)
    const links = times(2 + Math.ceil(size / 16), n => ({
      name: `w${n}`,
      driver: 'wire',
      wire: `w${n}`,
      addresses: n < 2 ? [`10.0.${n}.1/24`] : addresses.slice(16 * (n - 2), 16 * (n - 1)),
    }))
    return uncached(() => [{ ...DEFAULT_ROUTE, links }])(400)
  }),
  row('interfaces', 'forward to a new destination', 510, size => uncached(() => [DEFAULT_ROUTE, size])(400)),
  row('interfaces', 'forward to a known destination', 510, async size => {
    const { datagram, forward } = await router({}, size)
    return forward([datagram('10.0.1.2')])
  }),
  row('neighbours', 'find one', 1_024, async size => {
    const { Neighbours } = await load('src/stack/inet/ether/neighbours.ts')
    const { Prng } = await load('src/stack/base/prng.ts')
    const table = new Neighbours({ schedule() {} }, new Prng(1), new Float64Array(1))
    times(size, i => table.add(0, 0, 0xffff, i, 0))
    return i => table.find(0, 0, 0xffff, spread(i, size))
  }),
  row('path MTUs', 'find one', 8_192, async size => {
    const cache = new (await load('src/stack/inet/ip/routing/path-mtu.ts')).PathMtuCache(1)
    times(size, i => cache.set(0, 0, 0xffff, i, 1_400, 0))
    return i => cache.find(0, 0, 0xffff, spread(i, size), 1)
  }),
  row('incomplete datagrams', 'reassemble another', 4_000, async size => {
    const { send } = await router({ limits: { reassemblyBytes: '32MiB' } })
    const { buildFragments } = await load('dist/packet/index.js')
    const fragments = (/** @type {number} */ identification) =>
      buildFragments(
        {
          source: '10.0.0.2',
          destination: '10.0.0.1',
          identification,
          udp: { sourcePort: 9, destinationPort: 9 },
          payload: 80,
        },
        68,
      )
    times(size, i => send(fragments(i)[0]))
    const whole = times(100, i => fragments(size + i))
    return i => whole[i % 100].forEach(send)
  }),
  row('multicast groups', 'receive a datagram', 1_000, async size => {
    const { send, datagram, bind } = await sockets()
    await inBatches(size, async i => (await bind(1024 + i)).addMembership(host(i, 239), '10.0.0.1'))
    const packets = times(size, i => datagram(host(i, 239), 1024 + i))
    return async i => send(packets[spread(i, size)])
  }),
  row('UDP endpoints', 'receive a datagram', 60_000, async size => {
    const { send, datagram, bind } = await sockets()
    await inBatches(size, i => bind(1024 + i))
    const packets = times(1_000, i => datagram('10.0.0.1', 1024 + spread(i, size)))
    return async i => send(packets[i % 1_000])
  }),
  row('TCP connections', 'echo a byte', 20_000, async size => {
    const { listen, connect } = await sockets()
    await listen(7)
    /** @type {any[]} */
    const all = []
    await inBatches(size, async () => all.push(await connect(7)))
    return i => new Promise(done => all[spread(i, size)].once('data', done).write('x'))
  }),
  row('TCP listeners', 'connect and close', 10_000, async size => {
    const { listen, connect } = await sockets()
    await inBatches(size, i => listen(1024 + i))
    return async i => {
      const socket = await connect(1024 + spread(i, size))
      await new Promise(done => socket.once('close', done).resume().end())
    }
  }),
  row(
    'filter rules',
    'forward',
    19_000,
    filtered(size => chain(times(size, i => `ip saddr ${host(i)} counter drop`))),
  ),
  row(
    'elements of a set',
    'forward',
    100_000,
    filtered(
      size =>
        `set s { type ipv4_addr; elements = { ${times(size, i => host(2 * i))} } }\n${chain(['ip saddr @s drop'])}`,
    ),
  ),
  row(
    'tracked connections',
    'forward',
    50_000,
    filtered(
      () => chain(['ct state invalid drop']),
      size => size,
    ),
  ),
  row('addresses of a switch', 'learn and find one', 8_192, async size => {
    const table = new (await load('src/stack/inet/switch/mac-table.ts')).MacTable(new Float64Array(1), 1)
    times(size, i => table.learn(2, i, 1))
    return i => table.learn(2, spread(i, size), 1) && table.find(2, spread(i + 1, size))
  }),
  row('WireGuard peers', 'find one by its allowed IPs', 4_096, async size => {
    const allowed = new (await load('src/stack/driver/wireguard/allowed-ips.ts')).AllowedIps()
    const { parsePrefix } = await load('src/stack/base/address/address.ts')
    times(size, i => allowed.add(parsePrefix(host(i)), i))
    const bytes = new Uint8Array(times(size, i => [20, 0, i >> 8, i & 255]).flat())
    return i => allowed.find(true, bytes, 4 * spread(i, size))
  }),
  row('backends of a balancer', 'replace one', 512, async size => {
    const table = new (await load('src/stack/inet/balancer/maglev.ts')).MaglevTable()
    return i => table.set(times(size, number => ({ name: `b${number || -i}`, number, weight: 1, share: 1 })))
  }),
  row('timers', 'move one', 100_000, async size => {
    const { Timer, Timers } = await load('src/stack/base/timers.ts')
    const timers = new Timers(() => {})
    const all = times(size, () => new Timer(() => {}))
    all.forEach((timer, i) => void timers.arm(timer, i))
    return i => timers.arm(all[spread(i, size)], spread(i, 1_000_003))
  }),
  row(
    'keys',
    'put',
    100_000,
    stored((store, i) => store.put(`k/${spread(i, 1_000_003)}`, 'v')),
  ),
  ...Object.entries(READS).map(([name, read]) => row('keys to read', name, 50_000, stored(putInOrder, read))),
  row(
    'keys to read',
    'the first ten, behind deleted keys',
    50_000,
    stored(
      (store, i) => putInOrder(store, i).then(() => i >= 20 && store.remove(keyInOrder(i))),
      store => store.list('k/', { limit: 10n }),
    ),
  ),
  row(
    'leases',
    'put',
    50_000,
    stored(store => store.grant({ ttlMs: 600_000, savepoint: false })),
  ),
  row(
    'idle watches of prefixes',
    'put',
    10_000,
    stored(
      (store, i) =>
        void store
          .watch(`w/${i}/`, 3n)
          .next()
          .catch(() => {}),
    ),
    10,
  ),
  row('prepared transactions', 'check a change against their locks', 10_000, async size => {
    const { Locks, txnAccess } = await load('src/distributed/store/state/locks.ts')
    const { OperationKind } = await load('src/distributed/store/protocol/store-types.ts')
    const put = (/** @type {string} */ key) => ({
      compares: [],
      success: [{ kind: OperationKind.PUT, put: { key } }],
      failure: [],
    })
    const locks = new Locks()
    times(size, i => locks.add(`t${i}`, txnAccess(put(`k/${i}`))))
    return i => locks.conflictsWith(put(`k/${spread(i, size)}/other`))
  }),
]
