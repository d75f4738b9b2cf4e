import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describe, expect, it } from 'vitest'
import { labsOf, loadMaterial, readLesson } from '../src/course/material.ts'
import { PARTS, type PartName, partFile } from '../src/course/parts.ts'
import { failureOf } from '../src/course/verdict.ts'
import { PACKAGE_ROOT } from '../src/host/package-path.ts'
import type { Topology } from '../src/lab/topology.ts'
import { nightly } from './support/nightly.ts'

// The course's files import the package as it is installed, so these tests need the compiled one.
const compiled = existsSync(join(PACKAGE_ROOT, 'dist/cli/main.js'))
const why = compiled ? '' : ' (skipped: dist is not built)'

const HEADINGS = ['The claim', 'The lab', 'On the page', 'Question', 'Exercise']
const HOLE = /^ *\/\/ The hole begins\b.*?\/\/ The hole ends\b/gms

const textOf = (part: PartName, name: string): string => readFileSync(partFile(part, name), 'utf8')
const importCompiled = <T>(path: string): Promise<T> =>
  import(pathToFileURL(join(PACKAGE_ROOT, 'dist', path)).href)

async function readLabs(part: PartName): Promise<Topology[]> {
  const { readLab } = await importCompiled<typeof import('../src/lab/lab-file.ts')>('lab/lab-file.js')
  return [...labsOf(part, await loadMaterial(part)).values()].map(path => readLab(path, { mode: 'sim' }))
}

/** Runs the checks on a student's text. @returns the message of the first one that fails; null if all hold */
async function firstFailure(part: PartName, text: string): Promise<string | null> {
  const { resolve } = createRequire(import.meta.url)
  const source = text.replace(/from '(putnext[^']*)'/g, (_, name) => `from '${pathToFileURL(resolve(name))}'`)
  const exercise: unknown = await import(
    `data:text/javascript;base64,${Buffer.from(source).toString('base64')}`
  )
  const { checks } = await loadMaterial(part)
  try {
    for (const check of Object.values(checks)) await check(exercise)
    return null
  } catch (error) {
    return failureOf(error).message
  }
}

/** Mistakes that students make: a piece of the solution, its replacement, and a piece of the message. */
const MISTAKES: readonly (readonly [PartName, string, string, string])[] = [
  ['stacks', '(packet[0] & 0x0f) * 4', '20', 'has IP options'],
  ['stacks', ' || packet[PROTOCOL] !== UDP', '', 'a TCP segment for port 7 was answered'],
  ['stacks', 'swap(packet, SOURCE, DESTINATION, 4)', '', 'swap the addresses'],
  ['streams', 'q.first === null && ', '', 'has to queue too'],
  ['streams', 'q.first === null && canputnext(q)', 'false', 'did not pass at once'],
  ['streams', 'return putbq(q, mp)', 'return putq(q, mp)', 'putbq'],
  ['streams', 'if (!canputnext(q)) return putbq(q, mp)', '', 'ask canputnext'],
  ['copies', 'streams.dupmsg(data)', 'streams.copymsg(data)', 'the others are copies'],
  ['copies', '= streams.dupmsg(data)', '= streams.dupmsg(streams.dupmsg(data))', 'left a block behind'],
  [
    'fallacies',
    'prices[index] = await askPatiently(items[index])',
    'prices.push(await askPatiently(items[index]))',
    'index of its item',
  ],
  ['fallacies', 'length: AT_ONCE_MAX', 'length: items.length', '70 were under way'],
  ['fallacies', 'throw error', 'return 0', 'although no answer came'],
  ['rpc', '{client} $', '{client}$', 'put a sign between them'],
  ['rpc', 'pay(amount))', 'pay(amount).finally(() => answers.delete(key)))', 'ran again'],
  ['leases', ' && nowMs < lease.endMs', '', 'may print'],
  ['leases', 'number === lease.number', 'number > 0 && number <= lease.number', 'compare the numbers'],
  ...nightly<readonly [PartName, string, string, string]>(
    [
      'transactions',
      'numberOf(await debit.get(KEY))',
      'numberOf((await payer.get(KEY)).value)',
      'wrote over a deposit at north',
    ],
    ['transactions', 'if (balance < amount) return false', '', 'must return false'],
    ['elections', 'if (request.term < memory.term) return false', '', 'refuse older terms'],
    [
      'elections',
      'memory.votedFor ??=',
      'if (memory.votedFor) return false; memory.votedFor =',
      'the same answer',
    ],
    [
      'split-brain',
      '2 * reachable.length !== members.length',
      '2 * reachable.length > members.length',
      'Only a majority',
    ],
    ['split-brain', 'catch(() => false)', 'catch(() => true)', 'both must return false'],
    ['farms', '{click}', '{item}', 'put in bread twice'],
    ['farms', '{click}', '{Math.random()}', 'use the click'],
    ['mapreduce', '{sum} $', '{sum / count} 1 $', 'a mean of means'],
    ['mapreduce', '.map(Number)', '', 'which are texts'],
    ['conversations', '      decipher.final()', '', 'only the tag shows a change'],
    ['conversations', 'number <= newest', 'number === newest', 'look at its number'],
    ['certificates', 'issuers[at].ca &&', '', 'her own good certificate'],
    ['certificates', 'verify(issuers[at].publicKey)', 'checkIssued(issuers[at])', 'Mallory signed it'],
    [
      'signed-modules',
      'trustedKey, offer.signature',
      'offer.signerKey, offer.signature',
      "the sender's choice",
    ],
    ['signed-modules', 'versions.set(offer.name, offer.version)', '', 'remember the version'],
    ['management', ', number + 1', '', 'go on from its number'],
    ['management', 'settings.clear()', '', 'keep nothing that it lacks'],
  ),
]

