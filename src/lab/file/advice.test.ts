import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import type { LabFileOptions } from './lab-file.ts'

const FILE = `version: 1
name: t
routing: shortest
nodes: { a: { ports: ["8080:80"] }, b: { kind: linux } }
links:
  - { name: main, endpoints: [a, b], impair: { delay: 1ms }, from: { a: { impair: { rate: 1mbit } } } }
  - { name: lte, endpoints: [a, b] }
`
const withEvent = (event: string): string => `${FILE}events:\n  - at 1s: ${event}`

function warningsOf(text: string): string {
  const reported: string[] = []
  parseLab('f', text, { warn: one => void reported.push(one) })
  return reported.join('\n')
}

it('a running lab keeps its port offset until another is given', () => {
  const read = (options: LabFileOptions) => parseLab('f', FILE, { name: 'two', ...options })
  const first = read({ portOffset: 100 })
  const running = (name: string) => (name === 'two' ? first : null)
  expect(read({ running })).toEqual(first)
  expect(read({ running, portOffset: 0 })).toEqual(read({}))
})

it.each([
  ['main loss=1%', /^f:9:.*main loses its delay, rate; add keep=yes/],
  ['main from=b loss=1%', /loses its delay;/],
  ['main keep=yes loss=1%', /^$/],
  ['main delay=0ms rate=0', /^$/],
  ['lte loss=1%', /^$/],
])('impair %s warns of just the values that it drops', (words, warning) => {
  expect(warningsOf(withEvent(`impair ${words}`))).toMatch(warning)
})

const FORWARD_CHAIN =
  'filter: "table inet f { chain c { type filter hook forward priority 0; policy drop; }; }"'
it.each(['modules: [capture]', FORWARD_CHAIN, 'autopush: { tun: [capture] }'])(
  'does not warn of a router with %s, since its stack forwards',
  keys => {
    expect(
      warningsOf(`version: 1\nname: t\nnodes: { a: , b: , r: { ${keys} } }\nlinks: [a -- r, r -- b]`),
    ).toBe('')
  },
)

it('warns of a burst that is less than a packet', () => {
  expect(warningsOf(FILE.replace('1mbit', '1mbit, burst: 4'))).toContain('use lossBurst')
})

it.each([
  ['down main', 'sim', 'did you mean "cut"?'],
  ['cut b--a', 'sim', 'choose one: main, lte'],
  ['impair main queue=fq_codel', 'sim', 'keep=yes'],
  ['iperf a b transport=sr', 'netns', 'b is a kernel host'],
  ['iperf a b udp=yes', 'sim', 'add "rate=2mbit"'],
  ['iperf a b udp=yes rate=1mbit congestion=bbr', 'sim', '"congestion" has no effect on UDP'],
  ['iperf a b window=1KiB', 'sim', 'from 4KiB to 64MiB'],
  ['iperf a b for=0s', 'sim', 'write "for=10s"'],
  ['ping a b timeout=2min', 'sim', 'write "timeout=5s"'],
])('refuses "%s" in mode %s with advice', (event, mode, advice) => {
  expect(() => parseLab('f', withEvent(event), { mode })).toThrow(advice)
})
