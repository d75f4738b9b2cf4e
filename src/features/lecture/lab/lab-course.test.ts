// @module-tag long
/** The events that the labs of the course are made of, on those labs. */
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab, readLab } from '../../../entry/lab.ts'
import { Simulation, simulateLab } from '../../../lab/sim/lab.ts'
import type { Topology } from '../../../lab/topology/topology.ts'

const labOf = (part: string): Topology => readLab(`docs/course/${part}/lab.yaml`)

async function play(part: string, seconds: number) {
  const lines: string[] = []
  const report = await simulateLab(FEATURES, labOf(part), { seconds, say: line => lines.push(line) })
  return { ...report, said: lines.join('\n') }
}

describe('events of a simulated lab', () => {
  it("call at=: a farm answers every call while its servers die, and a server's own caller misses some", async () => {
    const [farm, direct] = (await play('farms', 9)).traffic
    expect(farm!.answered).toBe(farm!.sent)
    expect(direct).toMatchObject({ sent: 4, answered: 2 })
  })

  it('wordcount: the maps of a dead worker are done again, and the count is right', async () => {
    const { said: messages } = await play('mapreduce', 12)
    expect(messages).toMatch(/lost with their worker: [1-9]/)
    expect(messages).toContain('anna has the result, the same as its own count: be ')
  })

  it('wordcount: a run without a length waits for the result', async () => {
    const lab = labOf('mapreduce')
    const lines: string[] = []
    const events = [{ ...lab.events![0]!, targets: ['anna', 'n1'] }]
    const { seconds } = await simulateLab(FEATURES, { ...lab, events }, { say: line => lines.push(line) })
    expect(seconds).toBeGreaterThan(6)
    expect(lines.join('\n')).toContain('anna has the result, the same')
  })

  it('configure: a change reaches a node that was off; a wrong one and one for all reach none', async () => {
    const lines: string[] = []
    const simulation = await Simulation.start(FEATURES, labOf('management'), {
      log: line => lines.push(line),
    })
    await simulation.runTo(12_000)
    const having = simulation.world.nodes.filter(({ config }) => config.services.echo?.tcp)
    expect(having.map(({ name }) => name).sort()).toEqual(['web1', 'web2', 'web3'])
    expect(lines.join('\n')).toMatch(/cannot set limits.ttl=999.*1 to 255.*waits for a second person/s)
    await simulation.end()
  })

  it("reload: a node accepts only the author's newer module", async () => {
    const { said: messages, traffic } = await play('signed-modules', 10)
    expect(messages).toMatch(/refuses altered.*changed after signing.*refuses foreign.*not trusted/s)
    expect(messages).toMatch(/runs update.*refuses original.*is older/s)
    expect(traffic[0]!.answered).toBe(traffic[0]!.sent)
  })

  it.each([
    ['call a b at=b', '"b" is not an address'],
    ['wordcount a b', 'a is in no cluster'],
    ['configure a b target=all set=limits.ttl=1', 'b has no centre'],
    ['configure a c target=all', 'name the nodes and the value'],
    ['reload a', 'name the module'],
  ])('refuses "%s"', (event, message) => {
    const nodes = { a: {}, b: {}, c: { services: { store: { directory: 'data' }, centre: true } } }
    const file = { version: 1, name: 'wrong', nodes, events: [{ 'at 1s': event }] }
    expect(() => parseLab('wrong.yaml', JSON.stringify(file))).toThrow(message)
  })
})
