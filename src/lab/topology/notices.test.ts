import { expect, it } from 'vitest'
import { type LabFileOptions, parseLab } from '../file/lab-file.ts'
import { startLab } from '../sim/start-lab.ts'
import { ignoredDeviations } from './notices.ts'

function placesOf(keys: object, options: LabFileOptions = {}): string[] {
  const file = { version: 1, name: 'l', nodes: { a: {}, b: {} }, links: ['a -- b'], ...keys }
  return ignoredDeviations(parseLab('l.yaml', JSON.stringify(file), options), 0).map(({ place }) => place)
}

it('counts ignored and replaced settings, in the modes that ignore them', () => {
  const keys = {
    nodes: { a: { kind: 'linux', congestion: 'bbr' }, b: {} },
    events: [{ 'at 0s': 'ping a b' }],
  }
  expect(placesOf(keys)).toEqual([])
  expect(placesOf(keys, { mode: 'inproc' })).toEqual(['nodes.a.congestion', 'the kernel host a'])
  expect(placesOf({ ...keys, expect: ['ignored'] }, { mode: 'inproc' })).toEqual([])
  expect(placesOf({ links: [{ endpoints: ['a', 'b'], impair: { gap: 3 } }] })).toEqual(['links.0.impair.gap'])
})

it('does not count advice', () => {
  const links = [{ endpoints: ['a', 'b'], impair: { delay: 5 } }]
  expect(
    placesOf({ variables: { x: 1 }, nodes: { a: { ipc: true }, b: {} }, links }, { mode: 'sim' }),
  ).toEqual([])
})

it("puts them in a simulation's verdict", async () => {
  const { world, lab } = await startLab({ nodes: { a: { offload: true }, b: {} }, links: ['a -- b'] })
  expect(world.verdict().deviations).toMatchObject([{ kind: 'skipped', place: 'nodes.a.offload', count: 1 }])
  await world.still(lab.close())
})
