import { expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { InprocLab, parseLab } from '../../entry/lab.ts'
import { startLab } from '../../entry/sim.ts'
import { readFault } from '../kinds/read-fault.ts'
import { playableEvents } from '../play/play.ts'
import { simulateLab } from '../sim/lab.ts'
import { refuseIgnored } from './ignored.ts'
import type { Topology } from './topology.ts'

const labOf = (text: string, mode = 'sim'): Topology =>
  parseLab('l.yaml', `version: 1\nname: l\n${text}`, { mode })
const PAIR = 'nodes: {a: , b: }\nlinks: [a -- b]\n'
const HOST = 'nodes: {a: {kind: linux}, b: }\nlinks: [a -- b]\n'
const linkWith = (impair: string): string =>
  `nodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {${impair}}}]\n`

it.each([
  ['nodes: {a: {processors: 2}}', 'sim', /^l.yaml:3:\d+: nodes.a.processors: .* needs --mode netns$/],
  ['nodes: {a: {ipc: true}}', 'sim', /nodes.a.ipc: has no effect in mode sim/],
  ['nodes: {a: {services: {files: {directory: .}}}}', 'sim', /^l.yaml:3:\d+: nodes.a.services.files: /],
  [`${HOST}events: [at 0s: ping a b]`, 'inproc', /^l.yaml:3:\d+: nodes.a.kind: is a kernel host/],
  [`${PAIR}events: [at 0s: clock a speed=2]`, 'netns', /^l.yaml:5:\d+: events.*"clock" cannot be played/],
  [`${PAIR}events: [at 0s: impair a--b burst=9kb]`, 'sim', /^l.yaml:5:.*burst does nothing without rate/],
  [linkWith('gap: 3'), 'netns', /^l.yaml:4:.*gap does nothing without reorder/],
])('refuses to play %j in mode %s, unless the file accepts that', (text, mode, message) => {
  expect(() => refuseIgnored(labOf(text, mode), true)).toThrow(message)
  for (const word of ['ignored', 'skipped']) refuseIgnored(labOf(`${text}\nexpect: [${word}]`, mode), true)
})

it.each([
  ['nodes: {a: {offload: false, ipc: false}}', 'sim'],
  [HOST, 'sim'],
  [`${PAIR}events: [at 0s: impair a--b delay=1ms jitterReorder=false]`, 'sim'],
  [`${HOST}events: [at 0s: ping a b]`, 'inproc'],
  [`${PAIR}events: [at 0s: clock a speed=2]`, 'netns'],
  [`${linkWith('burst: 9kb')}defaults: {link: {impair: {rate: 1mbit}}}`, 'sim'],
  [`${linkWith('rate: 1mbit')}defaults: {link: {impair: {burst: 9kb}}}`, 'sim'],
  [`${linkWith('burst: 9kb')}events: [at 1s: impair a--b keep=yes rate=1mbit]`, 'sim'],
  [`${linkWith('delay: 5')}variables: {x: 1}`, 'sim'],
  ['nodes: {a: {kind: linux, services: [], modules: []}, b: {kind: linux, services: {}}}', 'netns'],
])('starts %j in mode %s', (text, mode) => refuseIgnored(labOf(text, mode)))

it('is asked by every start and play of the API', async () => {
  const error = { code: 'ERR_BAD_CONFIG', hint: expect.stringContaining('expect: [ignored]') }
  const playing = `${HOST}events: [at 0s: ping a b]`
  await expect(startLab({ nodes: { a: { offload: true } } })).rejects.toMatchObject(error)
  await expect(InprocLab.start(labOf('nodes: {a: {processors: 2}}', 'inproc'))).rejects.toMatchObject(error)
  await expect(simulateLab(FEATURES, labOf(playing))).rejects.toMatchObject(error)
  expect(() => playableEvents(FEATURES, labOf(playing, 'inproc'))).toThrow('is a kernel host')
})

it('leaves accepted settings out of the verdict', async () => {
  const text = 'nodes: {a: {offload: true, services: {files: {directory: .}}}}\nexpect: [ignored]'
  expect((await simulateLab(FEATURES, labOf(text), { seconds: 1 })).verdict.deviations).toEqual([])
})

it('refuses a fault whose value cannot act', () => {
  expect(() => readFault(FEATURES, 'impair a--b burst=9kb', labOf(PAIR))).toThrow(
    'burst does nothing without rate',
  )
  readFault(FEATURES, 'impair a--b burst=9kb rate=1mbit', labOf(PAIR))
})

it.each(['ping b a', 'iperf a b', 'flows b a for=1s'])(
  'refuses "%s" beside a replaced host, as in a file',
  what => {
    expect(() => readFault(FEATURES, what, labOf(HOST))).toThrow(
      /^l.yaml:3:\d+: nodes.a.kind: is a kernel host/,
    )
    for (const lab of [labOf(`${HOST}expect: [ignored]`), labOf(HOST, 'netns'), labOf(PAIR)])
      readFault(FEATURES, what, lab)
    readFault(FEATURES, 'cut a--b', labOf(HOST))
  },
)

it('runs the nodes of a lab whose lone value an event completes', async () => {
  const text = `${linkWith('burst: 9kb')}events: [at 1s: impair a--b keep=yes rate=1mbit]`
  expect((await simulateLab(FEATURES, labOf(text), { seconds: 2 })).verdict.deviations).toEqual([])
})
