// @module-tag long
/** Files as people save them, and functions that never return: whole jobs on threads of this host. */

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../../../../stack/host/testing/requirements.ts'
import { FolderJob } from './folder-job.ts'
import { kindOf, type LeftOut } from './inputs.ts'
import { type GivenJob, jobSpec } from './job-spec.ts'

const isBuilt = existsSync(new URL('../../../../../../dist/service/mapreduce/thread.js', import.meta.url))
const folder = mkdtempSync(join(tmpdir(), 'putnext-inputs-'))
afterAll(() => rmSync(folder, { recursive: true }))
let jobs = 0

function write(name: string, content: string | Buffer): string {
  const path = join(folder, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
  return path
}

async function run(given: Omit<GivenJob, 'output'>): Promise<string> {
  const output = join(folder, `out-${++jobs}`)
  const job = FolderJob.make(`${output}.work`, jobSpec({ ...given, output }))
  for (let task = 0; task < job.maps; task++) await job.map(task, `m${task}`, true)
  await job.reduce(0, 'r', true)
  await job.end()
  return readFileSync(join(output, 'part-00000'), 'utf8')
}

describe('the files of an input', () => {
  for (const name of ['a', '_b', '.c', 'old/d', 'old/_e']) write(`logs/${name}`, 'x\n')
  write('logs/_SUCCESS', '')
  symlinkSync('nothing', join(folder, 'logs/broken'))
  symlinkSync('..', join(folder, 'logs/old/up'))
  const logs = join(folder, 'logs')

  it.each([
    [false, ['a'], ['.c name', '_b name', 'broken special', 'old folder']],
    [true, ['a', 'old/d'], ['.c name', '_b name', 'broken special', 'old/_e name']],
  ])('recursive %s: all that is left out is reported', (recursive, read, leftOut) => {
    const left: string[] = []
    const onLeftOut = ({ path, reason }: LeftOut): void => void left.push(`${relative(logs, path)} ${reason}`)
    const { files } = jobSpec({ map: 'cat', inputs: [logs], output: `${logs}.out`, recursive, onLeftOut })
    expect([files.map(({ path }) => relative(logs, path)), left]).toEqual([read, leftOut])
  })

  it('a device is refused, since it would count as empty', () => {
    expect(() => jobSpec({ map: 'cat', inputs: ['/dev/zero'], output: `${logs}.out` })).toThrow(
      'pipe or a device',
    )
  })

  it.each([
    ['text', Buffer.from(`x${'ü'.repeat(20_000)}`)],
    ['not-utf-8', Buffer.from('Müller\n', 'latin1')],
    ['binary', Buffer.from('PK\x03\x04\x14\0')],
  ])('a file is recognized as %s', (kind, bytes) => {
    expect(kindOf({ path: write(kind, bytes), size: bytes.length })).toBe(kind)
  })
})

describe.skipIf(!isBuilt)(titleWithSkipReason('jobs on threads', !isBuilt ? 'dist is not built' : ''), () => {
  it('UTF-16 in either byte order is read once, though each file is cut in two', async () => {
    const bytes = Buffer.from('\ufeffMüller\t1\r\n😀\t2\r\nMüller\t4', 'utf16le')
    const inputs = [write('le.txt', bytes), write('be.txt', Buffer.from(bytes).swap16())]
    expect(await run({ map: 'cat /dev/stdin', reduce: 'sum', inputs, maps: 4 })).toBe('Müller\t10\n😀\t4\n')
  })

  it.each([
    ['cut', 'fffe610062', /cut cannot be read as text: save it as UTF-8/],
    ['utf-32', 'fffe000061000000', /is UTF-32: save it as UTF-8/],
  ])('refuses the input %s', async (name, hex, message) => {
    const inputs = [write(name, Buffer.from(hex, 'hex'))]
    await expect(run({ map: 'cat', inputs, maps: 1 })).rejects.toThrow(message)
  })

  it('an output is not published if a newer release has recorded its size', async () => {
    const output = join(folder, 'newer')
    const spec = jobSpec({ map: 'cat', reduces: 0, maps: 1, inputs: [write('one', 'a\n')], output })
    const job = FolderJob.make(`${output}.work`, spec)
    await job.map(0, 'm', true)
    const path = join(`${output}.work`, 'part-00000.size')
    writeFileSync(path, readFileSync(path, 'utf8').replace('"version":1', '"version":2'))
    await expect(job.end()).rejects.toThrow('is from a newer release')
    expect(existsSync(output)).toBe(false)
  })

  it('a map that never returns names its line', async () => {
    const map = write('forever.mjs', "export function map(line) { while (line === 'b'); }")
    const job = run({ map, inputs: [write('lines', 'a\nb\nc\n')], maps: 1, timeoutMs: 3_000 })
    await expect(job).rejects.toMatchObject({ position: 2, text: 'b', message: 'no progress for 3 s' })
  })

  it('mapBytes and programs that never end name the bytes or keys that they were given', async () => {
    const path = write('range', 'b\t1\na\t1\nc\t1\n')
    const forever = write(
      'bytes.mjs',
      'export function mapBytes() { for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0) }',
    )
    const expectRange = async (
      steps: Pick<GivenJob, 'map' | 'combine' | 'reduce'>,
      range: string,
    ): Promise<void> => {
      let message = ''
      // On a busy machine the time may be over before the step has begun.
      for (let timeoutMs = 1_000; timeoutMs <= 64_000 && !message.endsWith(range); timeoutMs *= 2)
        message = await run({ ...steps, inputs: [path], maps: 1, timeoutMs }).catch(error => error.message)
      expect(message.replace(/^no progress for \d+ s; /, '')).toBe(range)
    }
    const keys = 'was given the keys from "a" to "c"'
    await Promise.all([
      expectRange({ map: forever }, `mapBytes was given bytes 0 to 11 of ${path}`),
      expectRange({ map: 'sleep 600' }, `the program was given bytes 0 to 11 of ${path}`),
      expectRange({ map: 'cat', combine: 'sleep 600', reduce: 'cat' }, `the program that combines ${keys}`),
      expectRange({ map: 'cat', reduce: 'sleep 600' }, `the program ${keys}`),
    ])
  })
})
