/** The cable process, between Linux's own stacks. The cases share one lab, and change its file. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { isHealthy } from '../../src/lab/inspect/health-problems.ts'
import { labStatus } from '../../src/lab/inspect/status.ts'
import { cableState, queryCable } from '../../src/lab/netns/cable.ts'
import { setLink } from '../../src/lab/netns/link-faults.ts'
import { clearImpairment, impairLink, resetImpairment } from '../../src/lab/netns/live-impairments.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { reconfigure } from '../../src/lab/netns/reconfigure.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { queryLabVerdict } from '../../src/lab/netns/verdicts.ts'
import { playEvents } from '../../src/lab/play/play.ts'
import type { Topology } from '../../src/lab/topology/topology.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { verdictBetween } from '../../src/stack/base/verdict-span.ts'
import { compiledFile } from '../../src/stack/host/package-path.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_S, until } from '../support/until.ts'
import { type HostState, hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const reason =
  missing('shim', 'packet', 'namespaces', 'tun', 'ip') ||
  ['python3', 'ping', 'iperf3'].flatMap(name => (findProgram([name]) === null ? `no ${name}` : [])).join(', ')
const LAB = 'pcb'
const B = '10.77.2.2'

/** Counts IPv4 packets, and holds those going down until it has `hold` of them. */
const TALLY = `import { M_DATA, putnext } from '${compiledFile('streams/index.js')}'
const put = way => (q, mp) => {
  if (mp.type !== M_DATA || mp.bytes[mp.rptr] !== 0x45) return putnext(q, mp)
  q.state.held.push(mp)
  if (++q.state.counts[way] >= q.state.hold) for (const one of q.state.held.splice(0)) putnext(q, one)
}
export default { name: 'tally', hiwat: 65536, lowat: 16384, close() {}, counters: ({ counts }) => counts,
  open: (q, options) => ({ counts: { up: 0, down: 0 }, held: [], hold: options?.hold ?? 0 }),
  read: { put: put('up') }, write: { put: put('down') } }`

const RED = join(import.meta.dirname, '../../docs/examples/modules/red.ts')
const WALL = `import { definePacketModule } from '${compiledFile('packet/index.js')}'
export default definePacketModule({ name: 'wall', up(packet) { if (packet.family === 4) throw new Error('a bug') } })`
const BROKEN = `export default { kind: 'queue', name: 'broken', init() {}, enqueue() {}, dequeue: () => null }`

/** Sends the frames in its arguments, or prints the test's frames up to the broadcast, with their tags. */
const FRAMES = `import socket, struct, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
s.setsockopt(263, 8, 1)
s.bind((sys.argv[1], 3))
for frame in sys.argv[2:]: s.send(bytes.fromhex(frame))
sys.stderr.write('ready\\n')
while len(sys.argv) == 2:
    f, [(_, _, aux)], _, _ = s.recvmsg(9000, 100)
    tci, tpid = struct.unpack('16xHH', aux)
    if f[6:12].hex() != '0200000000aa': continue
    print((f[:12] + (struct.pack('!HH', tpid, tci) if tci else b'') + f[12:]).hex())
    if f[0] == 255: break`
/** Sends 2,000 frames more than the kernel holds for the cable, and then lets them wait. */
const BURST = `import socket, time
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
s.bind(('eth0', 0))
for _ in range(12000): s.send(bytes.fromhex('0200000000bb0200000000cc88b5') + bytes(50))
time.sleep(0.6)`
const frame = (to: string, rest: string, bytes = 64): string =>
  `${to}0200000000aa${rest}`.padEnd(2 * bytes, '5a')
const STP = frame('0180c2000000', '0026424203')
const LACP_AND_LLDP = [frame('0180c2000002', '8809'), frame('0180c200000e', '88cc')]
const TAGGED = [frame('0200000000bb', '8100a00788b5', 1_518), frame('ffffffffffff', '88a800058100000788b5')]

