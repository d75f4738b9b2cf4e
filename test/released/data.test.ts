// @module-tag heavy
/** The data that the releases wrote opens whole, and has the values that they read from it. */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HERE, readData, storedFiles } from './files.mjs'
import { NOT_BUILT } from './today.ts'

/** Its read.mjs expects the entries that balancers once added for their rivals of 0.5.0, so it has another reader. */
const BALANCER = '0.6.0/data/balancer'
const SETS = storedFiles('data', /read\.mjs$/)
  .map(dirname)
  .filter(set => set !== BALANCER)

const RESTORES = [
  '0.2.0/data',
  '0.3.0/data/stores',
  '0.3.0/data/members',
  '0.4.0/data/backups',
  '0.5.0/data/stores',
]
/** These apply an upgrade step, and then run the set's own reader. */
const READERS: Readonly<Record<string, string>> = {
  '0.3.0/data/locks': join(HERE, 'read-locks.mjs'),
  '0.6.0/data/recordings': join(HERE, 'read-ignored.mjs'),
  '0.6.0/data/sweeps': join(HERE, 'read-ignored.mjs'),
  ...Object.fromEntries(RESTORES.map(set => [set, join(HERE, 'read-restores.mjs')])),
}

/** A line of JSON may gain fields; any other line must stay as it is. */
const linesOf = (text: string): unknown[] =>
  text.split('\n').map(line => (line.startsWith('{') ? JSON.parse(line) : line))

/** Releases up to 0.4.0 returned the byte 0xff of a key as "ÿ", which names another key when it is passed back. */
const corrected = (text: string): string => text.replaceAll('"\\u0000ÿ', '"\\u0000\\udcff')

it('only the sets that recordings.test.ts and formats.test.ts open lack a read.mjs', () => {
  const written = storedFiles('data', /write\.mjs$/).map(dirname)
  expect(written.filter(set => !existsSync(join(HERE, set, 'read.mjs')))).toEqual([
    '0.3.0/data/recordings',
    '0.4.0/data/arms',
    '0.4.0/data/recordings',
    '0.4.0/data/rules',
    '0.5.0/data/recordings',
  ])
})

describe.skipIf(NOT_BUILT !== '')(titleWithSkipReason('released data', NOT_BUILT), () => {
  it.for(SETS)('%s opens whole', async (set, { signal }) => {
    const printed = await readData(join(HERE, set, 'written.tar.gz'), signal, READERS[set])
    const released = readFileSync(join(HERE, set, 'read.txt'), 'utf8')
    expect(linesOf(printed)).toMatchObject(linesOf(corrected(released)))
  })

  it(`${BALANCER} opens whole`, async ({ signal }) => {
    const archive = join(HERE, BALANCER, 'written.tar.gz')
    const printed = await readData(archive, signal, join(HERE, 'read-balancer.mjs'))
    expect(JSON.parse(printed).records).toMatchObject({ 'farm/10.0.0.100,10.0.0.101/seen': '{"version":1}' })
  })
})
