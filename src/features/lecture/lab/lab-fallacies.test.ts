// @module-tag long
/** Each lab of docs/examples/labs/fallacies: the program that believes the sentence breaks, ours does not, and the story has the figures. */

import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { sectionsOf } from '../../../../test/support/handouts.ts'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab, readLab } from '../../../entry/lab.ts'
import { simulateLab } from '../../../lab/sim/lab.ts'
import { FALLACIES } from './events.ts'
import type { BeliefReport, BeliefReports } from './lab-fallacies.ts'

const FOLDER = fileURLToPath(new URL('../../../../docs/examples/labs/fallacies/', import.meta.url))
const SECTIONS = sectionsOf('fallacies')

async function story(name: string, seed?: number): Promise<BeliefReport & { said: string[] }> {
  const messages: string[] = []
  const lab = readLab(`${FOLDER}${name}.yaml`, seed === undefined ? {} : { seed })
  // The attacks in the lab of the fourth fallacy have tests of their own.
  const events = lab.events!.filter(({ action }) => action !== 'attack')
  const { beliefs } = await simulateLab<BeliefReports>(
    FEATURES,
    { ...lab, events },
    { say: line => messages.push(line) },
  )
  expect(beliefs).toHaveLength(1)
  // The handout has the story of the file as it is.
  if (seed === undefined)
    expect(SECTIONS.get(name)).toContain(`${name}.yaml\n...\n${messages.slice(2).join('\n')}\n...`)
  return { ...beliefs[0]!, said: messages }
}

