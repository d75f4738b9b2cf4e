/** A recording, written by hand, that has each state of the map and each kind of box of the plumbing. */

import type {
  FaultEntry,
  Outline,
  PlumbingEntry,
  PlumbingInstance,
  PlumbingStream,
  TimelineEntry,
} from '../../src/node/watch/entries.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import type { PageSource } from '../../src/tools/view/service/page-source.ts'

export const ODD_NAME = '<img src=x onerror=alert(1)>'

const LEAVES = ['n1', 'n2', 'n3', ODD_NAME]

const OUTLINE: Outline = {
  ...{ name: 'office', mode: 'sim' },
  nodes: [...LEAVES, 's1'].map((name, i) => ({
    ...{ name, addresses: [`10.0.0.${i + 1}`], services: i < 3 ? ['store'] : [] },
    kind: i < 3 ? 'stack' : i === 3 ? 'linux' : 'switch',
  })),
  links: LEAVES.map(name => ({
    ...{ name: `${name}--s1`, kind: 'pair', impair: null },
    ends: [name, 's1'].map(node => ({ node, interfaces: [node === 's1' ? name : 'eth0'] })),
  })),
}

/** The plumbing of n1 after some seconds of steady traffic. */
function plumbingAt(seconds: number): PlumbingEntry {
  const stream = (name: string, under: string | null, labels: string[], rate = 0): PlumbingStream => {
    const queue = { bytes: 0, full: false, messages: rate * seconds }
    const instances = ['head', ...labels].map(
      (label, i): PlumbingInstance => ({
        ...{ label, module: label, kind: i === 0 ? 'head' : i === labels.length ? 'driver' : 'module' },
        ...{ counters: {}, settings: null, read: queue, write: queue },
        copied: i === 0 && under === null ? { edge: 200 * queue.messages } : {},
        ...(label === 'impair' && {
          counters: { dropped: 7 },
          settings: { note: ODD_NAME },
          write: { ...queue, bytes: 65_536, full: true },
        }),
        ...(label === 'rpcmod' && { read: { ...queue, bytes: 4_096 } }),
      }),
    )
    return { name, under, error: null, instances }
  }
  const streams = [
    stream('tcp:10.0.0.1:7400-10.0.0.2:40222', null, ['rpcmod', 'tcp'], 50),
    ...[80, 443, 7400].map(port => stream(`tcp:*:${port}`, null, ['tcp'])),
    ...['udp-control', 'udp'].map(name => stream(name, null, ['udp'])),
    ...[stream('ip-tcp', 'tcp', ['ip'], 50), stream('ip-udp', 'udp', ['ip'])],
    ...[stream('lo', 'ip', ['loop']), stream('eth0', 'ip', ['impair', 'wire'], 50)],
  ]
  return {
    type: 'plumbing',
    node: 'n1',
    us: seconds * 1e6,
    streams,
    more: 0,
    copied: { edge: 10_000 },
    modules: [],
  }
}

const samplesAt = (seconds: number): TimelineEntry[] => [
  plumbingAt(seconds),
  {
    ...{ type: 'counts', node: 'n1', link: 'eth0', us: seconds * 1e6 },
    ...{ packets: 50 * seconds, bytes: 10_000 * seconds, lost: 2 * seconds, queued: 0 },
  },
]

const fault = (action: string, target: string, options = {}): FaultEntry => ({
  type: 'fault',
  us: 1e6,
  action,
  targets: [target],
  options,
})

export function recordedLab(): PageSource {
  const timeline = new Timeline(OUTLINE)
  timeline.add([
    ...samplesAt(0),
    { type: 'mark', node: 'n1', us: 0, kind: 'election', text: 'leads', role: ['store', 'leader'] },
    ...samplesAt(1),
    ...[fault('kill', 'n2'), fault('pause', 'n3'), fault('impair', 'n1--s1', { delay: '20ms' })],
    ...[fault('cut', 'n2--s1'), fault('cut', 'n3--s1', { from: 'n3' })],
  ])
  return { timeline, controls: null, origin: 'a test' }
}