describe.skipIf(!compiled)(`the course${why}`, () => {
  it('has a folder for each part, and a README that links to them in their order', () => {
    const folder = join(PACKAGE_ROOT, 'docs/course')
    expect(readdirSync(folder).sort()).toEqual([...PARTS, 'README.md'].sort())
    const links = readFileSync(join(folder, 'README.md'), 'utf8').matchAll(/\(([\w-]+)\/README\.md\)/g)
    expect([...links].map(([, part]) => part)).toEqual(PARTS)
  })

  describe.each(PARTS)('%s', part => {
    it('has a lesson with all sections, its command and an answer', () => {
      const { title, steps } = readLesson(part)
      expect(title).not.toBe('')
      expect(steps.map(({ heading }) => heading)).toEqual(HEADINGS)
      for (const { text, answer = [] } of steps) {
        expect(text).not.toEqual([])
        for (const paragraph of [...text, ...answer])
          expect(paragraph).not.toMatch(/\]\(|\*\*|```|<\/?details/)
      }
      expect(steps[1]!.text.join()).toContain(`putnext course start ${part}`)
      expect(steps[3]!.answer?.length).toBeGreaterThan(0)
    })

    it('has an exercise that differs from its solution only in its one hole', () => {
      const exercise = textOf(part, 'exercise.mjs')
      expect(exercise.match(HOLE)).toHaveLength(1)
      expect(exercise.replace(HOLE, '')).toBe(textOf(part, 'solution.mjs').replace(HOLE, ''))
      for (const [, name] of (exercise + textOf(part, 'check.mjs')).matchAll(
        /^(?:import|\}).* from '(.*)'$/gm,
      ))
        expect(name).toMatch(/^(putnext|node:)/)
    })

    it('fails with the hole, by a check and not by accident', async () => {
      const message = await firstFailure(part, textOf(part, 'exercise.mjs'))
      expect(message).toMatch(/\w+ \w+ \w+/)
      expect(message).not.toMatch(/^(\w+Error|Expected values|The expression evaluated|after \d+ ms)/)
    })

    it('passes with the solution', async () => {
      expect(await firstFailure(part, textOf(part, 'solution.mjs'))).toBeNull()
    })

    it('has valid labs, with the nodes that the page opens', async () => {
      const { plumbing = [], filter } = (await loadMaterial(part)).opening ?? {}
      for (const { nodes } of await readLabs(part))
        expect(nodes.map(({ name }) => name)).toEqual(
          expect.arrayContaining([plumbing, filter?.nodes ?? []].flat()),
        )
    })
  })

  // The first three labs load modules of the course. Other tests play the events of the later ones.
  it.each([...PARTS.slice(0, 3), ...nightly(...PARTS.slice(3))])('%s has labs that start', async part => {
    const { Simulation } = await importCompiled<typeof import('../src/sim/lab.ts')>('sim/lab.js')
    for (const topology of await readLabs(part)) {
      const simulation = await Simulation.start(topology, { say: () => {} })
      expect(simulation.lab.names).toHaveLength(topology.nodes.length)
      await simulation.end()
    }
  })

  it.each(MISTAKES)('%s refuses a solution with "%s" as "%s"', async (part, right, wrong, message) => {
    const solution = textOf(part, 'solution.mjs')
    expect(solution).toContain(right)
    expect(
      await firstFailure(
        part,
        solution.replace(right, () => wrong),
      ),
    ).toContain(message)
  })
})
