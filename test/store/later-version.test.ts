/** A store refuses the files of a later version, and leaves them as they are. */
import { expect, it } from 'vitest'
import { Journal } from '../../src/distributed/store/journal/journal.ts'
import { openStore } from '../../src/distributed/store/server/open.ts'
import { readSurvivor } from '../../src/distributed/store/server/restored.ts'
import { World } from '../../src/entry/sim.ts'
import { Prng } from '../../src/stack/base/prng.ts'

const UNKNOWN_KIND = Uint8Array.of(0, 0, 0, 99)
const REFUSAL = { code: 'ERR_NOT_SUPPORTED', message: 'the store has data from a later version of Putnext' }

async function addCommand(journal: Journal): Promise<void> {
  journal.append(1, UNKNOWN_KIND)
  await journal.flush()
}

const addSnapshot = (journal: Journal): Promise<void> =>
  journal.saveSnapshot({ index: journal.lastIndex, term: 1 }, [UNKNOWN_KIND])

it.each([
  ['a command', addCommand],
  ['a part of a snapshot', addSnapshot],
])('with %s of an unknown kind', async (_, add) => {
  const world = new World()
  const machine = world.machine('n1')
  const store = await world.until(openStore('/s', { machine }))
  await world.until(store.put('key', 'value'))
  await world.until(store.close())
  const disk = machine.disk.mount()
  const place = { disk, folder: '/s', owner: 'store', random: new Prng(1) }
  const journal = await world.until(Journal.open(place))
  await world.until(add(journal))
  const { lastIndex, snapshot } = journal
  await world.until(journal.close())

  await expect(world.until(readSurvivor(disk, '/s'))).rejects.toMatchObject(REFUSAL)
  await expect(world.until(openStore('/s', { machine }))).rejects.toMatchObject(REFUSAL)

  const again = await world.until(Journal.open({ ...place, disk: machine.disk.mount() }))
  expect([again.lastIndex, again.snapshot]).toEqual([lastIndex, snapshot])
  await world.until(again.close())
})
