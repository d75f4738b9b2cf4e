// @module-tag heavy
/** The stores' campaigns over a user's transport. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { readLab } from '../../src/entry/lab.ts'
import { runCampaign } from '../../src/features/store/lab/campaign/run.ts'
import { seedsOf } from '../support/run-size.ts'
import { EXAMPLE } from '../transport/network.ts'
import { expectWell } from './stores.ts'

it.each(seedsOf(24))('a replicated store over the example transport: seed %i', seed =>
  expectWell(seed, 'transport-faults'),
)

it('the lab raft.yaml runs in virtual time, where the folders of a node lack its name', async () => {
  const lab = readLab('docs/examples/labs/raft.yaml', { mode: 'sim' })
  expect((await runCampaign(FEATURES, lab, 1, { seconds: 0.1, faults: [] })).problems).toEqual([])
})

/** Runs the campaign with code that is inserted before each delivery. @returns the problems */
async function problemsWith(code: string): Promise<string> {
  // Within the package, the file can import "putnext".
  const folder = mkdtempSync(resolve('build/transport-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const FILE = join(folder, 'wrong.ts')
  const place = 'if (kind === DATA && !c.deliver(data))'
  const source = readFileSync(EXAMPLE, 'utf8')
  expect(source).toContain(place)
  writeFileSync(FILE, `let count = 0\n${source.replace(place, `if (kind === DATA) { ${code} }\n${place}`)}`)
  const lab = readLab('docs/examples/labs/transport-faults.yaml', { variables: { FILE } })
  return (await runCampaign(FEATURES, lab, 1, { seconds: 2 })).problems.join('\n')
}

it('finds a transport that alters a byte of a value', async () => {
  // The clients' values are numbers in text, so the messages stay well-formed.
  const alter = `const { bytes: all, rptr, wptr } = data.cont, bytes = all.subarray(rptr, wptr)
    const at = bytes.findLastIndex((byte, i) => byte >= 48 && byte < 57 && bytes[i - 1] >= 46 && bytes[i - 1] <= 57)
    if (at > 0 && ++count % 5 === 0) bytes[at]++`
  expect(await problemsWith(alter)).toMatch(/nothing fits behind/)
})

it('finds a transport that throws, although the clients connect again', async () => {
  expect(await problemsWith("if (++count === 50) throw new Error('a bug')")).toMatch(/wrong\.ts:\d+.*a bug/)
})
