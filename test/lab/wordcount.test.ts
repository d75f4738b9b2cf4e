/** docs/examples/labs/wordcount.yaml: up to 64 MiB of words are counted while a worker is killed. The counts are right, to the byte. */

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { partitionOf } from '../../src/features/cluster/service/mapreduce/keys.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { sized } from '../support/run-size.ts'
import { until } from '../support/until.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
const CLI = `${ROOT}dist/cli/main.js`
const LAB = `${ROOT}docs/examples/labs/wordcount.yaml`
const WORDS_MODULE = `${ROOT}docs/examples/mapreduce/words.mjs`
const GUIDE = `${ROOT}docs/distributed/cluster-services.md`
const TEXT_BYTES = sized(16, 64) * 1_048_576
const WORDS = 20_000
const REDUCES = 2
const reason = missing('shim', 'namespaces', 'tun', 'ip') || (existsSync(CLI) ? '' : 'dist is not built')

/** @returns how often each word is in the file */
function writeText(path: string): Map<string, number> {
  const random = new Prng(7)
  const words = Array.from({ length: WORDS }, (_, at) =>
    at.toString(26).replace(/\d/g, digit => 'qrstuvwxyz'[Number(digit)]!),
  )
  const counts = new Map<string, number>()
  const text = Buffer.alloc(TEXT_BYTES, '\n')
  for (let at = 0; at < TEXT_BYTES - 16;) {
    const word = words[Math.floor(WORDS * random.unit() ** 4)]!
    counts.set(word, (counts.get(word) ?? 0) + 1)
    at += text.write(`${word}${random.below(12) === 0 ? '.\n' : ' '}`, at, 'latin1')
  }
  writeFileSync(path, text)
  return counts
}