describe.skipIf(reason !== '')(titleWithSkipReason('the cable process', reason), () => {
  let state = NO_STATE
  let before: HostState
  const lab = (): RunningLab => new RunningLab(FEATURES, LAB, shim!, state.path)
  const file = (link: string, more = '', c = '{kind: linux}'): Topology =>
    parseLab(
      'f',
      `{version: 1, name: ${LAB}, ethernet: true, ${more} links: [{${link}}],
        nodes: {a: {kind: linux}, b: {kind: linux, exec: [iperf3 -s -D]}, c: ${c}}}`,
      { directory: state.path },
    )
  const change = (...what: Parameters<typeof file>) =>
    reconfigure(FEATURES, file(...what), { shim: shim!, state: state.path })
  const inside = (node: string, ...command: string[]) =>
    run('ip', ['netns', 'exec', `${LAB}-${node}`, ...command])
  /** Load only lengthens a round trip. @returns NaN without an answer */
  const pingMs = (wait = `${HANG_S}`, to = B): number =>
    Number(/time=([\d.]+)/.exec(inside('a', 'ping', '-c1', '-W', wait, to).text)?.[1])
  const counters = async (node: string, name: string): Promise<unknown[]> =>
    (await new ControlClient(lab().directory.socket(node)).plumbing()).streams.flatMap(({ instances }) =>
      instances.flatMap(({ module, counters }) => (module === name ? [counters] : [])),
    )
  const passing = async (frames: string[]): Promise<string[]> => {
    const reader = spawn('ip', ['netns', 'exec', `${LAB}-b`, 'python3', '-c', FRAMES, 'eth0'])
    await once(reader.stderr, 'data')
    const [tap] = /cable-\d+/.exec(inside('a', 'ip', 'link').text)!
    expect(inside('a', 'python3', '-c', FRAMES, tap, STP).code).toBe(0)
    expect(inside('a', 'python3', '-c', FRAMES, 'eth0', ...frames).code).toBe(0)
    return (await text(reader.stdout)).trim().split('\n')
  }

  beforeAll(async () => {
    state = temporaryState()
    writeFileSync(join(state.path, 'tally.mjs'), TALLY)
    writeFileSync(join(state.path, 'broken.mjs'), BROKEN)
    writeFileSync(join(state.path, 'wall.mjs'), WALL)
    before = hostState(shim!, LAB, state.path)
    await bringUp(FEATURES, file('endpoints: [a, b]'), { shim: shim!, state: state.path })
  })
  afterAll(async () => {
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    expect(hostState(shim!, LAB, state.path)).toEqual(before)
    state.remove()
  })

  it('starts with the first impairment, passes every frame, and leaves the devices as they were', async () => {
    const devices = inside('a', 'ip', 'link').text
    expect(cableState(lab())).toBe('unused')
    await impairLink(lab(), 'a--b', { delay: '20ms' })
    expect(pingMs()).toBeGreaterThanOrEqual(39)
    const frames = [STP, ...LACP_AND_LLDP, ...TAGGED]
    expect(await passing(frames)).toEqual(frames)
    await clearImpairment(lab(), 'a--b')
    expect(inside('a', 'ip', 'link').text).toBe(devices)
    expect(pingMs()).not.toBeNaN()
  })

  it("reports a stall as lateness and as the kernel's drops, also after the link's impairment has ended", async () => {
    await impairLink(lab(), 'a--b', { delay: '1ms' })
    expect(pingMs()).not.toBeNaN()
    const before = await queryLabVerdict(lab())
    const { pid } = lab().summary().cable!
    process.kill(pid, 'SIGSTOP')
    const sent = inside('a', 'python3', '-c', BURST)
    // The stall must be long however fast the burst is sent.
    await delay(1_000)
    process.kill(pid, 'SIGCONT')
    expect(sent.code).toBe(0)
    await until(() => !Number.isNaN(pingMs('1')), 'the end of the backlog')
    await clearImpairment(lab(), 'a--b')
    const { deviations, lateness } = verdictBetween(before, await queryLabVerdict(lab()))
    const counts = Object.fromEntries(
      deviations.filter(({ place }) => place === 'link a:eth0').map(({ kind, count }) => [kind, count]),
    )
    expect(counts['overrun']).toBeGreaterThanOrEqual(2_000)
    expect(counts['late']).toBeGreaterThan(0)
    expect(lateness.find(({ place }) => place === 'link a:eth0')!.maxUs).toBeGreaterThan(100_000)
  })

  it('impairs one direction, also after cuts', async () => {
    await change('endpoints: [a, b], impair: {delay: 1ms}, from: {b: {impair: {delay: 50ms}}}')
    await impairLink(lab(), 'a--b', { loss: '100%' }, 'b')
    expect(pingMs('0.1')).toBeNaN()
    await until(async () => (await queryCable(lab().directory))[1]!.lost > 0, 'the lost answer')
    expect((await queryCable(lab().directory))[0]).toMatchObject({ node: 'a', lost: 0 })
    await resetImpairment(lab(), 'a--b')
    for (const from of ['a', undefined]) {
      setLink(lab(), 'a--b', 'down', from)
      expect(pingMs('0.2')).toBeNaN()
      setLink(lab(), 'a--b', 'up')
      expect(pingMs()).toBeGreaterThanOrEqual(50)
    }
  })

  it('is started again after its death', async () => {
    process.kill(lab().summary().cable!.pid, 'SIGKILL')
    await until(() => cableState(lab()) === 'dead', 'its end')
    await clearImpairment(lab(), 'a--b', 'a')
    expect(pingMs()).toBeGreaterThanOrEqual(50)
  })

  it('puts back an impair that was removed by hand', async () => {
    const fabric = new ControlClient(lab().directory.socket('fabric'))
    await fabric.change({ op: 'remove', stream: 'b:eth0', module: 'impair' })
    await resetImpairment(lab(), 'a--b')
    expect(pingMs()).toBeGreaterThanOrEqual(50)
  })

  it('runs modules for one direction and on one end', async () => {
    await change('endpoints: [a, b], from: {a: {modules: [./tally.mjs]}}, at: {b: {modules: [./tally.mjs]}}')
    expect(pingMs()).not.toBeNaN()
    expect(await counters('fabric', 'tally')).toEqual([
      { up: 0, down: 1 },
      { up: 1, down: 1 },
    ])
  })

  it('shows its modules the packets of other MAC addresses, and broadcasts', async () => {
    const commands = [
      ['b', 'ip link set eth0 address 02:00:00:00:00:0b'],
      ['b', 'ip address add 10.9.0.2/24 dev eth0'],
      ['a', 'ip link add inner link eth0 up type macvlan'],
      ['a', 'ip address add 10.9.0.1/24 dev inner'],
      ['a', `ping -c1 -W${HANG_S} 10.9.0.2`],
      ['b', 'sysctl net.ipv4.icmp_echo_ignore_broadcasts=0'],
      ['a', `ping -c1 -W${HANG_S} -b 10.9.0.255`],
    ] as const
    for (const [node, line] of commands) expect(inside(node, ...line.split(' ')).code, line).toBe(0)
    expect(await counters('fabric', 'tally')).toEqual([
      { up: 0, down: 3 },
      { up: 3, down: 3 },
    ])
  })

  it('shows its modules the packets of VLANs, and drops those that it cannot show', async () => {
    const [one, two] = [
      frame('0200000000bb', '8100a007080045', 1_518),
      frame('0200000000bb', '88a8000581000007080045'),
    ]
    const wrapped = ['8847000641ff45', '810000018100000281000003080045'].map(rest =>
      frame('0200000000bb', rest),
    )
    expect(await passing([one, two, ...wrapped, ...TAGGED])).toEqual([one, two, ...TAGGED])
    expect(await counters('fabric', 'tally')).toEqual([
      { up: 0, down: 5 },
      { up: 5, down: 3 },
    ])
    expect((await queryCable(lab().directory))[0]).toMatchObject({ node: 'a', lost: 2 })
    const events = await new ControlClient(lab().directory.socket('fabric')).events()
    expect(events.filter(({ name }) => name === 'cable.wrapped-packet')).toMatchObject([
      { level: 'warn', text: expect.stringContaining('MPLS') },
    ])
  })

  it('delivers thousands of packets that a module has held', async () => {
    await change('endpoints: [a, b], from: {a: {modules: [{./tally.mjs: {hold: 3000}}]}}')
    const send = `import socket\ns = socket.socket(2, 2)\nfor _ in range(3000): s.sendto(b'x', ('${B}', 9))`
    inside('a', 'python3', '-c', send)
    await until(() => /Udp: \d+ 3000 /.test(inside('b', 'cat', '/proc/net/snmp').text), 'all datagrams')
  })

  it('carries TCP through a cipher, which takes no super-packets', async () => {
    const cipher = `{${join(import.meta.dirname, '../../docs/examples/modules/cipher.mjs')}: {secret: correct horse battery}}`
    await change(`endpoints: [a, b], modules: [${cipher}], impair: {loss: 1%}`)
    expect(inside('a', 'iperf3', '-c', B, '-R', '-n', '2M').code).toBe(0)
    const [atA] = (await counters('fabric', 'cipher')) as Record<string, number>[]
    expect([atA!['opened']! > 1_000, atA!['refused']]).toEqual([true, 0])
  })

  it("marks with a user's queue, and the kernel's TCP slows down without a loss", async () => {
    await change(
      'endpoints: [a, b], impair: {rate: 5mbit, queue: "red:k=3"}',
      `modules: [${RED}, ./broken.mjs],`,
    )
    expect(inside('a', 'sysctl', 'net.ipv4.tcp_ecn=1').code).toBe(0)
    expect(inside('a', 'iperf3', '-c', B, '-C', 'reno', '-w', '32K', '-n', '256K').code).toBe(0)
    const counted = (node: string, name: string): number =>
      Number(/ (\d+) /.exec(inside(node, 'nstat', '-asz', name).text)?.[1])
    const { counters } = (await queryCable(lab().directory)).find(({ node }) => node === 'a')!
    expect(counters).toMatchObject({ 'out-dropped-early': 0, 'out-dropped-limit': 0 })
    expect(counters!['out-marked']).toBeGreaterThan(0)
    expect(counted('b', 'IpExtInCEPkts')).toBeGreaterThan(0)
    expect(counted('a', 'TcpExtTCPDeliveredCE')).toBeGreaterThan(0)
  })

  it('shows a failed queue in the status, and fails the events that were played', async () => {
    const reason =
      /^fabric: a:eth0 drops all packets, since the queue broken failed in dequeue: it returned null/
    const apply = async (): Promise<void> => {
      await impairLink(lab(), 'a--b', { rate: '5mbit', queue: 'broken' }, 'a')
      expect(pingMs('0.1')).toBeNaN()
      await until(async () => !isHealthy(await labStatus(lab())), 'the fault')
      expect((await labStatus(lab())).queueFaults).toEqual([expect.stringMatching(reason)])
      await resetImpairment(lab(), 'a--b')
    }
    const topology = file('endpoints: [a, b]', 'modules: [./broken.mjs], events: [{at 0s: cut a--b}],')
    const played = playEvents(
      FEATURES,
      topology,
      { running: lab(), apply },
      () => {},
      new AbortController().signal,
    )
    await expect(played).rejects.toThrow(reason)
    expect(isHealthy(await labStatus(lab()))).toBe(true)
  })

  it('shows a module that has stopped its link in the status, until it is dismissed', async () => {
    await change('endpoints: [a, b], at: {b: {modules: [./wall.mjs]}}')
    await until(async () => Number.isNaN(pingMs('0.1')) && !isHealthy(await labStatus(lab())), 'the fault')
    expect(pingMs('0.2')).toBeNaN()
    const place = `${join(state.path, 'wall.mjs')}:2`
    expect((await labStatus(lab())).failedModules).toMatchObject([
      { node: 'fabric', module: 'wall', stream: 'b:eth0:packets', place, isStopped: true },
    ])
    const played = playEvents(
      FEATURES,
      lab().topology,
      { running: lab(), apply: async () => {} },
      () => {},
      new AbortController().signal,
    )
    await expect(played).rejects.toThrow(`fabric: the module wall failed on b:eth0:packets at ${place}`)
    await new ControlClient(lab().directory.socket('fabric')).change({ op: 'dismiss' })
    expect([pingMs() > 0, isHealthy(await labStatus(lab()))]).toEqual([true, true])
  })

  it('passes nothing on a link whose new filter has wrong rules', async () => {
    await expect(change('endpoints: [a, b], modules: [{filter: {rules: nonsense}}]')).rejects.toThrow(
      'nonsense',
    )
    expect(pingMs('0.2')).toBeNaN()
    await change('endpoints: [a, b]')
    expect(pingMs()).not.toBeNaN()
  })

  it('gives the members of a segment one rate; its bridge drops LACP and LLDP', async () => {
    await change('segment: lan, members: [a, b, c], impair: {rate: 1mbit}')
    expect(await passing([STP, ...LACP_AND_LLDP, ...TAGGED])).toEqual([STP, ...TAGGED])
    await impairLink(lab(), 'lan', { rate: '8bit', limit: '4kb' })
    // The frames of each sender alone fit the queue.
    for (const node of ['a', 'c']) inside(node, 'python3', '-c', FRAMES, 'eth0', TAGGED[0]!, TAGGED[0]!)
    await until(async () => (await queryCable(lab().directory)).some(({ lost }) => lost > 0), 'a full queue')
  })

  it('leaves the end of a stack to that stack, which loads a new module while it runs', async () => {
    await change('endpoints: [a, c]', '', '{offload: false}')
    const { pid } = lab().process('c')!
    await change(
      'endpoints: [a, c], from: {a: {impair: {delay: 30ms}}, c: {modules: [./tally.mjs]}}',
      '',
      '{offload: false}',
    )
    expect(pingMs(`${HANG_S}`, '10.77.3.2')).toBeGreaterThanOrEqual(29)
    expect(await counters('c', 'tally')).toEqual([{ up: 0, down: 1 }])
    expect([lab().process('c')!.pid, await queryCable(lab().directory)]).toEqual([pid, []])
  })

  it('runs no unsigned module in a lab with trusted keys', async () => {
    const trusted = 'modules: {trusted: [RWQf6LRCGA9i53mlYecO4IzT51TGPpvWucNSCh1CBM0QTaLn73Y7GFO3]},'
    await expect(change('endpoints: [a, b], at: {a: {modules: [./tally.mjs]}}', trusted)).rejects.toThrow(
      /sign/,
    )
    await change('endpoints: [a, b], impair: {delay: 1ms}', trusted)
    const load = { op: 'load', file: join(state.path, 'tally.mjs') } as const
    await expect(new ControlClient(lab().directory.socket('fabric')).change(load)).rejects.toThrow(/sign/)
  })
})
