import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { describeImpairOptions, parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { IMPAIR_PRESETS } from '../../stack/module/impair/impair-presets.ts'
import type { LabLink, Topology } from '../topology/topology.ts'
import { readEvent } from './events/events.ts'
import { plainEvents } from './events/plain-events.ts'
import { impairOf, withImpairment } from './impairments.ts'

const labWith = (link: string): Topology =>
  parseLab('x', `version: 1\nname: x\nnodes: { a: {}, b: {} }\nlinks: [{ endpoints: [b, a], ${link} }]`)
const directions = (link: LabLink): unknown[] => ['b', 'a'].map(node => impairOf(link, node))
const UP = { delay: '75ms', rate: '750kbit', limit: '250ms' }
const DOWN = { ...UP, rate: '1600kbit' }

describe('presets', () => {
  it("give a link's first node the upload, and yield to other values", () => {
    expect(directions(labWith('impair: { preset: slow-4g }').links[0]!)).toEqual([UP, DOWN])
    const { links } = labWith('impair: { preset: slow-4g, loss: 1% }, from: { a: { impair: { rate: 0 } } }')
    expect(directions(links[0]!)).toEqual([
      { ...UP, loss: '1%' },
      { delay: '75ms', loss: '1%', rate: 0 },
    ])
  })

  it('replace the delay and the rate that an event would keep', () => {
    const lab = labWith('impair: { delay: 1ms, rate: 1gbit, loss: 1% }')
    const state = { links: lab.links, cuts: [], partition: null, nodes: {} }
    const [event] = plainEvents(
      readEvent(FEATURES, 'at 1s', 'impair b--a slow-4g keep=yes', lab),
      lab,
      () => state,
    )
    expect(directions(withImpairment(lab.links[0]!, event!.options))).toEqual([
      { ...UP, loss: '1%' },
      { ...DOWN, loss: '1%' },
    ])
  })

  it('serve the module, whose upload is out', () => {
    expect(describeImpairOptions(parseImpairOptions({ preset: 'DSL', delay: '5ms' }))).toMatchObject({
      out: { delay: '5ms', rate: '384000bit', limit: '250ms' },
      in: { delay: '5ms', rate: '1500000bit', limit: '250ms' },
    })
  })

  it('have queues of 8 packets or more, and of less than a second', () => {
    for (const preset of Object.keys(IMPAIR_PRESETS)) {
      const { rate, queueTime } = parseImpairOptions({ preset }).out
      expect((rate * queueTime) / 8e6).toBeGreaterThanOrEqual(8 * 1_500)
      expect(queueTime).toBeLessThan(1e6)
    }
  })

  it('are listed for an unknown name', () => {
    const listed = /"5g" is no preset; .* slow-4g, 2g, /
    expect(() => labWith('impair: { preset: 5g }')).toThrow(listed)
    expect(() => readEvent(FEATURES, 'at 1s', 'impair b--a 5g keep=yes', labWith('mtu: 1500'))).toThrow(
      listed,
    )
  })
})