describe.skipIf(reason !== '')(titleWithSkipReason('wordcount.yaml, in namespaces', reason), () => {
  let state = NO_STATE
  let folder = ''
  const putnext = (...args: string[]): { code: number; text: string } =>
    run('env', [`PUTNEXT_STATE_DIR=${state.path}`, process.execPath, CLI, ...args])

  /** A disk that is full soon. */
  let small = ''

  beforeAll(() => {
    state = temporaryState()
    folder = mkdtempSync(join(tmpdir(), 'wordcount-'))
    small = mkdtempSync(join(tmpdir(), 'wordcount-small-'))
    // Nodes have the disks that are there when they start.
    expect(run('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'putnext-test', small])).toMatchObject({ code: 0 })
    expect(putnext('lab', 'up', LAB)).toMatchObject({ code: 0 })
  })
  afterAll(() => {
    putnext('lab', 'down', LAB)
    run('umount', [small])
    rmSync(small, { recursive: true, force: true })
    rmSync(`${ROOT}docs/examples/labs/wordcount-data`, { recursive: true, force: true })
    rmSync(folder, { recursive: true, force: true })
    state.remove()
  })

  it('Ctrl-C ends the job: nothing comes of it', async () => {
    writeFileSync(join(folder, 'lines'), 'one\n')
    const [input, output, begun] = ['lines', 'none', 'begun'].map(name => join(folder, name)) as [
      string,
      string,
      string,
    ]
    const map = `sh -c "echo $$ >${begun}; sleep 1000"`
    const child = spawn(
      process.execPath,
      [CLI, 'mapreduce', 'wordcount/n1', '--map', map, '--maps', '1', '--input', input, '--output', output],
      { env: { ...process.env, PUTNEXT_STATE_DIR: state.path }, stdio: ['ignore', 'ignore', 'pipe'] },
    )
    let told = ''
    child.stderr.on('data', text => void (told += text))
    const program = (): string => (existsSync(begun) ? readFileSync(begun, 'utf8').trim() : '')
    await until(() => program() !== '')
    child.kill('SIGINT')
    expect(await once(child, 'close'), told).toEqual([130, null])
    expect(told).toContain('the job is cancelled')
    // The master removes the last that is known of it.
    const known = (): string => putnext('kv', 'list', 'wordcount/keeper', '--keys').text
    await until(() => !/mapreduce/.test(known()))
    await until(() => !existsSync(`/proc/${program()}`))
    for (const path of [input, begun]) rmSync(path)
    await until(() => readdirSync(folder).length === 0)
  })

  it('a job whose command was killed is listed and cancelled; one that has ended is listed, too', async () => {
    const at = (name: string): string => join(folder, name)
    writeFileSync(at('lines'), 'one\n')
    const words = ['--input', at('lines'), '--reduces', '0', '--output']
    expect(putnext('mapreduce', 'wordcount/n1', '--map', 'cat', ...words, at('done')).code).toBe(0)
    const command = [CLI, 'mapreduce', 'wordcount/n1', '--map', 'sleep 1000', ...words, at('never')]
    const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
    const child = spawn(process.execPath, command, { env, stdio: 'ignore' })
    const list = (): string => putnext('job', 'list', 'wordcount/n2').text
    const line = (job: string, how: string): RegExp => new RegExp(`^([\\da-f]{12}) +${how} .*${at(job)}`, 'm')
    await until(() => line('never', 'running').test(list()))
    child.kill('SIGKILL')
    await once(child, 'close')
    const [, never = ''] = line('never', 'running').exec(list())!
    const [, done = ''] = line('done', 'done').exec(list())!
    expect(putnext('job', 'show', 'wordcount/n2', never).text).toMatch(/^map \d+ of \d+ .*running/m)
    expect(putnext('job', 'wait', 'wordcount/n3', done).code).toBe(0)
    const { text } = putnext('job', 'cancel', 'wordcount/n2', done, never, '--json')
    expect(JSON.parse(text).result).toEqual({ cancelled: [never], ended: [{ id: done, state: 'done' }] })
    expect(list()).not.toContain(never)
    for (const name of ['lines', 'done']) rmSync(at(name), { recursive: true })
    // What it had begun is removed.
    await until(() => readdirSync(folder).length === 0)
  })

  it('a file that gzip has packed counts as what is in it', () => {
    const [packed, output] = [join(folder, 'packed.gz'), join(folder, 'unpacked')]
    writeFileSync(packed, gzipSync('fig pear fig\n'.repeat(9_000)))
    const words = ['--map', WORDS_MODULE, '--maps', '8', '--input', packed, '--output', output]
    expect(putnext('mapreduce', 'wordcount/n1', ...words)).toMatchObject({ code: 0 })
    expect(readFileSync(join(output, 'part-00000'), 'utf8')).toBe('fig\t18000\npear\t9000\n')
    for (const path of [packed, output]) rmSync(path, { recursive: true })
  })

  it('a record at which a program fails is named, and left out with --skip; a second job joins two results', () => {
    const at = (name: string): string => join(folder, name)
    const text = (name: string): string => readFileSync(at(`${name}/part-00000`), 'utf8')
    const job = (output: string, ...words: string[]): { code: number | null; text: string } => {
      const command = [CLI, 'mapreduce', 'wordcount/n1', '--tries', '1', '--output', at(output), ...words]
      const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
      const { status, stdout, stderr } = spawnSync(process.execPath, command, { env, encoding: 'utf8' })
      return { code: status, text: stderr + stdout }
    }
    writeFileSync(at('stock'), 'pear 5\nfig seven\napple 3\nplum 2\napple 4\n')
    writeFileSync(
      at('count.mjs'),
      `export function map(line, emit) {
        const [name, count] = line.split(' ')
        if (!(count > 0)) throw new Error('this is no number')
        emit(name, count)
      }
      export function reduce(name, counts, emit) {
        if (name === 'plum') throw new Error('we have no plums')
        let sum = 0
        for (const count of counts) sum += Number(count)
        emit(name, sum)
      }`,
    )
    const counting = ['--map', at('count.mjs'), '--input', at('stock')]
    const badLine = `map 0 fails at byte 7 of ${at('stock')}, "fig seven": this is no number`
    const badKey = 'reduce 0 fails at key "plum": we have no plums'
    const failed = job('counts', ...counting, '--maps', '1')
    expect([failed.code, existsSync(at('counts'))]).toEqual([1, false])
    expect(failed.text).toContain(badLine)
    expect(failed.text).toContain('--skip 10 leaves out up to ten such records')
    const tooMany = job('counts', ...counting, '--maps', '1', '--skip', '1')
    expect([tooMany.code, existsSync(at('counts'))]).toEqual([1, false])
    expect(tooMany.text).toContain(badKey)
    const counted = job('counts', ...counting, '--maps', '1', '--skip', '2')
    expect(counted, counted.text).toMatchObject({ code: 0 })
    for (const told of [badLine, badKey, 'left out "fig seven": this is no number', 'left out "plum": we'])
      expect(counted.text).toContain(told)
    expect(counted.text).toContain('one of the most frequent keys is "apple"')
    expect(text('counts')).toBe('apple\t7\npear\t5\n')

    const [, guided = ''] = /^```js\n(\/\/ .*--map join\.mjs[\s\S]*?)^```/m.exec(readFileSync(GUIDE, 'utf8'))!
    writeFileSync(at('join.mjs'), guided)
    writeFileSync(at('prices'), 'apple\t20\npear\t30\nkiwi\t9\n')
    const both = ['--map', at('join.mjs'), '--reduce', at('join.mjs')]
    expect(job('both', ...both, '--input', at('counts'), '--input', at('prices'))).toMatchObject({ code: 0 })
    expect(text('both')).toBe('apple\t7\t20\npear\t5\t30\n')
    for (const name of ['stock', 'count.mjs', 'counts', 'join.mjs', 'prices', 'both'])
      rmSync(at(name), { recursive: true })
  })

  it('a reduce that never returns names its key, and the end says what was left out', () => {
    const at = (name: string): string => join(folder, 'stuck', name)
    mkdirSync(at('in/old'), { recursive: true })
    writeFileSync(at('in/names'), Buffer.from('a\nM\xfcller\nz\n', 'latin1'))
    writeFileSync(
      at('forever.mjs'),
      `export const map = (line, emit) => emit(line)
      export function reduce(key, values, emit) { while (key[0] === 'M'); emit(key) }`,
    )
    const words = ['--map', at('forever.mjs'), '--input', at('in'), '--output', at('out'), '--maps', '1']
    const command = [
      CLI,
      'mapreduce',
      'wordcount/n1',
      ...words,
      ...'--tries 1 --timeout 4s --skip 1'.split(' '),
    ]
    const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
    const { stderr } = spawnSync(process.execPath, command, { env, encoding: 'utf8' })
    expect(stderr).toContain(`reduce 0 fails at key ${JSON.stringify('M\\xFCller')}: no progress for 4 s`)
    expect(stderr).toContain(`left out 1 subfolder: ${at('in/old')}`)
    expect(readFileSync(at('out/part-00000'), 'utf8')).toBe('a\nz\n')
    rmSync(at(''), { recursive: true })
  })

  it('a full disk: the job fails and says so, and nothing is left of it', async () => {
    const input = join(folder, 'large')
    writeFileSync(input, 'a line of this file\n'.repeat(10_000))
    const words = ['--map', 'cat', '--input', input, '--output', join(small, 'copy'), '--tries', '2']
    for (const reduces of ['0', '1']) {
      const { code, text } = putnext('mapreduce', 'wordcount/n1', ...words, '--reduces', reduces)
      expect([code, existsSync(join(small, 'copy'))], text).toEqual([1, false])
      expect(text).toMatch(/(map|reduce) \d fails: .*no space left on device/)
      // The master removes what tasks have written.
      await until(() => readdirSync(small).length === 0)
    }
    rmSync(input)
  })

  it('a worker is killed while the nodes count', async () => {
    const counts = writeText(join(folder, 'text'))
    const output = join(folder, 'counts')
    const victim = JSON.parse(putnext('node', 'status', 'wordcount/n2', '--json').text).result.pid as number
    // A fast machine could finish between two lines of progress. So all tasks wait for the kill, and the last one also for
    // a line about the skew.
    const [waiting, killed, shown] = ['waiting.mjs', 'killed', 'shown'].map(name => join(state.path, name))
    const end = readFileSync(join(folder, 'text'), 'latin1').slice(-64).trim()
    writeFileSync(
      waiting!,
      `import { existsSync } from 'node:fs'
      ${readFileSync(WORDS_MODULE, 'utf8').replace('export function mapBytes', 'function count')}
      export function mapBytes(bytes, from, to, emit) {
        const isLast = Buffer.from(bytes.subarray(Math.max(from, to - 80), to)).includes(${JSON.stringify(end)})
        const gate = isLast ? ${JSON.stringify(shown)} : ${JSON.stringify(killed)}
        for (let tries = 0; tries < 6_000 && !existsSync(gate); tries++)
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
        count(bytes, from, to, emit)
      }`,
    )
    const job = ['--map', waiting!, '--reduce', 'sum', '--maps', '4', '--reduces', String(REDUCES)]
    const child = spawn(
      process.execPath,
      [CLI, 'mapreduce', 'wordcount/n1', ...job, '--input', join(folder, 'text'), '--output', output, '-v'],
      { env: { ...process.env, PUTNEXT_STATE_DIR: state.path }, stdio: ['ignore', 'ignore', 'pipe'] },
    )
    let told = ''
    const begun = new Promise<void>(resolve => {
      child.stderr.on('data', text => {
        told += text
        if (/, [1-9]\d* running/.test(told)) resolve()
        if (told.includes('most frequent')) writeFileSync(shown!, '')
      })
    })
    const ended = once(child, 'close')
    await Promise.race([begun, ended])
    // The command for it would come too late.
    process.kill(victim, 'SIGKILL')
    expect(existsSync(output)).toBe(false)
    writeFileSync(killed!, '')
    expect(await ended, told).toEqual([0, null])
    expect(told).toMatch(/^map \d of 4 \(\d+ %\), reduce \d of 2, \d running/m)
    expect(told).toMatch(/; output [01] gets \d+ %, one of the most frequent keys is "q"$/m)
    const parts = Array.from({ length: REDUCES }, () => '')
    for (const [word, count] of [...counts].toSorted(([a], [b]) => (a < b ? -1 : 1)))
      parts[partitionOf(Buffer.from(word), 0, word.length, REDUCES)] += `${word}\t${count}\n`
    expect(readdirSync(output).toSorted()).toEqual(['_SUCCESS', 'part-00000', 'part-00001'])
    for (const [at, part] of parts.entries())
      expect(readFileSync(join(output, `part-0000${at}`), 'utf8') === part, `part ${at}`).toBe(true)
    expect(readdirSync(folder).toSorted()).toEqual(['counts', 'text'])
  })
})
