/** The timeline, `connections`, captures and the statistics of TCP itself count the same packets. */
import { spawn } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { outlineOf } from '../../src/lab/inspect/outline.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import type { EventEntry, PacketEntry } from '../../src/node/watch/entries.ts'
import { PacketTap, type TappedFrame } from '../../src/stack/host/packet-tap.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { readPcapng } from '../../src/stack/module/capture/pcapng-reader.ts'
import { PacketHead } from '../../src/tools/timeline/packet/head.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import { HostTap } from '../../src/tools/view/host-tap.ts'
import { NamespaceFeed } from '../../src/tools/view/namespace-feed.ts'
import { FollowedFeed } from '../support/followed-feed.ts'
import { passMarker } from '../support/marker.ts'
import { until } from '../support/until.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (existsSync(CLI) ? '' : 'dist is not built')

const TEXT = `version: 1
name: pncounts
nodes:
  n1: { services: [discard] }
  host: { kind: linux, exec: ['ip link set eth0 address 02:00:00:00:00:77'] }
  h2: { kind: linux }
links:
  - { endpoints: [n1, host], impair: { rate: 20mbit, delay: 3ms, limit: 8 } }
  - { endpoints: [host, h2], impair: { delay: 3ms } }
`
const MSS = 1448
const BYTES = 200 * MSS
/** Sends its data when that of the stack begins, so that no handshake meets a full queue. */
const PROGRAM = `const out = net.connect(9, process.argv[1])
net.createServer(one => one.once('data', () => out.write(Buffer.alloc(${BYTES}))).resume()).listen(5000)`
const ETHER_BYTES = 14

const headOf = ({ head, bytes }: PacketEntry): PacketHead =>
  new PacketHead(Buffer.from(head, 'base64'), bytes)
const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0)
/** TCP counts each segment of a GSO packet. */
const segmentsIn = (heads: readonly PacketHead[]): number =>
  sum(heads.filter(head => head.isTcp).map(head => Math.max(1, Math.ceil(head.payloadBytes / MSS))))

