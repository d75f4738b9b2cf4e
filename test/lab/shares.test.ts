/**
 * Each machine's share of a lab, with real relays between the shares. All are on this host, so each share has a lab name
 * of its own, which keeps their fabrics apart.
 */

import { closeSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { readEvent } from '../../src/lab/file/events/events.ts'
import { applyEvent, faultState } from '../../src/lab/netns/apply-event.ts'
import { cableState, queryCable } from '../../src/lab/netns/cable.ts'
import { classifyLab, pruneLabs } from '../../src/lab/netns/prune.ts'
import { openTunnelSocket, probeTunnels, startRelay } from '../../src/lab/netns/relay.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { isHere } from '../../src/lab/topology/placement.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { listNamespaces } from '../../src/stack/host/namespace.ts'
import { compiledFile } from '../../src/stack/host/package-path.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { eventually } from '../support/eventually.ts'
import { seededBytes } from '../support/seed.ts'
import { HANG_S } from '../support/until.ts'
import { hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const reason =
  missing('shim', 'packet', 'namespaces', 'tun', 'ip') || (findProgram(['ping']) === null ? 'no ping' : '')
const SHARES = ['psh1', 'psh2', 'psh3']

/** Counts the IPv4 packets in each direction. */
const COUNT = `import { M_DATA, putnext } from '${compiledFile('streams/index.js')}'
const put = way => (q, mp) => {
  if (mp.type === M_DATA && mp.bytes[mp.rptr] === 0x45) q.state[way]++
  putnext(q, mp)
}
export default { name: 'count', hiwat: 65536, lowat: 16384, open: () => ({ up: 0, down: 0 }), close() {},
  counters: state => state, read: { put: put('up') }, write: { put: put('down') } }`

let state = NO_STATE
let labs: RunningLab[] = []

async function up(text: string): Promise<void> {
  state = temporaryState()
  writeFileSync(join(state.path, 'count.mjs'), COUNT)
  writeFileSync(join(state.path, 'fast.trace'), '1\n')
  const whole = parseLab('f', `{version: 1, name: psh, ${text}}`, {
    directory: state.path,
    onMachines: true,
  })
  const sockets = SHARES.map(() => openTunnelSocket(shim!, 0))
  const peers = sockets.map(({ port }) => ({ address: '127.0.0.1', port }))
  const key = seededBytes(32)
  const starts = SHARES.map((name, here) =>
    bringUp(
      FEATURES,
      { ...whole, name, machines: { names: SHARES, here } },
      {
        shim: shim!,
        state: state.path,
        async beforeNodes(lab) {
          await startRelay(lab, { fd: sockets[here]!.fd, key, peers })
          await probeTunnels(lab, 60_000)
        },
      },
    ),
  )
  await Promise.allSettled(starts)
  for (const { fd } of sockets) closeSync(fd)
  await Promise.all(starts)
  labs = SHARES.map(name => new RunningLab(FEATURES, name, shim!, state.path))
}

async function down(): Promise<void> {
  await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
  for (const name of SHARES)
    expect(hostState(shim!, name, state.path)).toMatchObject({ namespaces: [], processes: [] })
  state.remove()
}

const eventOf = (text: string) => readEvent(FEATURES, 'at 0s', text, labs[0]!.topology)

async function fault(text: string): Promise<void> {
  for (const lab of labs) await applyEvent(lab, eventOf(text))
}

const labOf = (node: string): RunningLab => labs.find(({ topology }) => isHere(topology, node))!

const inside = (node: string, ...command: string[]) =>
  run('ip', ['netns', 'exec', `${labOf(node).name}-${node}`, ...command])

/** Load only lengthens a round trip. @returns NaN without an answer */
function pingMs(from: string, to: string, ...options: string[]): number {
  const [address] = labs[0]!.node(to).addresses[0]!.split('/')
  return Number(
    /time=([\d.]+)/.exec(inside(from, 'ping', '-c1', `-W${HANG_S}`, ...options, address!).text)?.[1],
  )
}

const expectLost = (from: string, to: string): void => expect(pingMs(from, to, '-W0.2')).toBeNaN()
const expectAnswer = (from: string, to: string): void => expect(pingMs(from, to)).not.toBeNaN()

async function counted(lab: RunningLab): Promise<{ up: number; down: number }[]> {
  const { streams } = await new ControlClient(lab.directory.socket('fabric')).plumbing()
  const instances = streams.flatMap(({ instances }) => instances).filter(({ module }) => module === 'count')
  return instances.map(({ counters }) => counters as { up: number; down: number })
}

describe.skipIf(reason !== '')(titleWithSkipReason('shares of a routed lab', reason), () => {
  beforeAll(() =>
    up(`modules: [./count.mjs], events: [{at 1s: impair b--s trace=fast.trace}],
      nodes: {a: {kind: linux, machine: 1}, b: {kind: linux, machine: 2, exec: ['true']}, c: {kind: linux, machine: 1},
        d: {kind: linux, machine: 2}, e: {kind: linux, machine: 2}, s: {machine: 2}, alone: {kind: linux, machine: 3}},
      links: [{endpoints: [a, b], mtu: 9000, modules: [count]}, b -- s, {segment: lan, members: [a, c, d, e]}]`),
  )
  afterEach(() => fault('reset'))
  afterAll(down)

  it('each machine has only its own namespaces, and is whole', () => {
    expect(
      listNamespaces()
        .filter(name => /^psh\d-/.test(name))
        .sort()
        .join(' '),
    ).toBe('psh1-a psh1-c psh1-fabric psh2-b psh2-d psh2-e psh2-fabric psh2-s psh3-alone')
    expect(labs.map(lab => classifyLab(lab.directory, lab.summary()))).toEqual(['whole', 'whole', 'whole'])
    expect(labs.map(cableState)).toEqual(['running', 'running', 'unused'])
    expectAnswer('d', 's')
  })

  it("a pair carries its MTU, through each end's modules once", async () => {
    const before = await Promise.all(labs.slice(0, 2).map(counted))
    expect(pingMs('a', 'b', '-Mdo', '-s8972')).not.toBeNaN()
    expect(await Promise.all(labs.slice(0, 2).map(counted))).toEqual(
      before.map(([first]) => [{ up: first!.up + 1, down: first!.down + 1 }]),
    )
  })

  it('the sender impairs', async () => {
    await fault('impair a--b delay=30ms')
    await fault('impair lan delay=20ms from=d')
    expect(pingMs('a', 'b')).toBeGreaterThanOrEqual(60)
    expect(pingMs('c', 'd')).toBeGreaterThanOrEqual(20)
    const readings = await Promise.all(labs.map(lab => queryCable(lab.directory)))
    expect(
      readings.map(some =>
        some
          .filter(({ counters }) => counters)
          .map(({ node }) => node)
          .join(),
      ),
    ).toEqual(['a', 'b,d', ''])
  })

  it('a trace restarts only where its sender is', async () => {
    const [event] = labs[0]!.topology.events!
    expect(event!.restartsTrace).toBe(true)
    for (const lab of labs) await applyEvent(lab, event!)
    expectAnswer('a', 's')
  })

  it('every machine refuses a rate on the split segment', async () => {
    for (const lab of labs) {
      await expect(applyEvent(lab, eventOf('impair lan rate=1mbit'))).rejects.toThrow('cannot share a rate')
      expect(faultState(lab).links).toEqual(lab.topology.links)
    }
  })

  it('a cut takes the carrier, and a join brings it back with the next hops', async () => {
    const [gateway] = labs[0]!.link('a--b').ends[0]!.addresses[0]!.split('/')
    expect(inside('b', 'ip', 'nexthop', 'add', 'id', '7', 'via', gateway!, 'dev', 'eth0').code).toBe(0)
    await applyEvent(labs[0]!, eventOf('cut a--b'))
    expectLost('b', 'a')
    await fault('cut a--b')
    expect(inside('b', 'ip', 'link', 'show', 'eth0').text).not.toContain('LOWER_UP')
    await fault('join a--b')
    expect(inside('b', 'ip', 'nexthop').text).toContain('id 7')
    expectAnswer('a', 'b')
  })

  it('a cut one way lets the other way pass', async () => {
    await fault('cut a--b from=a')
    const [before] = await counted(labs[0]!)
    expectLost('b', 'a')
    await eventually(async () => (await counted(labs[0]!))[0]!.up).toBe(before!.up + 1)
    const { hardwareAddress } = labs[0]!.links('a', control => control.get('eth0'))
    const mac = Buffer.from(hardwareAddress).toString('hex').match(/../g)!.join(':')
    expect(inside('b', 'ip', '-4', 'neigh', 'show', 'nud', 'permanent').text).toContain(mac)
    await fault('reset')
    expectAnswer('b', 'a')
  })

  it('a partition keeps each group together across machines', async () => {
    await fault('partition c,d a,e,b,s,alone')
    expectAnswer('c', 'd')
    expectAnswer('a', 'e')
    expectLost('c', 'e')
    expectLost('a', 'd')
    await fault('heal')
    expectAnswer('c', 'e')
  })

  it('a fault of a node is applied and undone by its machine alone', async () => {
    await fault('kill s')
    await fault('power-off c')
    expect(labs.map(lab => faultState(lab).nodes.ended)).toEqual([['c'], ['s'], []])
    expectLost('d', 'c')
    await fault('reset')
    expectAnswer('c', 's')
  })
})

describe.skipIf(reason !== '')(titleWithSkipReason('shares of an Ethernet lab', reason), () => {
  beforeAll(() =>
    up(`ethernet: true, nodes: {h: {kind: linux, machine: 1}, sw: {kind: switch, machine: 2}, s: {machine: 3}},
      links: [h -- sw, sw -- s]`),
  )
  afterEach(() => fault('reset'))
  afterAll(down)

  it('frames cross a switch on another machine, without shared memory', () => {
    expect(pingMs('h', 's', '-s8000')).not.toBeNaN()
    expect(labs.map(lab => lab.summary().memories.size)).toEqual([0, 0, 0])
  })

  it('a stack impairs for a kernel host on another machine', async () => {
    await fault('impair h--sw delay=30ms from=h')
    await fault('impair sw--s delay=10ms')
    expect(pingMs('h', 's')).toBeGreaterThanOrEqual(50)
    expect(labs.map(cableState)).toEqual(['unused', 'unused', 'unused'])
  })

  it('a stack restarts while its link is cut', async () => {
    await fault('cut sw--s')
    await fault('restart s')
    expectLost('h', 's')
    await fault('join sw--s')
    expect(pingMs('h', 's', '-i0.2', `-w${HANG_S}`)).not.toBeNaN()
  })
})
