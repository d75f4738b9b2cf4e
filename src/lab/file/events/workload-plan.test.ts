import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab } from '../../../entry/lab.ts'
import type { SizeTable } from '../../../node/flows/orders.ts'
import { plannedFlows } from '../../../node/flows/schedule.ts'
import type { WorkloadPlan } from '../../flows/plan.ts'
import type { LabFileOptions } from '../lab-file.ts'
import { readEvent } from './events.ts'
import { unknownNames } from './workload-names.ts'
import { meanBytes, planWorkload, workloadMs } from './workload-plan.ts'

const HEAD =
  'version: 1\nname: x\nethernet: true\nnodes: {a: , b: , n1..4: , pc: {kind: linux}, sw: {kind: switch}}\n'
const lab = parseLab('lab.yaml', HEAD)
const plan = (words: string): WorkloadPlan => planWorkload(readEvent(FEATURES, 'at 0s', words, lab), lab)

function plansOf(events: readonly string[], options?: LabFileOptions): WorkloadPlan[] {
  const topology = parseLab('lab.yaml', `${HEAD}events: [${events.map(one => `at 0s: ${one}`)}]`, options)
  return topology.events!.map(event => planWorkload(event, topology))
}

/** Each flow as `sender>receiver@ms`. */
const flowsOf = ({ senders, receivers, schedule }: WorkloadPlan): string =>
  [...plannedFlows(schedule)]
    .map(({ sender, receiver, startUs }) => `${senders[sender]}>${receivers[receiver]}@${startUs / 1_000}`)
    .join(' ')

describe('the plan of a workload', () => {
  it.each([
    ['iperf a b', 'a>b@0', 1_000],
    ['flows n1..3 b size=1KiB', 'n1>b@0 n2>b@0 n3>b@0', 0],
    ['flows a b,n1..2 for=2s', 'a>b@0 a>n1@0 a>n2@0', 2_000],
    ['flows n1..2 n3..4 count=3 for=2s', 'n1>n3@0 n2>n4@0 n1>n3@0', 2_000],
    ['flows n1..2 n1..3 pairs=all size=8', 'n1>n2@0 n1>n3@0 n2>n1@0 n2>n3@0', 0],
    ['flows n1..2 b every=5s for=60s', 'n1>b@0 n2>b@5000', 60_000],
    ['flows a b every=70ms size=1 KiB for=210ms', 'a>b@0 a>b@70 a>b@140', 210],
    ['flows a b count=3 every=5min size=1KiB', 'a>b@0 a>b@300000 a>b@600000', 600_000],
    ['flows a b count=1 every=5s for=1s warmup=0', 'a>b@0', 1_000],
  ])('%s', (words, flows, lastsMs) => {
    expect([flowsOf(plan(words)), workloadMs(plan(words))]).toEqual([flows, lastsMs])
  })

  it('has the settings of its options', () => {
    expect(
      plan('flows a b udp=yes rate=1mbit datagram=1000 spacing=poisson dscp=AF41 for=9s warmup=2s port=7'),
    ).toMatchObject({
      port: 7,
      settings: {
        transport: 'udp',
        bitsPerSecond: 1e6,
        datagramBytes: 1_000,
        isPoisson: true,
        dscp: 34,
        warmupUs: 2e6,
      },
    })
    expect(
      plan('flows a b size=1MB arrivals=30/min count=9 timeout=3s window=8KiB congestion=reno dscp=46'),
    ).toMatchObject({
      timeoutMs: 3_000,
      schedule: { count: 9, gapUs: 2e6, isPoisson: true, forUs: null, sizes: 1e6 },
      settings: { windowBytes: 8_192, congestion: 'newreno', dscp: 46, countsFromHandshake: false },
    })
    expect(plan('iperf a b').settings.countsFromHandshake).toBe(true)
  })

  it.each([1, 3])('takes the end of a range from a variable: %i', n => {
    const text = 'version: 1\nname: x\nvariables: {n: 2}\nnodes: {s1..$n: , r: }\nlinks: [s1..$n -- r]\n'
    const events = 'events: [at 0s: flows s1..$n r count=$n size=8]'
    const topology = parseLab('lab.yaml', text + events, { variables: { n: String(n) } })
    const { senders, schedule } = planWorkload(topology.events![0]!, topology)
    expect([topology.links.length, senders.length, schedule.count]).toEqual([n, n, n])
  })

  it('draws its arrivals from the seed, whatever its settings and the other events are', () => {
    const short = 'flows a b size=1KiB arrivals=10/s for=1s'
    const [first, twin] = plansOf([short, short]).map(flowsOf)
    expect(twin).not.toBe(first)
    expect(flowsOf(plansOf([short], { seed: 2 })[0]!)).not.toBe(first)
    const others = ['flows a b for=1s', short.replace('a b', 'b a'), `${short} congestion=bbr name=x`]
    expect(flowsOf(plansOf(others)[2]!)).toBe(first)
  })

  it('has the mean of the sizes that it draws', () => {
    const sizes = JSON.parse('[[0, 0.1], [4, 0.2], [20, 0.7], [20, 0.9], [30, 1]]') as SizeTable
    const schedule = { ...plan('flows a b size=8 count=50000').schedule, sizes }
    const sum = [...plannedFlows(schedule)].reduce((total, { bytes }) => total + bytes!, 0)
    expect(meanBytes(sizes)).toBeCloseTo(0.2 * 8 + 0.5 * 12.5 + 0.2 * 20 + 0.1 * 25, 9)
    expect(sum / 50_000).toBeCloseTo(meanBytes(sizes), 1)
  })
})

