/** Intact records with the right sequence numbers are still rejected if they were written after other records. */
import { beforeEach, expect, it } from 'vitest'
import { readWholeFile } from '../../../src/distributed/base/whole-file.ts'
import { fileName } from '../../../src/distributed/store/journal/files.ts'
import { Journal } from '../../../src/distributed/store/journal/journal.ts'
import { readSnapshot } from '../../../src/distributed/store/journal/snapshot.ts'
import { World } from '../../../src/entry/sim.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import type { Disk } from '../../../src/stack/machine/disk.ts'

const BODY_BYTES = 100

let world: World
let disk: Disk
beforeEach(() => {
  world = new World()
  disk = world.machine('n1').disk.mount()
})

/** All these journals have the same salt, as a journal and a copy of its folder do. */
const open = (folder: string): Promise<Journal> =>
  Journal.open({ disk, folder, owner: 'n1', found: true, random: new Prng(7), segmentBytes: 2_048 })

const body = (letter: string): Uint8Array => Buffer.alloc(BODY_BYTES, letter)

/** Writes one entry for each letter, and one flush for each word. Then it ends as a killed process does. */
async function write(folder: string, words: string): Promise<void> {
  const journal = await open(folder)
  for (const word of words.split(' ')) {
    for (const letter of word) journal.append(1, body(letter))
    await journal.flush()
  }
  await journal.abandon()
}

/** Overwrites a file with another one, from the end of the body that has this letter on. */
async function replaceAfter(letter: string, path: string, by: string): Promise<void> {
  const at = Buffer.from(await readWholeFile(disk, path)).lastIndexOf(body(letter)) + BODY_BYTES
  const file = await disk.open(path, 'write')
  await file.writeDurably((await readWholeFile(disk, by)).subarray(at), at)
  await file.close()
}

const segment = (folder: string, number = 1): string => `${folder}/${fileName('log', number)}`

it('J4: the remains of an earlier, incomplete flush do not continue the flush that replaced it', async () => {
  await world.until(write('/earlier', 'a bc'))
  await world.until(write('/j', 'a x'))
  await world.until(replaceAfter('x', segment('/j'), segment('/earlier')))
  const journal = await world.until(open('/j'))
  expect(journal.lastIndex).toBe(2)
  expect(journal.findings.map(({ id }) => id)).toContain('J4')
})

it('J5: whole flushes of another history do not continue a segment', async () => {
  await world.until(write('/copy', 'a b c d'))
  await world.until(write('/j', 'a x y z'))
  await world.until(replaceAfter('x', segment('/j'), segment('/copy')))
  await expect(world.until(open('/j'))).rejects.toThrow(/^J5: /)
})

it('J7: a segment of another history does not continue the segment before it', async () => {
  const rest = ' bbb'.repeat(8)
  await world.until(write('/copy', `a${rest}`))
  await world.until(write('/j', `x${rest}`))
  await world.until(disk.rename(segment('/copy', 2), segment('/j', 2)))
  await expect(world.until(open('/j'))).rejects.toThrow(/^J7: /)
})

it('J10: the parts of another snapshot do not continue a snapshot', async () => {
  const snapshot = (folder: string): string => `${folder}/${fileName('snapshot', 1)}`
  for (const [folder, letters] of Object.entries({ '/copy': 'ab', '/j': 'xy' })) {
    await world.until(write(folder, 'e'))
    const journal = await world.until(open(folder))
    await world.until(journal.saveSnapshot({ index: 1, term: 1 }, [...letters].map(body)))
  }
  await world.until(replaceAfter('x', snapshot('/j'), snapshot('/copy')))
  const read = async (): Promise<void> => {
    for await (const _ of readSnapshot(disk, snapshot('/j')));
  }
  await expect(world.until(read())).rejects.toThrow(/^J10: /)
})
