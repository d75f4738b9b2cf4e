// @module-tag heavy
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { checkExercise } from '../../src/features/lecture/cli/course/check-exercise.ts'
import { labsOf, loadMaterial, readLesson } from '../../src/features/lecture/cli/course/material.ts'
import { PARTS, type PartName, partFile } from '../../src/features/lecture/cli/course/parts.ts'
import { toCheckFailure } from '../../src/features/lecture/cli/course/verdict.ts'
import type { Topology } from '../../src/lab/topology/topology.ts'
import { MARK_KINDS } from '../../src/stack/base/mark.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'

// The course's files import the package as it is installed, so these tests need the compiled one.
const compiled = existsSync(join(PACKAGE_ROOT, 'dist/cli/main.js'))
const why = compiled ? '' : ' [skipped: dist is not built]'

const HEADINGS = ['The claim', 'The lab', 'What to watch', 'Question', 'Exercise']
const HOLE = /^ *\/\/ The hole begins\b.*?\/\/ The hole ends\b/gms

const textOf = (part: PartName, name: string): string => readFileSync(partFile(part, name), 'utf8')

async function importCompiled<T>(path: string): Promise<T> {
  return import(pathToFileURL(join(PACKAGE_ROOT, 'dist', path)).href)
}

const compiledFeatures = async () =>
  (await importCompiled<typeof import('../../src/entry/features.ts')>('features.js')).FEATURES

async function readLabs(part: PartName): Promise<Topology[]> {
  const { readLab } = await importCompiled<typeof import('../../src/lab/file/lab-file.ts')>('lab/lab-file.js')
  const features = await compiledFeatures()
  return [...labsOf(part, await loadMaterial(part)).values()].map(path => readLab(features, path))
}

/** Plays a part's labs to their ends. @returns the texts of their timelines */
async function timelineText(part: PartName): Promise<string> {
  const { fastSimFeed } =
    await importCompiled<typeof import('../../src/tools/view/sim-feed.ts')>('view/sim-feed.js')
  const texts: string[] = []
  for (const topology of await readLabs(part)) {
    const feed = fastSimFeed(await compiledFeatures(), topology)
    const timeline = new Timeline(feed.outline)
    await feed.run(entries => timeline.add(entries), new AbortController().signal)
    for (let around = 0, hasLater = true; hasLater;) {
      const rows = timeline.rows({ kinds: [...MARK_KINDS, 'finding'], around })
      texts.push(...rows.events.map(({ text }) => text))
      around = rows.events.at(-1)!.id
      hasLater = rows.hasLater
    }
  }
  return texts.join('\n')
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
    return toCheckFailure(error, '/').message
  }
}

/** Mistakes that students make: a piece of the solution, its replacement, and a piece of the message. */
const MISTAKES: readonly (readonly [PartName, string, string, string])[] = [
  ['stacks', '(packet[0] & 0x0f) * 4', '20', 'has IP options'],
  ['stacks', ' || packet[PROTOCOL] !== UDP', '', 'a TCP segment for port 7 was answered'],
  ['stacks', 'swap(packet, SOURCE, DESTINATION, 4)', '', 'swap the addresses'],
  [
    'stacks',
    'packet.readUInt16BE(udp + DESTINATION_PORT) !== ECHO_PORT',
    '![0, 2].some(at => packet.readUInt16BE(udp + at) === 7)',
    'from port 7 was answered',
  ],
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
  ['fallacies', 'tries === TRIES_MAX', 'false', 'no end after two minutes'],
  ['fallacies', 'throw error', 'return 0', 'although no answer came'],
  ['rpc', '{client} $', '{client}$', 'put a sign between them'],
  ['rpc', 'pay(amount))', 'pay(amount).finally(() => answers.delete(key)))', 'ran again'],
  ['leases', ' && nowMs < lease.endMs', '', 'may print'],
  ['leases', 'number === lease.number', 'number > 0 && number <= lease.number', 'compare the numbers'],
  ['elections', 'if (request.term < memory.term) return false', '', 'refuse older terms'],
  [
    'elections',
    'memory.votedFor ??=',
    'if (memory.votedFor) return false; memory.votedFor =',
    'the same answer',
  ],
  ['elections', 'request.last.term - memory.last.term || ', '', 'a long log of term 1'],
  ['elections', '    memory.votedFor = null', '', 'a new term brings a new vote'],
  [
    'transactions',
    'numberOf(await debit.get(KEY))',
    'numberOf((await payer.get(KEY)).value)',
    'wrote over a deposit at north',
  ],
  ['transactions', 'if (balance < amount) return false', '', 'must return false'],
  ['transactions', 'balance < amount', 'balance <= amount', '70 out of 70'],
  ['split-brain', 'if (!isFree || !hasAll)', 'if (!isFree)', 'n1 and n2 both write'],
  ['split-brain', 'term < memory.term || ', '', "Putnext's device false"],
  ['split-brain', 'term < memory.term || epoch < memory.epoch', 'false', 'n1 woke up and writes too'],
  ['split-brain', 'epoch > memory.epoch || ', '', 'its epoch is newer'],
  ['split-brain', ' && memory.holders.includes(candidate)', '', 'vote('],
  ['farms', '{click}', '{item}', 'put in bread twice'],
  ['farms', '{click}', '{Math.random()}', 'use the click'],
  ['mapreduce', '{sum} $', '{sum / count} 1 $', 'a mean of means'],
  ['mapreduce', '.map(Number)', '', 'which are texts'],
  [
    'mapreduce',
    'const { sum, count } = total(values)',
    'const all = [...values], count = all.length, { sum } = total(all)',
    'values that it emits',
  ],
  ['conversations', '      decipher.final()', '', 'only the tag shows a change'],
  ['conversations', 'number++', 'number', 'the next number'],
  ['conversations', 'isBroken = true', 'number--', 'accept nothing after'],
  ['certificates', 'issuers[at].ca &&', '', 'her own good certificate'],
  ['certificates', 'verify(issuers[at].publicKey)', 'checkIssued(issuers[at])', 'Mallory signed it'],
  ['certificates', 'slice(1), root]', 'slice(1), chain.length > 2 ? chain[2] : root]', 'a root of her own'],
  ['certificates', 'one.validTo', 'chain[0].validTo', 'the whole chain'],
  ['certificates', 'checkHost(name) !== undefined', 'subject.includes(name)', 'check the name'],
  ['signed-modules', 'versions.set(name, version)', '', 'remember the version'],
  [
    'signed-modules',
    'trustedKey, commentSignature))',
    'trustedKey, commentSignature) && false)',
    'the comment too',
  ],
  [
    'signed-modules',
    'trustedKey, codeSignature))',
    'trustedKey, codeSignature) && false)',
    'verify its hash',
  ],
  ['signed-modules', 'version < (', 'version <= (', "the author's version 10"],
  ['management', 'state.seen = assignment.id', '', 'without a pause'],
  ['management', '() => node.sleep(1_000)', 'error => Promise.reject(error)', 'must catch this'],
  ['management', 'node.sleep(1_000)', 'null', 'without a pause'],
  ['management', 'state.refused = null', '', 'forget a refusal'],
  ['management', 'state.refused = error.message', '', 'the reason as refused'],
  ['management', 'assignment.isBlank && node.hasValues', 'false', 'refuse a blank assignment'],
]