describe('a workload is refused', () => {
  it.each([
    ['iperf n1..2 b', 'for n1..2, use the event "flows"'],
    ['iperf a b size=1MB', 'iperf takes no "size": use the event "flows"'],
    ['flows n1 n2 b size=8', 'name the senders and then the receivers'],
    ['flows n1..5 b size=8', 'there is no node "n5"'],
    ['flows n1..0 b size=8', 'a range counts upwards'],
    ['flows a, b size=8', 'is not a list of nodes'],
    ['flows n1,n1..2 b size=8', 'n1 is twice'],
    ['flows a b,sw size=8', 'sw is a switch'],
    ['flows n1..3 a,b size=8', '3 senders do not pair with 2 receivers'],
    ['flows n1..3 n2 size=8', 'n2 would send to itself'],
    ['flows a a size=8 pairs=all', 'a would send to itself'],
    ['flows a b,pc size=8 transport=mine', 'pc is a kernel host'],
    ['flows a b size=8 warmpu=1s', 'did you mean "warmup"?'],
    ['flows a b size=8 size=9', '"size" is given twice'],
    ['flows a b size=3', '"3" is not a size from 8 bytes'],
    ['flows a b size=8 count=0', '"0" is not a number of flows'],
    ['flows a b size=8 count=1000001', 'from 1 to 1000000'],
    ['flows a b size=8 arrivals=200 for=1s', 'write "arrivals=200/s"'],
    ['flows a b size=8 load=50% for=1s', 'write "load=5mbit"'],
    ['flows a b size=8 dscp=64', 'write "dscp=ef"'],
    ['flows a b size=8 port=0', 'is not a port'],
    ['flows a b size=8 pairs=some', 'write all'],
    ['flows a b', 'a flow needs a duration or a size'],
    ['flows a b for=0s', 'needs some time'],
    ['flows a b size=8 for=1s', 'a flow has a size or a duration'],
    ['flows a b for=1s timeout=1s', '"timeout" is for flows with a size'],
    ['flows a b size=8 every=1s load=1mbit for=9s', '"every" and "load" exclude each other'],
    ['flows a b size=8 arrivals=1/s', 'the arrivals need an end'],
    ['flows a b load=1mbit for=1s', '"load" needs the sizes'],
    ['flows a b arrivals=9/s for=1s', 'flows without a size last until the end'],
    ['flows a b for=1s warmup=1s', 'the warm-up leaves nothing to measure'],
    ['flows n1..2 b size=8 warmup=1ms', 'no flow would start after the warm-up'],
    ['flows a b size=8 every=2s for=4s warmup=3s', 'no flow would start after the warm-up'],
    ['flows a b size=8 arrivals=1/min for=1s', 'less than one flow would start'],
    ['flows a b size=8 load=1gbit for=1s', 'about 15625000 flows would start'],
    ['flows a b count=11 every=0.07s for=0.7s', 'only 10 of 11 flows would start'],
    ['flows a b for=1s transport=udp', 'write "udp=yes"'],
    ['flows a b for=1s spacing=even', '"spacing" is for UDP'],
    ['flows a b for=1s udp=yes', 'UDP needs a sending rate'],
    ['flows a b udp=yes rate=1mbit size=8', 'UDP flows have a duration'],
    ['flows a b udp=yes rate=1mbit for=1s window=8KiB', '"window" has no effect on UDP'],
    ['flows a b udp=yes rate=1mbit for=1s arrivals=9/s', 'spacing=poisson'],
    ['flows a b udp=yes rate=1mbit for=1s datagram=15', 'a size from 16 to 65507 bytes'],
  ])('%s', (words, message) => {
    expect(() => plan(words)).toThrow(message)
  })

  it('if a node lacks its congestion control or its transport', async () => {
    const events =
      'at 0s: heal, at 0s: flows n1..2 b size=8 congestion=x, at 0s: flows a b size=8 transport=y'
    expect(await unknownNames(FEATURES, parseLab('lab.yaml', `${HEAD}events: [${events}]`))).toEqual([
      null,
      expect.stringContaining('flows: n1 has no congestion control named "x"'),
      expect.stringContaining('flows: a has no transport named "y"'),
    ])
  })
})
