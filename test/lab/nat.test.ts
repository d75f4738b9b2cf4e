/**
 * The example NAT on routers between kernel hosts. A veth device passes unfinished checksums on unchecked, so here the
 * fabric's kernel finishes them as a card would, and the host's kernel verifies them.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const path = (name: string): string => fileURLToPath(new URL(name, import.meta.url))
const absent = ['ethtool', 'python3', 'nstat'].find(name => findProgram([name]) === null)
const reason = missing('shim', 'namespaces', 'packet', 'ip') || (absent ? `no ${absent}` : '')

/** Routers by their offload; the index numbers their subnets. */
const ROUTERS = ['on', 'off']
const MSS = 1_000
const TIMESTAMPS_BYTES = 12

const addresses = (net: number, host: number): string[] => [
  `10.${net + 1}.0.${host}`,
  `fd0${net + 1}::${host}`,
]
const withPrefix = (net: number): string[] =>
  addresses(net, 10).map((one, i) => `${one}/${i === 0 ? 24 : 64}`)

/** Mends unfinished sums as if they were finished, which curl and nc never notice in a lab. */
const WRONG_SUMS = `import { definePacketModule, packetAddress } from 'putnext/packet'
export default definePacketModule({
  name: 'badnat',
  down(packet) {
    const { offload } = packet.message
    packet.message.offload = 0
    packet.setSource(packetAddress('10.1.0.99'))
    packet.message.offload = offload
  },
})`

const LAB = {
  version: 1,
  name: 'pnnat',
  ethernet: true,
  modules: [path('../../docs/examples/modules/nat.ts'), './wrong-sums.mjs'],
  nodes: Object.fromEntries(
    ROUTERS.flatMap((router, i): [string, object][] => [
      [`near-${router}`, { kind: 'linux', addresses: withPrefix(i) }],
      [router, { offload: router === 'on' }],
      [`far-${router}`, { kind: 'linux', addresses: withPrefix(i + 2) }],
    ]),
  ),
  links: ROUTERS.flatMap((router, i) => [
    `near-${router} -- ${router}`,
    {
      endpoints: [router, `far-${router}`],
      at: {
        [router]: { modules: [{ nat: { inside: addresses(i, 10), outside: addresses(i, 99), mss: MSS } }] },
      },
    },
  ]),
}

function output(command: string, ...words: string[]): string {
  const { code, text } = run(command, words)
  expect(code, text).toBe(0)
  return text
}

const on = (node: string, line: string): string =>
  output('ip', 'netns', 'exec', `pnnat-${node}`, ...line.split(' '))
/** Names of the kernel's counters of damaged packets that are not zero. */
const errors = (node: string): string[] => on(node, 'nstat -as').match(/\w+(Csum|Hdr)Errors/g) ?? []

function traffic(router: string, family: number, ...words: string[]): string {
  const i = ROUTERS.indexOf(router)
  const ends = [addresses(i, 10), addresses(i, 99), addresses(i + 2, 10)].map(
    both => both[family === 4 ? 0 : 1]!,
  )
  return output(
    'python3',
    path('nat-peers.py'),
    `pnnat-near-${router}`,
    `pnnat-far-${router}`,
    ...ends,
    ...words,
  )
}

describe.skipIf(reason !== '')(titleWithSkipReason('the example NAT between kernel hosts', reason), () => {
  let state = NO_STATE
  const putnext = (...words: string[]): string =>
    output(
      'env',
      `PUTNEXT_STATE_DIR=${state.path}/s`,
      process.execPath,
      path('../../dist/cli/main.js'),
      ...words,
    )

  beforeAll(() => {
    state = temporaryState()
    writeFileSync(join(state.path, 'lab.yaml'), JSON.stringify(LAB))
    writeFileSync(join(state.path, 'wrong-sums.mjs'), WRONG_SUMS)
    putnext('lab', 'up', join(state.path, 'lab.yaml'))
    for (const device of on('fabric', 'ls /sys/class/net').match(/^v\S+/gm)!)
      on('fabric', `ethtool -K ${device} tx off`)
    for (const router of ROUTERS)
      for (const host of ['near', 'far']) on(`${host}-${router}`, `ethtool -K eth0 rx off tx ${router}`)
  })
  afterAll(() => {
    putnext('lab', 'prune', '--all')
    state.remove()
  })

  it.each(ROUTERS.flatMap(router => [4, 6].map(family => [router, family] as const)))(
    'carries TCP, UDP, fragments and ICMP errors with offload %s, over IPv%i',
    (router, family) => {
      const translated = { peer: addresses(ROUTERS.indexOf(router), 99)[family === 4 ? 0 : 1], intact: true }
      expect(JSON.parse(traffic(router, family))).toEqual({
        tcp: { ...translated, mss: [MSS - TIMESTAMPS_BYTES, MSS - TIMESTAMPS_BYTES] },
        udp: translated,
        fragments: translated,
        refused: [true, true],
      })
      expect([...errors(`near-${router}`), ...errors(`far-${router}`)]).toEqual([])
    },
  )

  it('has seen super-packets only with offload', () => {
    for (const router of ROUTERS) {
      const { streams } = JSON.parse(putnext('plumb', `pnnat/${router}`, 'show', '--json')).result
      const instances = (streams as { instances: { label: string; counters: { down: number } }[] }[]).flatMap(
        one => one.instances,
      )
      const { down } = instances.find(({ label }) => label === 'nat')!.counters
      const arrived = Number(on(`far-${router}`, 'cat /sys/class/net/eth0/statistics/rx_packets'))
      // The margin is for neighbour discovery, which does not pass the NAT.
      expect(arrived > down + 200, `${down} packets became ${arrived}`).toBe(router === 'on')
    }
  })

  it('shows checksum errors for a NAT that mends unfinished sums wrongly', async () => {
    putnext('plumb', 'pnnat/on', 'push', 'eth1', 'badnat')
    traffic('on', 4, 'once')
    await until(() => errors('far-on').length >= 2, 'checksum errors')
    expect(errors('far-on')).toEqual(['TcpInCsumErrors', 'UdpInCsumErrors'])
  })
})
