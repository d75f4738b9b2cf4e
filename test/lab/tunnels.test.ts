/**
 * Real relays between three shares of a lab, over this namespace's loopback with the least MTU of IPv6. The datagrams
 * from the first machine to the second pass a socket of the test, which can lose, repeat and damage them.
 */
import { execFile } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { afterEach, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { readEvent } from '../../src/lab/file/events/events.ts'
import { machineStatus } from '../../src/lab/inspect/machine-status.ts'
import { applyEvent } from '../../src/lab/netns/apply-event.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import {
  openTunnelSocket,
  probeTunnels,
  readTunnels,
  startRelay,
  type TunnelReading,
} from '../../src/lab/netns/relay.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { markedProcesses } from '../../src/lab/state/marks.ts'
import { isHere } from '../../src/lab/topology/placement.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { LinkControl } from '../../src/stack/host/netlink/links.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { eventually } from '../support/eventually.ts'
import { passMarker } from '../support/marker.ts'
import { RUN_SEED, seededBytes } from '../support/seed.ts'
import { HANG_S } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const reason =
  missing('shim', 'packet', 'namespaces', 'tun', 'ip') ||
  (['ping', 'python3'].some(name => findProgram([name]) === null) ? 'no ping or python3' : '')
const NAMES = ['ptn1', 'ptn2', 'ptn3']
const [SOL_SOCKET, SO_RCVBUFFORCE] = [1, 33]

/** Sends the frames of its arguments from one namespace, and prints them as they arrive in another. */
const FRAMES = `import ctypes, os, socket, struct, sys
def open_in(path):
    assert ctypes.CDLL(None).setns(os.open(path, os.O_RDONLY), 0) == 0
    s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    s.setsockopt(263, 8, 1)
    s.bind(('eth0', 3))
    s.settimeout(${HANG_S})
    return s
sender, receiver = open_in(sys.argv[1]), open_in(sys.argv[2])
for frame in map(bytes.fromhex, sys.argv[3:]):
    sender.send(frame)
    got = b''
    while got[6:12] != frame[6:12]: got, aux, _, _ = receiver.recvmsg(70000, 64)
    status, _, _, _, _, tci, tpid = struct.unpack('IIIHHHH', aux[0][2])
    print((got[:12] + struct.pack('!HH', tpid, tci) + got[12:] if status & 16 else got).hex())`

/** Sends random bytes to an echo server, and prints True if they come back. */
const ECHO = `import random, socket, sys, threading
data, s = random.Random(${RUN_SEED}).randbytes(2_000_000), socket.create_connection((sys.argv[1], 7), 60)
threading.Thread(target=s.sendall, args=[data]).start()
print(s.makefile('rb').read(len(data)) == data)`

const FLOOD = `import socket
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
s.bind(('eth0', 0))
for _ in range(10_500):
    try: s.send(bytes(12) + b'\\x88\\xb5' + bytes(46))
    except OSError: pass`

let state = NO_STATE
let labs: RunningLab[] = []
let ports: number[] = []
let endings: Promise<Error>[] = []
let wirePort = 0
const key = seededBytes(32)
const PASS = (datagram: Buffer): Buffer[] => [datagram]
let onWire = PASS

/** Opens the lab's sockets in a namespace of their own, where the MTU is the test's to choose. */
function inOuterNetwork<T>(act: () => T): T {
  const home = openSync('/proc/thread-self/ns/net', 'r')
  const path = createNamespace(shim!, 'ptn-outer')
  const control = new LinkControl(shim!, path)
  control.set('lo', { up: true, mtu: 1_280 })
  control.close()
  expect(shim!.nsEnter(path)).toBe(0)
  try {
    return act()
  } finally {
    shim!.nsEnter(`/proc/self/fd/${home}`)
    closeSync(home)
    deleteNamespace(shim!, 'ptn-outer')
  }
}