describe.skipIf(!compiled)(`the course${why}`, () => {
  it('has a folder for each part, and a README that links to them in their order', () => {
    const folder = join(PACKAGE_ROOT, 'docs/course')
    expect(readdirSync(folder).sort()).toEqual(
      [...PARTS, 'README.md', 'attacks-handout.md', 'fallacies-handout.md'].sort(),
    )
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
      for (const [, name] of exercise.matchAll(/^(?:import|\}).* from '(.*)'$/gm))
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

  it("stacks: each layer of the old server is a process, and the new server's layers copy nothing", async () => {
    const { InprocLab } =
      await importCompiled<typeof import('../../src/lab/inproc/inproc-lab.ts')>('lab/inproc-lab.js')
    const lab = await InprocLab.open(await compiledFeatures(), (await readLabs('stacks'))[0]!)
    const ping = async (address: string, timeoutMs = 60_000): Promise<string> =>
      (await lab.node('client').network.ping({ address, sequence: 1, bytes: 1_000, timeoutMs })).kind
    const copied = (name: string): number => lab.node(name).runtime.arena.copies.ipc.bytes
    try {
      expect([await ping('10.77.1.2'), await ping('10.77.3.2')]).toEqual(['reply', 'reply'])
      // Into each of three processes and out again, on the way up and on the way down.
      expect(copied('old')).toBeGreaterThanOrEqual(12 * 1_028)
      expect(copied('new')).toBe(0)
      const { child } = lab.node('old').links.get('eth0')!.stream.bottom.next!.state as {
        child: ChildProcess
      }
      child.kill()
      await once(child, 'exit')
      expect([await ping('10.77.1.2', 50), await ping('10.77.3.2')]).toEqual(['timeout', 'reply'])
    } finally {
      expect(await lab.close()).toBe(true)
    }
  })

  // These two labs load modules of the course, and their pages describe the plumbing.
  it.each(['streams', 'copies'] as const)('%s has a lab that starts', async part => {
    const { Simulation } = await importCompiled<typeof import('../../src/lab/sim/lab.ts')>('sim/lab.js')
    const [topology] = await readLabs(part)
    const simulation = await Simulation.start(await compiledFeatures(), topology!, { log: () => {} })
    expect(simulation.lab.names).toHaveLength(topology!.nodes.length)
    await simulation.end()
  })

  it.each(['rpc', ...PARTS.slice(5)] as const)('%s quotes only words that its labs show', async part => {
    const shown = await timelineText(part)
    const quotes = [
      ...readLesson(part)
        .steps[2]!.text.join()
        .matchAll(/"(.*?)"/g),
    ].map(([, quote]) => quote!)
    expect(quotes).not.toEqual([])
    expect(quotes.filter(quote => !shown.includes(quote))).toEqual([])
  })

  // These checks use threads, the host's files or TLS. Outside Linux there is no native shim.
  it.each(['mapreduce', 'conversations', 'certificates', 'signed-modules'] as const)(
    '%s passes on a system other than Linux',
    async part => {
      const pretend = "Object.defineProperty(process,'platform',{value:'darwin'})"
      vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${pretend}`)
      onTestFinished(() => void vi.unstubAllEnvs())
      const verdicts = await checkExercise(part, partFile(part, 'solution.mjs'), {
        timeoutMs: 300_000,
        signal: new AbortController().signal,
        onVerdict: () => {},
        onOutput: () => {},
      })
      expect(verdicts.length).toBeGreaterThan(1)
      expect(verdicts.filter(({ failure }) => failure !== null)).toEqual([])
    },
  )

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
