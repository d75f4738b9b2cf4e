// @module-tag long
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { FollowedFeed } from '../../../../../test/support/followed-feed.ts'
import { FEATURES } from '../../../../entry/features.ts'
import { parseLab, readLab } from '../../../../entry/lab.ts'
import type { Topology } from '../../../../lab/topology/topology.ts'
import { Timeline } from '../../../../tools/timeline/timeline.ts'
import { fastSimFeed } from '../../../../tools/view/sim-feed.ts'
import { runCampaign } from '../../lab/campaign/run.ts'
import { replayWatched } from './replay-timeline.ts'

const example = (name: string): Topology =>
  readLab(fileURLToPath(new URL(`../../../../../docs/examples/labs/${name}.yaml`, import.meta.url)))

const chain = (mode: string, events = '[]'): Topology =>
  parseLab('f', `version: 1\nname: x\nnodes: {a: , b: , c: }\nlinks: [a -- b, b -- c]\nevents: ${events}`, {
    mode,
  })

it('a simulation reports a number that came twice before the end, and sums up at the end', async () => {
  const counters = ['a', 'b'].map(
    name => `at 0s: count ${name} ${name} ${name === 'a' ? 'b' : 'a'} majority=no`,
  )
  const text = `version: 1\nname: x\ndefaults: {node: {services: {store: {directory: d}}}}\nnodes: {a: , b: }
links: [a -- b]\nevents: [at 0s: cut a--b, ${counters.join(', ')}]`
  const feed = new FollowedFeed(fastSimFeed(FEATURES, parseLab('f', text, { mode: 'sim' }), 2))
  await feed.ended
  expect(feed.all('finding').map(({ us, text, isProblem }) => [us < 2e6, isProblem, text])).toEqual([
    [true, true, 'a, b counted in a, b: 2 numbers, 1 of them twice: 1'],
    [false, true, 'a, b counted in a, b: 4 numbers, 2 of them twice: 1, 2'],
  ])
})

describe('the story of a simulation', () => {
  const textsOf = async (topology: Topology, seconds: number): Promise<string[]> => {
    const feed = new FollowedFeed(fastSimFeed(FEATURES, topology, seconds))
    await feed.ended
    return [...feed.all('mark'), ...feed.all('finding')].map(({ text }) => text)
  }

  it('begins with the start of its nodes', async () => {
    const texts = await textsOf(example('attacks/6-altered-module'), 0.1)
    expect(texts).toContain('loads size-guard.mjs, and checks no signature')
  })

  it('has the fate of pings, and one name for a call on both sides', async () => {
    const events = '[at 0s: ping a b, at 0s: call b c, at 500ms: cut a--b for=1s]'
    const texts = await textsOf(chain('sim', events), 3.5)
    expect(texts.filter(text => /^(ping|call) /.test(text)).map(text => text.split(',')[0])).toEqual([
      ...['ping a -> b is answered', 'ping a -> b gets no answer', 'ping a -> b is answered'],
      ...['ping a -> b: 3 of 4 answered', 'call b -> c: 4 of 4 answered'],
    ])
    expect(new Set(texts.flatMap(text => text.match(/\S*NULL/) ?? []))).toEqual(new Set(['RPCBPROC_NULL']))
  })
})

it('pings and calls end when they are stopped, and the map knows which pings run', async () => {
  const events = '[at 0s: ping a b, at 0s: ping a c, at 0s: call a b for=500ms, at 1500ms: stop-ping a b]'
  const feed = fastSimFeed(FEATURES, chain('sim', events), 3.5)
  const timeline = new Timeline(feed.outline)
  await feed.run(entries => timeline.add(entries), new AbortController().signal)
  const sums = timeline.latestFindings().flatMap(({ text }) => text.match(/.*: \d+ of/) ?? [])
  expect(sums).toEqual(['ping a -> b: 2 of', 'ping a -> c: 4 of', 'call a -> b: 1 of'])
  expect(timeline.moment().nodes['a']!.pings).toEqual(['c'])
})

it('a replay is the same run, and opens at the operation that cannot be explained', async () => {
  const topology = example('stores')
  const first = await runCampaign(FEATURES, topology, 1, { seconds: 0.3 })
  const wrong = first.history.findLast(({ type, f }) => type === 'ok' && f === 'read')!
  const history = first.history.map(event => (event === wrong ? { ...event, value: 'never written' } : event))
  const { timeline, opening, trace } = await replayWatched(FEATURES, topology, { ...first, history }, 0.3)
  expect(trace).toBe(first.trace)
  expect(opening.filter).toEqual({ key: wrong.key })
  const [operation, finding] = [1, 0].map(back => timeline.why(opening.selected! - back)!.event)
  expect(finding).toMatchObject({
    isProblem: true,
    key: wrong.key,
    text: expect.stringContaining('never written'),
  })
  expect(operation).toMatchObject({
    key: wrong.key,
    text: expect.stringContaining(`client ${wrong.process} has done`),
  })
})