/** @returns a function that removes the lab */
async function up(text: string): Promise<() => Promise<void>> {
  state = temporaryState()
  const whole = parseLab('f', `{version: 1, name: ptn, ${text}}`, { onMachines: true })
  const [wireSocket, ...sockets] = inOuterNetwork(() => [0, ...NAMES].map(() => openTunnelSocket(shim!, 0)))
  ports = sockets.map(({ port }) => port)
  wirePort = wireSocket!.port
  // The test's socket must lose nothing by itself.
  expect(shim!.packetOption(wireSocket!.fd, SOL_SOCKET, SO_RCVBUFFORCE, 2 ** 24)).toBe(0)
  const wire = createSocket('udp6').bind({ fd: wireSocket!.fd })
  wire.on('message', datagram => {
    for (const one of onWire(datagram)) wire.send(one, ports[1], '::1')
  })
  const peersOf = (here: number) =>
    ports.map((port, to) => ({
      address: here === 2 ? '::1' : '127.0.0.1',
      port: here === 0 && to === 1 ? wirePort : port,
    }))
  endings = []
  for (const [here, name] of NAMES.entries()) {
    const beforeNodes = async (lab: RunningLab): Promise<void> => {
      const { ended } = await startRelay(lab, { fd: sockets[here]!.fd, key, peers: peersOf(here) })
      endings.push(ended)
    }
    await bringUp(
      FEATURES,
      { ...whole, name, machines: { names: NAMES, here } },
      { shim: shim!, state: state.path, beforeNodes },
    )
    closeSync(sockets[here]!.fd)
  }
  labs = NAMES.map(name => new RunningLab(FEATURES, name, shim!, state.path))
  return async () => {
    wire.close()
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    state.remove()
  }
}

const labOf = (node: string): RunningLab => labs.find(({ topology }) => isHere(topology, node))!
const addressOf = (node: string): string => labs[0]!.node(node).addresses[0]!.split('/')[0]!

/** Does not block, since the test's socket must go on forwarding. */
function inside(node: string, ...command: string[]): Promise<string> {
  const args = ['netns', 'exec', `${labOf(node).name}-${node}`, ...command]
  return new Promise(resolve => execFile('ip', args, (_, out, errors) => resolve((out + errors).trim())))
}

const ping = (from: string, to: string, ...options: string[]): Promise<string> =>
  inside(from, 'ping', '-c1', `-W${HANG_S}`, ...options, addressOf(to))

const settle = (from: string, to: string): Promise<void> =>
  passMarker(async bytes => (await ping(from, to, `-s${bytes}`)).includes(' 1 received'))

async function fault(text: string): Promise<void> {
  for (const lab of labs) await applyEvent(lab, readEvent(FEATURES, 'at 0s', text, lab.topology))
}

const reading = async (machine: number) => (await readTunnels(labs[machine]!))!
const tunnelOf = async (machine: number, link: string) =>
  (await reading(machine)).tunnels.find(tunnel => tunnel.link === link)!

const setEnd = (node: string, isUp: boolean): void =>
  labOf(node).links(node, control => control.setUp('eth0', isUp))
const hasCarrier = async (node: string): Promise<boolean> =>
  (await inside(node, 'ip', 'link', 'show', 'eth0')).includes('LOWER_UP')
const untilCarrier = (node: string, is: boolean) => eventually(() => hasCarrier(node)).toBe(is)

const relayOf = (machine: number): number =>
  markedProcesses(labs[machine]!.site.mark).find(({ pid }) =>
    readFileSync(`/proc/${pid}/cmdline`, 'latin1').includes('relay.js'),
  )!.pid

/** Waits until the second machine has had two more datagrams from the first, and so everything before them. */
async function untilReported(): Promise<void> {
  const count = async (): Promise<number> =>
    (await reading(1)).datagrams.find(({ machine }) => machine === 0)!.received
  await eventually(count).toBeGreaterThan((await count()) + 1)
}

afterEach(() => {
  onWire = PASS
})

