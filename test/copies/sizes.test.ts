/** The profiler's total against independent counts, for copies of every size and on every kind of socket. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { CopyProfile } from '../../src/tools/copies/profile.ts'
import { CopyProfiler, profilerProblem } from '../../src/tools/copies/profiler.ts'
import { gapsInTotal } from '../../src/tools/copies/unseen.ts'
import { ROOT } from '../project/tree.ts'
import { until } from '../support/until.ts'
import { NODE } from './command.ts'

const CLI = join(ROOT, 'dist/cli/main.js')
const BYTES = 4 << 20
const SIZES = [16, 200, 4_096, 1 << 20]
const DATAGRAM_SIZES = [1_400, 32_768]
/** Into and out of the ring between a program and its relay, in both directions. */
const RING_COPIES = 4
const PROGRAM = new URL('programs/sized-copies.mjs', import.meta.url)
const COPYING_LINES = readFileSync(PROGRAM, 'utf8')
  .split('\n')
  .flatMap((text, at) => (/\.(set|copy)\(/.test(text) ? at + 1 : []))
const RELAY_COUNTERS = fileURLToPath(new URL('programs/relay-counters.cjs', import.meta.url))
/** Node trims some of its reads, as timing has it. No independent count has those copies. */
const TRIMMED_READS = /StreamReadSlab/

const sum = (rows: readonly { bytes: number }[]): number => rows.reduce((all, { bytes }) => all + bytes, 0)
const inUserSpace = ({ copiedBytes, places }: CopyProfile): number =>
  copiedBytes - sum(places.filter(({ name }) => TRIMMED_READS.test(name)))

function makeFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-sizes-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(ROOT, join(folder, 'node_modules/putnext'))
  copyFileSync(PROGRAM, join(folder, 'main.mjs'))
  writeFileSync(join(folder, 'n1.yaml'), '{ version: 1, name: n1, ipc: true }')
  return folder
}

/** @returns the process, and a function that waits for its next line */
function start(
  words: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): [ChildProcessWithoutNullStreams, () => Promise<string>] {
  const child = spawn(NODE, words, { cwd, env })
  const exited = once(child, 'exit')
  onTestFinished(async () => {
    child.kill()
    await exited
  })
  let said = ''
  child.stderr.on('data', text => (said += text))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  return [child, async () => (await lines.next()).value ?? expect.unreachable(said)]
}

const reason = profilerProblem() ?? ''
describe.skipIf(reason !== '')(titleWithSkipReason('copies of 16 bytes to 1 MiB', reason), () => {
  it.each([
    ['kernel', 'tcp'],
    ['node', 'tcp'],
    ['attach', 'tcp'],
    ['run', 'tcp'],
    ['run', 'udp'],
  ])('are counted within a tenth: %s, %s', async (mode, protocol) => {
    const folder = makeFolder()
    const env = { PATH: process.env['PATH'], PUTNEXT_STATE_DIR: join(folder, 'state') }
    const profiler = new CopyProfiler()
    onTestFinished(() => profiler.close())
    if (mode === 'run') {
      const [node] = start([CLI, 'node', 'run', 'n1.yaml'], folder, env)
      let said = ''
      for (const stream of [node.stdout, node.stderr]) stream.on('data', text => (said += text))
      await until(() => /\bready\b/.test(said))
    }
    const words =
      mode === 'run' ? [CLI, 'run', 'n1', '--', NODE, 'main.mjs', 'run', protocol] : ['main.mjs', mode]
    const options = mode === 'run' ? { NODE_OPTIONS: `--require ${JSON.stringify(RELAY_COUNTERS)}` } : {}
    const [program, nextLine] = start(words, folder, profiler.environment({ ...env, ...options }))
    const send = async (size: number): Promise<{ linux: number; stack: number; profile: CopyProfile }> => {
      program.stdin.write(`${size}\n`)
      return { ...JSON.parse(await nextLine()), profile: profiler.read() }
    }
    // The first round loads code.
    let before = await send(4_096)
    for (const size of protocol === 'udp' ? DATAGRAM_SIZES : SIZES) {
      const after = await send(size)
      const added = (count: (one: typeof after) => number): number => (count(after) - count(before)) / BYTES
      const expectNear = (seen: number, known: number, what: string): void =>
        expect
          .soft(Math.abs(seen - known), `${what}, ${size} bytes: ${seen} of ${known}`)
          .toBeLessThan(0.1 * known)
      const known =
        COPYING_LINES.length + (protocol === 'udp' ? RING_COPIES : 0) + added(({ stack }) => stack)
      expectNear(
        added(({ profile }) => inUserSpace(profile)),
        known,
        'user space',
      )
      const onLine = (line: number): number =>
        added(({ profile }) => sum(profile.places.filter(one => one.kind === 'program' && one.line === line)))
      for (const line of COPYING_LINES) expectNear(onLine(line), 1, `line ${line}`)
      if (mode !== 'node')
        expectNear(
          added(({ profile }) => sum(profile.kernel)),
          added(({ linux }) => linux),
          'kernel',
        )
      before = after
    }
    expect(gapsInTotal(before.profile)).toEqual([])
    expect(before.profile.kernel.some(({ channel }) => channel === 'relay')).toBe(
      mode === 'run' && protocol === 'tcp',
    )
  })
})