describe('the fallacies of distributed computing', () => {
  it('has a lab for each', () => {
    const labs = readdirSync(FOLDER).map(file => file.replace(/^\d-(.*)\.yaml$/, '$1'))
    expect(labs).toEqual(Object.keys(FALLACIES))
  })

  it('shows teachers both programs as they are', () => {
    expect(SECTIONS.size).toBe(8)
    const unindented = (code: string): string => code.replace(/^ +/gm, '').trim()
    for (const [name, section] of SECTIONS) {
      const file = name.replace(/^\d-(.*)$/, '$1.ts')
      expect(section).toContain(`src/distributed/lecture/fallacies/${file})`)
      const source = unindented(
        readFileSync(new URL(`../../../distributed/lecture/fallacies/${file}`, import.meta.url), 'utf8'),
      )
      const programs = [...section.matchAll(/```ts\n([^`]*)```/g)].map(([, code]) => code!)
      expect(programs).toHaveLength(2)
      for (const part of programs.flatMap(code => code.split('\n\n')))
        expect(source).toContain(unindented(part))
    }
  })

  it('1-reliable: a call that is repeated after a timeout counts twice; at most once, it does not', async () => {
    const { naive, ours, said: messages } = await story('1-reliable')
    expect(naive!.figures['total']).toBeGreaterThan(50)
    expect(naive!.isWell).toBe(false)
    expect(ours).toMatchObject({ isWell: true, figures: { times: 50, total: 50 } })
    expect(messages.at(-3)).toContain(`50 times, and it says ${naive!.figures['total']}: `)
    expect(await story('1-reliable')).toEqual({ ...(await story('1-reliable', 1)), said: messages })
    expect((await story('1-reliable', 2)).said).not.toEqual(messages)
  })

  it('1-reliable, with answers that come after the timeout: nothing is lost, and each call runs ten times', async () => {
    const text = readFileSync(`${FOLDER}1-reliable.yaml`, 'utf8')
    const slow = text.replace('delay: 10ms, loss: 10%', 'delay: 200ms, loss: 0%')
    const { beliefs } = await simulateLab<BeliefReports>(FEATURES, parseLab('slow.yaml', slow))
    expect(beliefs).toMatchObject([{ naive: { figures: { total: 500 } }, ours: { figures: { total: 50 } } }])
  })

  it('1-reliable, with a link that loses everything: nothing arrives, and both say so', async () => {
    const text = readFileSync(`${FOLDER}1-reliable.yaml`, 'utf8').replace('loss: 10%', 'loss: 100%')
    const messages: string[] = []
    await simulateLab(FEATURES, parseLab('lost.yaml', text), { say: line => messages.push(line) })
    expect(messages.join('\n')).toMatch(
      /it says 0: 50 did not arrive at all\n(?:.*\n)*.*our program did not get to its end: no answer came$/,
    )
  })

  it('2-latency: one question after the other takes 400 ms each, one for all takes 400 ms', async () => {
    const { naive, ours } = await story('2-latency')
    expect(naive).toMatchObject({ isWell: false, figures: { tookMs: 16_000 } })
    expect(ours).toMatchObject({ isWell: true, figures: { tookMs: 400 } })
  })

  it('3-bandwidth: without a bound, pictures pile up and get old; with one they stay fresh', async () => {
    const { naive, ours } = await story('3-bandwidth')
    expect(naive!.isWell).toBe(false)
    expect(naive!.figures['oldestMs']).toBeGreaterThan(5_000)
    expect(naive!.figures).toMatchObject({ shown: 200, waitingMax: 105 })
    expect(ours).toMatchObject({ isWell: true, figures: { noMemory: 0, late: 0, waitingMax: 2 } })
    expect(ours!.figures['oldestMs']).toBeLessThan(250)
    expect(ours!.figures['shown']).toBeGreaterThan(80)
  })

  it('4-secure: a counted cookie is guessed at once; a thousand forged cookies of leases are refused', async () => {
    const { naive, ours } = await story('4-secure')
    expect(naive).toMatchObject({ isWell: false, figures: { guesses: 1, opened: 1 } })
    expect(ours).toMatchObject({ isWell: true, figures: { guesses: 1_000, opened: 0 } })
  })

  it('5-topology: a fixed address gets no answer after a move; a name does', async () => {
    const { naive, ours } = await story('5-topology')
    expect(naive).toMatchObject({ isWell: false, figures: { times: 20, answered: 10 } })
    expect(ours).toMatchObject({ isWell: true, figures: { times: 20, answered: 20 } })
  })

  it('6-administrator: two who read and write lose changes; transactions do not', async () => {
    const { naive, ours } = await story('6-administrator')
    expect(naive!.isWell).toBe(false)
    expect(naive!.figures['there']).toBeLessThan(20)
    expect(ours).toMatchObject({ isWell: true, figures: { added: 20, there: 20 } })
  })

  it('7-cost: a call for each item costs forty times as many bytes as one for all', async () => {
    const { naive, ours } = await story('7-cost')
    expect(naive).toMatchObject({ isWell: false, figures: { recorded: 500 } })
    expect(ours).toMatchObject({ isWell: true, figures: { recorded: 500 } })
    expect(naive!.figures['bytes']! / ours!.figures['bytes']!).toBeGreaterThan(40)
    expect(naive!.figures['packets']).toBeGreaterThanOrEqual(1_000)
  })

  it('8-homogeneous: memory of one machine is nonsense on another one; XDR is not, nor for an older server', async () => {
    const { naive, ours } = await story('8-homogeneous')
    expect(naive).toMatchObject({ isWell: false, figures: { right: 0 } })
    expect(ours).toMatchObject({ isWell: true, figures: { times: 3, right: 3 } })
  })

  it('a node that dies ends the story, and says so', async () => {
    const text = `
version: 1
name: death
mode: sim
nodes: { client, server }
links: [client -- server]
events:
  - at 0s: believe client server that=bandwidth times=1000
  - at 1s: kill server
`
    const messages: string[] = []
    const { beliefs } = await simulateLab<BeliefReports>(FEATURES, parseLab('death.yaml', text), {
      say: line => messages.push(line),
    })
    expect(beliefs).toMatchObject([{ naive: null, ours: null }])
    expect(messages).toContain('1.000 s: the naive program did not get to its end: server has ended')
  })

  it.each([
    ['believe client server', /say what, as in "that=reliable"/],
    ['believe client server that=nice', /say what/],
    ['believe client server that=secure', /takes 3 nodes: an owner, a forger, a store/],
    ['believe client server that=cost times=0', /"0" is not a value for "times"/],
    ['believe client server that=cost times=10001', /at most 10000/],
  ])('refuses "%s"', (event, message) => {
    const nodes = 'version: 1\nname: bad\nmode: sim\nnodes: { client, server }\nlinks: [client -- server]'
    expect(() => parseLab('bad.yaml', `${nodes}\nevents:\n  - at 0s: ${event}\n`)).toThrow(message)
  })
})
