// @module-tag long
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../../../entry/features.ts'
import { parseLab, readLab } from '../../../../entry/lab.ts'
import { eventText, readEvent } from '../../../../lab/file/events/events.ts'
import { randomStoreFaults } from './faults.ts'
import { randomPermanentFaults } from './permanent-faults.ts'
import { runCampaign } from './run.ts'

const STORES = readLab(
  fileURLToPath(new URL('../../../../../docs/examples/labs/stores.yaml', import.meta.url)),
)

describe('sim/campaign', () => {
  it('a seed stands for its faults, which a lab file can say, and for its run', async () => {
    const faults = randomStoreFaults(STORES, 7, 3_000)
    for (const fault of faults) {
      const [when = '', label = ''] = eventText(fault).split(/: (.*)/)
      expect(readEvent(FEATURES, when, label, STORES)).toEqual(fault)
      expect(fault.atMs + fault.forMs!).toBeLessThanOrEqual(3_000)
    }
    const result = await runCampaign(FEATURES, STORES, 1, { seconds: 1 })
    expect(result.problems).toEqual([])
    expect(result.history.length).toBeGreaterThan(20)
    expect(await runCampaign(FEATURES, STORES, 1, { seconds: 1 })).toEqual(result)
    expect((await runCampaign(FEATURES, STORES, 1, { seconds: 1, faults: [] })).trace).not.toBe(result.trace)
  })

  describe('faults that last', () => {
    const MESH = 'links: [a -- b, b -- c, c -- a, x -- a, x -- b, x -- c]'
    const labWith = (rest: string, electionMs = 500) => {
      const member = `{ services: { store: { directory: /s, replicated: true, electionMs: ${electionMs} } } }`
      const text = `version: 1\nname: x\nnodes: { a: ${member}, b: ${member}, c: ${member}, x: }\n${rest}`
      return parseLab('f', text, { mode: 'sim' })
    }
    const drawnFor = (lab: typeof STORES) =>
      Array.from({ length: 150 }, (_, seed) => randomPermanentFaults(lab, seed, 1_000)).flat()

    it.each([
      [MESH, 500, 50, ['a--b', 'b--c', 'c--a']],
      [MESH, 60_000, 300, ['a--b', 'b--c', 'c--a']],
      ['links: [a -- b, b -- c, c -- a, x -- a]', 500, 25, ['b--c']],
      ['links: [x -- a, a -- b, b -- c]', 3_000, 100, []],
      [`${MESH}\ndefaults: { link: { impair: { delay: 51ms } } }`, 500, 0, ['a--b', 'b--c', 'c--a']],
      [`${MESH}\ndefaults: { link: { impair: { loss: 5% } } }`, 500, 0, []],
    ])('stay within what a store must bear: %s, electionMs %i', (rest, electionMs, delayMs, cuts) => {
      const lab = labWith(rest, electionMs)
      const faults = drawnFor(lab)
      const delays = faults.map(({ options }) => Number.parseFloat(options['delay'] ?? '0'))
      expect(Math.max(...delays)).toBe(delayMs)
      const cut = faults.flatMap(({ action, targets }) => (action === 'cut' ? targets : []))
      expect([...new Set(cut)].sort()).toEqual(cuts)
      for (const fault of faults) {
        const [when = '', label = ''] = eventText(fault).split(/: (.*)/)
        expect(readEvent(FEATURES, when, label, lab)).toEqual(fault)
      }
    })

    it('cut no link if the clients run on the members', () => {
      const mesh = labWith('links: [a -- b, b -- c, c -- a, x -- a]')
      const lab = { ...mesh, nodes: mesh.nodes.slice(0, 3), links: mesh.links.slice(0, 3) }
      expect(new Set(drawnFor(lab).map(({ action }) => action))).toEqual(new Set(['impair', 'clock']))
    })

    it('leave no clock wrong in a lab with trust', () => {
      const stepsClocks = (rest: string): boolean =>
        drawnFor(labWith(rest)).some(one => one.action === 'clock')
      expect([stepsClocks(MESH), stepsClocks(`${MESH}\ntrust: true`)]).toEqual([true, false])
    })
  })

  it('a run waits for the workloads of the file', async () => {
    const text = `version: 1
name: x
nodes: { a: , b: }
links: [{ endpoints: [a, b], impair: { delay: 100ms, rate: 200kbit, limit: 10s } }]
events: [at 0s: iperf a b udp=yes rate=2mbit for=2s]`
    const lines: string[] = []
    const say = (line: string): void => void lines.push(line)
    const { seconds } = await runCampaign(FEATURES, parseLab('f', text, { mode: 'sim' }), 1, {
      seconds: 1,
      faults: [],
      log: say,
    })
    expect(lines.join('\n')).not.toContain('the lab ended before it')
    expect(seconds).toBeGreaterThan(10)
  })

  it.each(['loss: 40%', 'delay: 600ms', 'delay: 2s'])('a healthy lab passes with %s', async impair => {
    const text = `version: 1\nname: x\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {${impair}}}]`
    const { problems } = await runCampaign(FEATURES, parseLab('f', text, { mode: 'sim' }), 1, {
      seconds: 1,
    })
    expect(problems).toEqual([])
  })

  it('what does not come back is told: a link that the lab itself loses everything on', async () => {
    const lab = parseLab(
      'f',
      'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {loss: 100%}}]\n',
      { mode: 'sim' },
    )
    const { problems } = await runCampaign(FEATURES, lab, 1, { seconds: 1 })
    expect(problems).toEqual([
      'after the faults: no ping from a to b is answered',
      'after the faults: no ping from b to a is answered',
    ])
  })
})