describe.skipIf(reason !== '')(titleWithSkipReason('counts of a lab in namespaces', reason), () => {
  let folder: ReturnType<typeof temporaryState>
  let lab: RunningLab
  const putnext = (...words: string[]) =>
    run('env', [`PUTNEXT_STATE_DIR=${folder.path}/s`, process.execPath, CLI, ...words])
  const ON_HOST = ['netns', 'exec', 'pncounts-host']
  const addressOf = (node: string): string =>
    outlineOf(lab.topology).nodes.find(({ name }) => name === node)!.addresses[0]!

  function kernelStatistics(): Record<string, number> {
    const [names, values] = run('ip', [...ON_HOST, 'grep', '^Tcp:', '/proc/net/snmp'])
      .text.split('\n')
      .map(line => line.split(' '))
    return Object.fromEntries(names!.map((name, at) => [name, Number(values![at])]))
  }

  /** @returns the IP packets that `putnext capture host` would write, in a list that grows */
  function captureHost(): PacketHead[] {
    const heads: PacketHead[] = []
    const onFrame = ({ bytes, length }: TappedFrame): void =>
      void heads.push(new PacketHead(Buffer.from(bytes.subarray(ETHER_BYTES)), length - ETHER_BYTES))
    const { index } = lab.links('host', control => control.get('eth0'))
    const namespace = lab.namespacePath('host')
    const tap = new PacketTap(lab.site.shim, { namespace, index, name: 'host', advice: {}, onFrame })
    onTestFinished(() => void tap.close())
    return heads
  }

  async function captureStack(client: ControlClient): Promise<() => PacketHead[]> {
    const chunks: Buffer[] = []
    const response = await client.capture({ stream: 'eth0' })
    response.on('data', chunk => chunks.push(chunk)).on('error', () => {})
    onTestFinished(() => void response.destroy())
    return () => readPcapng(Buffer.concat(chunks)).packets.map(one => new PacketHead(one.bytes, one.original))
  }

  beforeAll(() => {
    folder = temporaryState()
    writeFileSync(join(folder.path, 'lab.yaml'), TEXT)
    expect(putnext('lab', 'up', join(folder.path, 'lab.yaml'))).toMatchObject({ code: 0 })
    lab = new RunningLab(FEATURES, 'pncounts', shim!, join(folder.path, 's'))
  })

  afterAll(() => {
    putnext('lab', 'prune', '--all')
    folder.remove()
  })

  it('agree for a stack and for a kernel host with its own MAC address, on a link that drops', async () => {
    const [n1, host] = [new ControlClient(lab.directory.socket('n1')), addressOf('host')]
    const feed = new FollowedFeed(new NamespaceFeed(lab))
    await feed.one('mark', ({ node }) => node === 'host')
    await feed.one('plumbing', ({ node }) => node === 'n1')
    const [ofHost, ofStack] = [captureHost(), await captureStack(n1)]
    const shown = (node: string, isSent: boolean): PacketHead[] =>
      feed.all('packet').flatMap(one => (one.node === node && one.isSent === isSent ? headOf(one) : []))
    const senderOf = (node: string) =>
      feed.all('connection').findLast(one => one.node === node && /:(9|5000)$/.test(one.remote))

    const ping = (bytes: number): boolean =>
      run('ip', [...ON_HOST, 'ping', '-c1', '-W5', `-s${bytes}`, addressOf('n1')]).code === 0
    /** Once each list has the answer to a second ping, it has all earlier traffic. */
    async function settle(): Promise<void> {
      await until(() => ping(56))
      await passMarker(ping, bytes =>
        [shown('host', false), shown('n1', true), ofHost, ofStack()].every(heads =>
          heads.some(one => one.size === bytes + 28 && one.destination === host),
        ),
      )
    }

    async function count(): Promise<Record<string, Record<string, number>>> {
      await settle()
      const [kernel, stack] = [kernelStatistics(), (await n1.counters())['tcp']!]
      const timeline = new Timeline(outlineOf(lab.topology))
      timeline.add(feed.entries)
      const transfers = timeline
        .rows({ opened: [], kinds: ['packet'] })
        .events.flatMap(one => one.transfer ?? [])
      const resentBy = (node: string) => ({
        timeline: sum(transfers.map(one => (one.from.startsWith(node) ? one.retransmissions : 0))),
        connections: senderOf(node)!.retransmits,
      })
      const toHost = (heads: PacketHead[]): PacketHead[] =>
        heads.filter(one => one.isTcp && one.destination === host)
      const fromHost = (heads: PacketHead[]): PacketHead[] =>
        heads.filter(one => one.isTcp && one.source === host)
      return {
        'retransmitted by the host': { ...resentBy('host'), tcp: kernel['RetransSegs']! },
        'retransmitted by the stack': { ...resentBy('n1'), tcp: stack['retransmitted-segments']! },
        'sent by the host': {
          timeline: segmentsIn(shown('host', true)),
          // The link drops the host's packets as they arrive at the stack.
          capture: segmentsIn(fromHost(ofHost)),
          tcp: kernel['OutSegs']! + kernel['RetransSegs']!,
        },
        'sent by the stack': {
          timeline: segmentsIn(shown('n1', true)),
          capture: segmentsIn(toHost(ofStack())),
          tcp: stack['segments-out']!,
        },
        'received by the host': {
          timeline: toHost(shown('host', false)).length,
          capture: toHost(ofHost).length,
          tcp: kernel['InSegs']!,
        },
        'received by the stack': {
          timeline: segmentsIn(shown('n1', false)),
          capture: segmentsIn(fromHost(ofStack())),
        },
      }
    }

    const program = spawn('ip', [...ON_HOST, process.execPath, '-e', PROGRAM, addressOf('n1')], {
      stdio: 'ignore',
    })
    onTestFinished(() => void program.kill())
    await until(() => senderOf('host')?.state === 'ESTABLISHED')
    const { socket } = await n1.openStream({ to: host, toPort: 5000 })
    onTestFinished(() => void socket.on('error', () => {}).destroy())
    await until(() => senderOf('n1')?.state === 'ESTABLISHED')
    const before = await count()
    socket.write(Buffer.alloc(BYTES))
    await until(() => ['host', 'n1'].every(node => senderOf(node)!.acked >= BYTES))
    // A program that reads late causes an update of the window.
    for (const node of ['host', 'n1'])
      await feed.one('connection', one => one.node === node && one.received >= BYTES && one.unread === 0)

    for (const [what, totals] of Object.entries(await count())) {
      const grown = Object.entries(totals).map(
        ([source, total]) => [source, total - before[what]![source]!] as const,
      )
      const [, ofTimeline] = grown[0]!
      expect.soft(grown, what).toEqual(grown.map(([source]) => [source, ofTimeline]))
      expect.soft(ofTimeline, what).toBeGreaterThan(0)
    }
    expect(feed.all('gap')).toEqual([])
  })

  it("a host's tap has each datagram once or in a gap, while its link leaves and enters the cable", async () => {
    const tap = new HostTap(lab, 'host', -1)
    onTestFinished(() => tap.close())
    /** The tap reads nothing while this runs. Traffic on the loopback interface must not count. */
    function send(count: number): { shown: number; leftOut: number } {
      tap.take()
      const open = `exec 3>/dev/udp/${addressOf('host')}/9 4>/dev/udp/192.0.2.9/9`
      const script = `trap '' PIPE; ${open}; for ((i = 0; i < ${count}; i++)); do echo >&3; echo >&4; done; true`
      expect(run('ip', [...ON_HOST, 'bash', '-c', script]).code).toBe(0)
      const entries: EventEntry[] = [1, 2, 3, 4].flatMap(() => tap.take())
      return {
        shown: entries.filter(one => one.type === 'packet' && one.isSent && headOf(one).destinationPort === 9)
          .length,
        leftOut: sum(entries.map(one => (one.type === 'gap' ? one.count : 0))),
      }
    }
    // The other host drops the datagrams, and sends no errors.
    run('ip', ['-n', 'pncounts-h2', 'route', 'add', 'blackhole', '192.0.2.9'])
    const gateway = lab.topology.links[1]!.ends[1]!.addresses[0]!.split('/')[0]!
    run('ip', ['-n', 'pncounts-host', 'route', 'add', '192.0.2.9', 'via', gateway])
    const { controls } = new NamespaceFeed(lab)
    await controls.happen('clear host--h2')
    expect(send(3)).toEqual({ shown: 3, leftOut: 0 })
    await controls.happen('impair host--h2 loss=100%')
    expect(send(3)).toEqual({ shown: 3, leftOut: 0 })
    await controls.happen('impair host--h2 delay=3ms')
    const { shown, leftOut } = send(6_000)
    expect(leftOut).toBeGreaterThan(0)
    // The gap may also have a few frames of neighbour discovery.
    expect(shown + leftOut - 6_000).toSatisfy((more: number) => more >= 0 && more < 20)
  })
})
