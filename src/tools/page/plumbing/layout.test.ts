import { describe, expect, it } from 'vitest'
import type { PlumbingInstance, PlumbingStream } from '../../../node/watch/entries.ts'
import { layOutPlumbing, type PlumbingLayout } from './layout.ts'
import { wholeBlocks } from './pcapng.ts'
import { readOptions } from './words.ts'

/** @param labels - of the modules and the driver */
function stream(name: string, under: string | null, labels: string[], messages = 0): PlumbingStream {
  const queue = { bytes: 0, full: false, messages }
  const instances = ['head', ...labels].map(
    (label, i): PlumbingInstance => ({
      ...{ label, module: label, kind: i === 0 ? 'head' : i === labels.length ? 'driver' : 'module' },
      ...{ counters: {}, settings: null, read: queue, write: queue, copied: {} },
    }),
  )
  return { name, under, error: null, instances }
}

const STACK = [
  stream('ip-control', null, ['ip']),
  stream('tcp', null, ['tcp']),
  stream('ip-tcp', 'tcp', ['ip']),
  stream('ip-udp', 'udp', ['hop', 'ip']),
  stream('lo', 'ip', ['loop']),
  stream('eth0', 'ip', ['impair', 'wire']),
]

/** The titles of the boxes, row by row. */
const rowsOf = ({ boxes }: PlumbingLayout): string[] =>
  [...new Set(boxes.map(({ y }) => y))]
    .sort((a, b) => a - b)
    .map(y =>
      boxes
        .filter(box => box.y === y)
        .sort((a, b) => a.x - b.x)
        .map(({ title }) => title)
        .join(', '),
    )

describe('the layout of the plumbing', () => {
  it('draws the ports of a trunk between it and the driver of their links', () => {
    const vlans = ['red', 'blue'].flatMap(name => [
      { ...stream(name, 'ip', ['vlan']), over: null },
      { ...stream(`${name}@eth1`, 'vlan', ['trunk']), over: 'trunk' },
    ])
    const { boxes, joints } = layOutPlumbing([...STACK, stream('eth1', 'trunk', ['tun']), ...vlans])
    const [vlan, trunk] = ['vlan', 'trunk'].map(name => boxes.find(({ id }) => id === `multiplexor ${name}`)!)
    const ports = joints.filter(one => one.stream?.name.includes('@'))
    const between = [vlan!.y + vlan!.height / 2, trunk!.y - trunk!.height / 2]
    expect(ports.map(({ top, bottom }) => [top, bottom])).toEqual([between, between])
    expect(ports.map(({ x }) => Math.abs(x - vlan!.x) < vlan!.width / 2)).toEqual([true, true])
    expect(ports[0]!.x).not.toBe(ports[1]!.x)
  })

  it('has heads on top and drivers at the bottom, and each joint ends at two boxes', () => {
    const layout = layOutPlumbing([
      ...STACK,
      stream('c', null, ['rpcmod', 'tcp']),
      stream('u', null, ['udp']),
    ])
    expect(rowsOf(layout)).toEqual(['head', 'rpcmod, head', 'tcp, udp', 'hop', 'ip', 'impair', 'loop, wire'])
    const boxAt = (x: number, y: number): string | undefined =>
      layout.boxes.find(box => Math.abs(box.x - x) < box.width / 2 && Math.abs(box.y - y) === box.height / 2)
        ?.title
    expect(layout.joints.map(({ x, top, bottom }) => `${boxAt(x, top)}>${boxAt(x, bottom)}`).join(' ')).toBe(
      'head>rpcmod rpcmod>tcp tcp>ip head>udp udp>hop hop>ip ip>loop ip>impair impair>wire',
    )
  })

  it("keeps a link whose driver is a user's multiplexor among the links, and draws its lower links beside them", () => {
    const bond = [{ ...stream('bond0', 'ip', ['bond']), over: null }, stream('eth1', 'bond', ['tun'])]
    expect(rowsOf(layOutPlumbing([...STACK, ...bond])).slice(-3)).toEqual([
      'ip, bond',
      'impair, tun',
      'loop, wire, bond',
    ])
  })

  it('collapses many connections, but for the busiest and the chosen one', () => {
    const all = Array.from({ length: 40 }, (_, i) => stream(`c${i}`, null, ['tcp'], i === 30 ? 900 : 1))
    const heads = layOutPlumbing([...STACK, ...all], 'c7').boxes.filter(
      ({ kind }) => kind === 'head' || kind === 'more',
    )
    expect(heads.map(({ streams }) => (streams.length > 1 ? streams.length : streams[0]!.name))).toEqual([
      'c7',
      'c30',
      38,
    ])
  })

  it('draws streams of the same name, and streams without a multiplexor', () => {
    const { boxes, joints } = layOutPlumbing([
      stream('a', null, ['hop', 'null']),
      stream('a', null, ['hop', 'null']),
    ])
    expect(new Set([...boxes, ...joints].map(({ id }) => id)).size).toBe(10)
  })
})

it('reads options as the command line does', () => {
  expect(readOptions(' delay=10ms  every=3 a=b=c')).toEqual({
    options: { delay: '10ms', every: 3, a: 'b=c' },
  })
  expect(() => readOptions('every')).toThrow('"every" is not key=value')
})

it('leaves out the block in which a capture was stopped', () => {
  const file = Uint32Array.of(0x0a0d0d0a, 16, 0x1a2b3c4d, 16, 6, 12, 12, 6, 32, 0, 0)
  expect(wholeBlocks(file.buffer)).toEqual({ bytes: 28, packets: 1 })
})
