import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { kernelHostOf, resolveNode } from '../../node/base/find-node.ts'
import { type LabOrigin, ORIGIN_FILE } from '../../node/base/lab-origin.ts'
import { pruneLabs } from '../netns/prune.ts'
import { ownOrigin } from './foreign-lab.ts'
import type { ProcessRecord } from './journal.ts'
import { foreignLabs, knownLabs, LabDirectory, otherTopologies } from './lab-directory.ts'
import { recordOf } from './marks.ts'
import { resolveLabLink, resolveLabNode } from './targets.ts'

const LAB = parseLab('f', '{version: 1, name: two, nodes: {a: {}, b: {kind: linux}}, links: [a -- b]}')
const DEAD = { pid: process.pid, startTime: '0' }
let state: string

const claim = (directory: LabDirectory, owner: ProcessRecord = recordOf(process.pid)!): boolean =>
  directory.claim({ kind: 'lab', name: 'two', id: 'x', ...owner }, owner)

/** Starts a lab in job 1, and goes on in job 2. @param origin - replaces parts of the lab's origin */
function firstLab(owner?: ProcessRecord, origin?: Partial<LabOrigin>): LabDirectory {
  vi.stubEnv('SLURM_JOB_ID', '1')
  const directory = new LabDirectory('two')
  claim(directory, owner)
  directory.writeTopology(LAB)
  writeFileSync(directory.socket('a'), '')
  if (origin) writeFileSync(join(directory.path, ORIGIN_FILE), JSON.stringify({ ...ownOrigin(), ...origin }))
  vi.stubEnv('SLURM_JOB_ID', '2')
  return directory
}

beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), 'putnext-foreign-'))
  vi.stubEnv('PUTNEXT_STATE_DIR', state)
})
afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(state, { recursive: true })
})

describe("another Slurm job's lab", () => {
  const REFUSAL = 'the lab two belongs to the Slurm job 1'

  it('is refused by its name, and its nodes and links are not found', async () => {
    const first = firstLab()
    expect(() => new LabDirectory('two')).toThrow(REFUSAL)
    expect(() => resolveLabNode('two/b')).toThrow(REFUSAL)
    expect(() => resolveLabNode('b')).toThrow('no lab that is up')
    expect(() => resolveLabLink('a--b')).toThrow('no lab that is up')
    for (const node of ['a', 'two/a', 'b']) expect(() => resolveNode(node)).toThrow('no node named')
    expect(kernelHostOf('b')).toBeNull()
    expect(await pruneLabs(FEATURES, { shim: null, all: true })).toEqual([])
    expect(first.exists).toBe(true)
    expect(foreignLabs().map(({ message }) => message)).toEqual([REFUSAL])
  })

  it('is refused if it has taken the name since this command began', () => {
    const second = new LabDirectory('two')
    firstLab()
    expect(() => claim(second)).toThrow(REFUSAL)
  })

  it.each(['1', undefined])('can be used with the job ID %s', job => {
    const first = firstLab()
    vi.stubEnv('SLURM_JOB_ID', job)
    expect([knownLabs(), resolveNode('a')]).toEqual([['two'], first.socket('a')])
  })

  it('counts for the settings of the machine that labs share', () => {
    firstLab()
    expect(otherTopologies(new LabDirectory('one'))).toMatchObject([{ name: 'two' }])
  })

  it('can be pruned once it has died', async () => {
    const first = firstLab(DEAD)
    await pruneLabs(FEATURES, { shim: null })
    expect(first.exists).toBe(false)
  })
})

describe('a state directory that machines share', () => {
  it("keeps another machine's lab, whose processes seem dead here", async () => {
    const first = firstLab(DEAD, { host: 'login2', boot: 'other', job: undefined })
    expect(() => new LabDirectory('two')).toThrow('the lab two was started on the machine login2')
    await pruneLabs(FEATURES, { shim: null })
    expect(first.exists).toBe(true)
  })

  it('keeps the lab of another PID namespace, even with the same host name', async () => {
    const first = firstLab(DEAD, { pidNamespace: 'pid:[1]', job: undefined })
    expect(() => new LabDirectory('two')).toThrow('another container or PID namespace')
    await pruneLabs(FEATURES, { shim: null })
    expect(first.exists).toBe(true)
  })

  it.each([
    ['from a node with its own host name', { host: 'other' }],
    ['after a new boot', { boot: 'other' }],
  ])('shows a lab %s', (_, origin) => {
    firstLab(DEAD, origin)
    expect(knownLabs()).toEqual(['two'])
  })
})
