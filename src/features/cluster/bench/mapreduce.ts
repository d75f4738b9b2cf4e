/**
 * `putnext bench mapreduce`: compares a word count on lab nodes with shell tools on the same processors. Each candidate
 * is a command, timed from start to exit, and the counts must match. Needs root.
 */
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import type { Arm, ArmProcess } from '../../../tools/bench/harness/harness.ts'
import {
  type BenchScenario,
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../../../tools/bench/harness/scenario-run.ts'
import type { BenchSite } from '../../../tools/bench/harness/site.ts'

const TEXT_BYTES = 64 * 1_048_576
const MIB = 1_048_576
const WORDS = 60_000
/** Pause after a job, in ms. The nodes then start fresh threads, which must not slow the next variant. */
const SETTLE_MS = 2_000
const RATE = 'MiB/s'
const JOB_RATE = 'MiB/s, without the start of the command'

/** Writes text with Zipf word frequencies: the second word is half as frequent as the first, and so on. */
function writeText(path: string): void {
  const random = new Prng(1)
  const letters = (): string => String.fromCharCode(97 + random.below(26))
  const words = Array.from({ length: WORDS }, (_, at) =>
    Array.from({ length: 2 + random.below(4) + Math.floor(Math.log2(at + 2) / 3) }, letters).join(''),
  )
  const text = Buffer.alloc(TEXT_BYTES, '\n')
  let line = 0
  for (let at = 0; at < TEXT_BYTES - 32;) {
    const word = words[Math.floor(WORDS ** random.unit()) - 1]!
    line += word.length
    const isEnd = line > 70
    if (isEnd) line = 0
    at += text.write(`${word}${random.below(12) === 0 ? ',' : ''}${isEnd ? '\n' : ' '}`, at, 'latin1')
  }
  writeFileSync(path, text)
}

interface BenchSetup {
  readonly folder: string
  readonly text: string
  readonly environment: NodeJS.ProcessEnv
}

async function command(
  setup: BenchSetup,
  file: string,
  args: readonly string[],
  signal?: AbortSignal,
): Promise<string> {
  const child = spawn(file, args, {
    cwd: setup.folder,
    env: { ...process.env, ...setup.environment },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const stop = (): void => void child.kill()
  signal?.addEventListener('abort', stop, { once: true })
  let [output, error] = ['', '']
  child.stdout.setEncoding('utf8').on('data', text => (output += text))
  child.stderr.setEncoding('utf8').on('data', text => (error = (error + text).slice(-2_000)))
  const [code] = (await once(child, 'close')) as [number | null]
  signal?.removeEventListener('abort', stop)
  if (code !== 0) throw new StackError('ERR_HOST', `${file} ${args[0]} failed: ${error.trim()}`)
  return output
}

/** Digest of the sorted lines, so that the order in which they were written does not matter. */
const digestOf = (lines: string[]): string =>
  createHash('sha256').update(lines.toSorted().join('\n')).digest('hex')

function shellArm(
  name: string,
  title: string,
  setup: BenchSetup,
  program: string,
  check: (lines: string[]) => void,
): Arm {
  return {
    name,
    title,
    isBaseline: true,
    parts: [],
    run: async ({ signal }) => {
      const startedAt = performance.now()
      await command(setup, 'sh', ['-c', `${program} > ${name}`], signal)
      const seconds = (performance.now() - startedAt) / 1_000
      check(readFileSync(join(setup.folder, name), 'utf8').trimEnd().split('\n'))
      return { [RATE]: TEXT_BYTES / MIB / seconds }
    },
  }
}

/** The nodes, the command and the module of docs/distributed/cluster-services.md#mapreduce. */
function nodesArm(name: string, title: string, setup: BenchSetup, check: (lines: string[]) => void): Arm {
  const cli = (args: readonly string[], signal?: AbortSignal): Promise<string> =>
    command(setup, process.execPath, [`${PACKAGE_ROOT}dist/cli/main.js`, ...args], signal)
  const lab = `${PACKAGE_ROOT}docs/examples/labs/wordcount.yaml`
  const output = join(setup.folder, name)
  const job = async (signal?: AbortSignal): Promise<number> => {
    rmSync(output, { recursive: true, force: true })
    const jobArgs = [
      '--map',
      `${PACKAGE_ROOT}docs/examples/mapreduce/words.mjs`,
      '--reduce',
      'sum',
      '--maps',
      '4',
      '--reduces',
      '2',
    ]
    const reported = await cli(
      ['mapreduce', 'wordcount/n1', ...jobArgs, '-i', setup.text, '-o', output, '--json'],
      signal,
    )
    return (JSON.parse(reported) as { result: { seconds: number } }).result.seconds
  }
  let isUp = false
  const part: ArmProcess = {
    start: async () => {
      await cli(['lab', 'up', lab])
      isUp = true
    },
    // Ctrl-C also reaches "lab up", which then leaves no lab to stop.
    stop: () => cli(['lab', 'down', lab]).catch(error => (isUp ? Promise.reject(error) : '')),
  }
  return {
    name,
    title,
    parts: [part],
    // Run one job first, so that the nodes have compiled their code.
    begin: () => job().then(() => delay(SETTLE_MS)),
    run: async ({ signal }) => {
      const startedAt = performance.now()
      const own = await job(signal)
      const seconds = (performance.now() - startedAt) / 1_000
      const parts = readdirSync(output).filter(file => file.startsWith('part-'))
      check(parts.flatMap(file => readFileSync(join(output, file), 'utf8').trimEnd().split('\n')))
      await delay(SETTLE_MS)
      return { [RATE]: TEXT_BYTES / MIB / seconds, [JOB_RATE]: TEXT_BYTES / MIB / own }
    },
  }
}

function createArms(site: BenchSite): readonly Arm[] {
  const folder = join(site.memory, 'words')
  mkdirSync(folder)
  const text = join(folder, 'text')
  writeText(text)
  const setup = {
    folder,
    text,
    environment: { LC_ALL: 'C', PUTNEXT_STATE_DIR: site.directory },
  }
  let known: string | null = null
  const check = (lines: string[]): void => {
    const digest = digestOf(lines)
    known ??= digest
    // Not `ERR_HOST`, which would be excused as the failure of a baseline.
    if (digest !== known) throw new StackError('ERR_PROTOCOL', 'two variants have counted differently')
  }
  const words = `tr -cs A-Za-z '\\n' < text`
  const fold = (lines: string[]): void =>
    check(lines.map(line => line.trim().replace(/^(\d+) (.*)$/, '$2\t$1')))
  return [
    nodesArm('nodes', 'three nodes', setup, check),
    shellArm('sort', 'tr, sort and uniq -c', setup, `${words} | sort -S 1G --parallel=2 | uniq -c`, fold),
    shellArm(
      'mawk',
      'tr and mawk',
      setup,
      `${words} | mawk '{ n[$0]++ } END { for (w in n) print w "\\t" n[w] }'`,
      check,
    ),
  ]
}

const SCENARIOS: readonly BenchScenario[] = [
  {
    name: 'words',
    title: 'words of 64 MiB counted, by four maps and two reduces',
    demands: [
      { figure: RATE, arm: 'nodes', against: 'sort', limit: { atLeast: 3 } },
      { figure: RATE, arm: 'nodes', against: 'mawk', limit: { atLeast: 1.1 } },
    ],
    arms: createArms,
  },
]

/** @throws StackError as {@link runScenarios}; `ERR_PROTOCOL` if two candidates count differently */
export function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const chosen = chooseScenarios('mapreduce', SCENARIOS, options.only)
  const { rounds = 5, seconds = 4, warmupSeconds = 0 } = options
  return runScenarios('mapreduce', chosen, 1, { ...options, rounds, seconds, warmupSeconds })
}