describe.skipIf(reason !== '')(titleWithSkipReason('tunnels of a routed lab', reason), () => {
  const host = (machine: number): string => `{kind: linux, machine: ${machine}}`
  beforeAll(() =>
    up(`nodes: {a: ${host(1)}, b: ${host(2)}, big: ${host(2)}, huge: ${host(3)}, c: ${host(2)},
          s: {machine: 3, services: {echo: true}}, x: ${host(1)}, y: ${host(2)}, y2: ${host(2)}, z: ${host(3)}},
        links: [a -- b, {endpoints: [big, huge], mtu: 65535}, c -- s, {segment: lan, members: [x, y, y2, z], mtu: 9000}]`),
  )

  it('the probe measures the round trip to each other machine, although datagrams are lost', async () => {
    let count = 0
    onWire = datagram => (++count <= 3 ? [] : [datagram])
    const trips = await Promise.all(labs.map(lab => probeTunnels(lab, 60_000)))
    expect(trips.map(some => some.map(({ machine }) => machine))).toEqual([
      [1, 2],
      [0, 2],
      [1, 0],
    ])
    for (const { roundTripMs } of trips.flat()) expect(roundTripMs).toBeGreaterThan(0)
  })

  it('links keep their MTU', async () => {
    expect(await ping('a', 'b', '-Mdo', '-s1472')).toContain('1480 bytes from')
    expect(await ping('x', 'z', '-Mdo', '-s8972')).toContain('8980 bytes from')
    expect(await ping('big', 'huge', '-Mdo', '-s65507')).toContain('65515 bytes from')
  })

  it('a pair carries jumbo frames once both ends have raised their MTU', async () => {
    const setMtu = (node: string, mtu: number) => inside(node, 'ip', 'link', 'set', 'eth0', 'mtu', `${mtu}`)
    await setMtu('a', 9_000)
    expect(await ping('a', 'b', '-Mdo', '-s8000', '-W0.1')).toContain(' 0 received')
    await setMtu('b', 9_000)
    expect(await ping('a', 'b', '-Mdo', '-s8000')).toContain('8008 bytes from')
    for (const node of ['a', 'b']) await setMtu(node, 1_500)
  })

  it("a segment counts the frames that a member sends beyond the file's MTU", async () => {
    const caps = async () =>
      (await machineStatus(labOf('x'))).deviations!.filter(({ kind }) => kind === 'cap')
    await inside('x', 'ip', 'link', 'set', 'eth0', 'mtu', '12000')
    expect(await ping('x', 'z')).toContain(' 1 received')
    expect(await caps()).toEqual([])
    await ping('x', 'z', '-Mdo', '-s11000', '-W0.1')
    await settle('x', 'z')
    expect(await caps()).toMatchObject([{ node: 'x', place: 'lan', count: 1 }])
    await inside('x', 'ip', 'link', 'set', 'eth0', 'mtu', '9000')
  })

  it('TCP carries the right bytes between a kernel and a stack', async () => {
    expect(await inside('c', 'python3', '-c', ECHO, addressOf('s'))).toBe('True')
  })

  it('a pair carries STP, LACP, LLDP and full frames with VLAN tags', async () => {
    const frames = [
      ['0180c2000000', '0026424203', 43],
      ['0180c2000002', '8809', 110],
      ['0180c200000e', '88cc', 46],
      ['ffffffffffff', '8100a06488b5', 1_500],
      ['020000000009', '88a800078100006488b5', 1_000],
    ].map(([to, type, bytes]) => `${to}020000000001${type}${seededBytes(Number(bytes)).toString('hex')}`)
    const paths = ['a', 'b'].map(node => labOf(node).namespacePath(node))
    expect((await inside('a', 'python3', '-c', FRAMES, ...paths, ...frames)).split('\n')).toEqual(frames)
  })

  it('a segment does not loop, and each group of a partition stays connected', async () => {
    await ping('x', 'y')
    await untilReported()
    for (const { tunnels } of await Promise.all([0, 1, 2].map(reading)))
      for (const { link, sent } of tunnels) if (link === 'lan') expect(sent).toBeLessThan(200)
    await fault('partition x,y2,a,b,big,huge,c,s y,z')
    expect(await ping('x', 'y2')).toContain(' 1 received')
    expect(await ping('y', 'z')).toContain(' 1 received')
    expect(await ping('x', 'y', '-W0.2')).toContain(' 0 received')
    await fault('heal')
    await inside('x', 'ip', 'neigh', 'flush', 'all')
    expect(await ping('x', 'y')).toContain(' 1 received')
  })

  it("a fault's cut is not mirrored, so a join needs no datagram", async () => {
    await fault('cut a--b')
    await untilReported()
    onWire = () => []
    await fault('join a--b')
    expect([await hasCarrier('a'), await hasCarrier('b')]).toEqual([true, true])
  })

  it('repeated and damaged datagrams are dropped and counted', async () => {
    const before = (await reading(1)).dropped
    onWire = datagram => {
      if (datagram.length !== 1_232) return [datagram]
      return [datagram.map((byte, at) => (at === 100 ? byte ^ 1 : byte)) as Buffer, datagram, datagram]
    }
    expect(await ping('a', 'b', '-s1400')).toContain(' 1 received')
    await settle('a', 'b')
    expect((await reading(1)).dropped).toEqual({
      ...before,
      'wrong-key': before['wrong-key']! + 1,
      replayed: before['replayed']! + 1,
    })
  })

  it('frames for a tunnel that the other machine lacks are counted', async () => {
    const before = (await reading(1)).dropped['unknown-tunnel']!
    await applyEvent(labs[0]!, readEvent(FEATURES, 'at 0s', 'partition z y2 x,y,a,b', labs[0]!.topology))
    await ping('x', 'y', '-W0.1')
    await eventually(async () => (await reading(1)).dropped['unknown-tunnel']).toBeGreaterThan(before)
    await fault('heal')
  })

  it('frames that the network loses are counted for their link', async () => {
    // An earlier case may have lost a frame, which only the next report shows.
    let before!: TunnelReading
    const unreported = async (): Promise<number> => {
      before = await tunnelOf(1, 'a--b')
      return (await tunnelOf(0, 'a--b')).sent - before.received - before.lost
    }
    await eventually(unreported).toBe(0)
    let lost = 0
    onWire = datagram => (datagram.length === 1_232 && ++lost ? [] : [datagram])
    await ping('a', 'b', '-s1400', '-W0.1')
    await eventually(() => lost).toBe(1)
    await eventually(async () => (await tunnelOf(1, 'a--b')).lost).toBe(before.lost + 1)
    expect((await reading(1)).deviations).toContainEqual(
      expect.objectContaining({ kind: 'network', place: 'a--b (in)', count: before.lost + 1 }),
    )
  })

  // The ends lose their routes here, so the tests that ping across them come first.
  it('an end that goes down takes the carrier of the other end, also if the first report is lost', async () => {
    let lost = 0
    onWire = () => {
      lost++
      return []
    }
    setEnd('a', false)
    await eventually(() => lost).toBeGreaterThan(1)
    onWire = PASS
    await untilCarrier('b', false)
    setEnd('b', false)
    await untilReported()
    setEnd('a', true)
    await untilCarrier('a', false)
    setEnd('b', true)
    await untilCarrier('a', true)
    await untilCarrier('b', true)
  })

  it('frames that overflow the queue of a busy relay are counted', async () => {
    process.kill(relayOf(1), 'SIGSTOP')
    await inside('big', 'python3', '-c', FLOOD)
    process.kill(relayOf(1), 'SIGCONT')
    await eventually(async () => (await tunnelOf(1, 'big--huge')).overflows).toBeGreaterThanOrEqual(500)
    expect((await reading(1)).deviations?.map(({ place }) => place)).toContain('big--huge (out)')
  })

  it('the key is in no argument or variable, and the end of a relay is reported', async () => {
    const pid = relayOf(2)
    const shown = Buffer.concat(['cmdline', 'environ'].map(file => readFileSync(`/proc/${pid}/${file}`)))
    for (const form of [key, key.toString('hex'), key.toString('base64')])
      expect(shown.includes(form)).toBe(false)
    process.kill(pid, 'SIGKILL')
    expect((await endings[2]!).message).toBe('the relay on the machine ptn3 has ended (SIGKILL)')
  })
})

describe.skipIf(reason !== '')(titleWithSkipReason('tunnels of an Ethernet', reason), () => {
  beforeAll(() =>
    up(`ethernet: true, links: [h -- s],
        nodes: {h: {kind: linux, machine: 1}, s: {machine: 2, services: {echo: true}}}`),
  )

  it('TCP carries the right bytes between a kernel and a stack', async () => {
    expect(await inside('h', 'python3', '-c', ECHO, addressOf('s'))).toBe('True')
  })

  it('the probe names the machines and ports if only small datagrams pass', async () => {
    onWire = datagram => (datagram.length > 1_000 ? [] : [datagram])
    await expect(probeTunnels(labs[0]!, 200)).rejects.toThrow(
      `between the machines ptn1 (UDP port ${ports[0]}) and ptn2 (127.0.0.1:${wirePort})`,
    )
  })

  it('a machine without tunnels has no relay', async () => {
    expect([await readTunnels(labs[2]!), await probeTunnels(labs[2]!)]).toEqual([null, []])
  })
})
