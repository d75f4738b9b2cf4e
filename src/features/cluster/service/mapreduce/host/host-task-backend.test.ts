// @module-tag long
/** Tasks on this host's threads, while their code, their inputs and their own files change. */
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { until } from '../../../../../../test/support/until.ts'
import { PACKAGE_ROOT } from '../../../../../stack/host/package-path.ts'
import { statFields } from '../../../../../stack/host/process/processes.ts'
import { titleWithSkipReason } from '../../../../../stack/host/testing/requirements.ts'
import { collectCode } from '../job/code-files.ts'
import { type GivenJob, jobSpec, parseStep } from '../job/job-spec.ts'
import type { PinnedSpec } from '../job/pinned-spec.ts'
import type { JobSpec } from '../mapreduce-types.ts'
import type { MapWork } from '../task-backend.ts'
import { HostTaskBackend } from './host-task-backend.ts'
import { LARGE_JOB_BYTES } from './threads.ts'

const isBuilt = fs.existsSync(new URL('../../../../../../dist/service/mapreduce/thread.js', import.meta.url))

let folder = ''
let workplace: HostTaskBackend
let count = 0
const at = (name: string): string => join(folder, name)
function write(name: string, content: string | Buffer): string {
  fs.writeFileSync(at(name), content)
  return at(name)
}

beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'putnext-place-'))
  fs.mkdirSync(at('scratch'))
  workplace = new HostTaskBackend(at('scratch'), 1)
  write('in', 'a\nb\n')
})
afterEach(async () => {
  await workplace.close()
  fs.rmSync(folder, { recursive: true })
})

const specOf = (map: string, more: Partial<GivenJob> = {}): JobSpec =>
  jobSpec({ map, inputs: [at('in')], output: at('out'), reduces: 0, ...more })

const workOf = (spec: JobSpec, job = Buffer.from(spec.secret).toString('hex')) =>
  ({ job, spec, skip: [], isLast: true, signal: new AbortController().signal, onProgress: () => {} }) as const

/** Runs a map task on all of the job's first input. @returns its output */
async function map(spec: JobSpec, more: Partial<MapWork> = {}): Promise<string> {
  const destination = at(`part-${++count}`)
  await workplace.map({
    ...workOf(spec),
    file: 0,
    start: 0,
    end: spec.files[0]!.size,
    destination,
    ...more,
  })
  return fs.readFileSync(destination, 'utf8')
}

/** Rewrites a file until the clock of its file system has passed the present. */
function rewrite(name: string, content: string): void {
  const now = Date.now()
  do write(name, content)
  while (fs.statSync(at(name)).ctimeMs < now + 1)
}

it.each([
  ['sh map', ['map']],
  ['python3 -u map table', ['map']],
  ['awk -v n=1 -f map', ['map']],
  ['./tool table', ['tool']],
  ["sh -c 'cat table | sed -f map; ./tool >> log.sh; tee table'", ['map', 'tool']],
  ['node main.mjs', ['main.mjs', 'lib.js']],
  ['/bin/cat table', []],
])('the code of the command %s', (command, names) => {
  for (const name of ['map', 'table', 'log.sh', 'lib.js']) write(name, '')
  write('main.mjs', "require('./lib'); import 'node:fs'")
  fs.chmodSync(write('tool', ''), 0o755)
  expect(collectCode([parseStep(command)], folder).files.map(({ path }) => path)).toEqual(names.map(at))
})

describe.skipIf(!isBuilt)(titleWithSkipReason('tasks on threads', isBuilt ? '' : 'dist is not built'), () => {
  const MAIN = `import { readFileSync } from 'node:fs'
    import { createRequire } from 'node:module'
    import esm from './esm.mjs'
    const require = createRequire(import.meta.url)
    const { default: computed } = await import(['.', 'computed.mjs'].join('/'))
    const table = readFileSync(new URL('table', import.meta.url), 'utf8')
    const loaded = [esm, require('./cjs.cjs'), require('./data.json'), computed, table].join('')
    let lines = 0
    export const map = (line, emit) => emit(loaded + require(['.', 'late.cjs'].join('/')), ++lines)`
  const filesOf = (version: number): Record<string, string> => ({
    'main.mjs': `${MAIN} // ${version}`,
    'esm.mjs': `export default ${version}`,
    'cjs.cjs': `module.exports = ${version}`,
    'data.json': `${version}`,
    'computed.mjs': `export default ${version}`,
    table: `${version}`,
    'late.cjs': `module.exports = ${version}`,
  })
  function submit(version: number): JobSpec {
    for (const [name, text] of Object.entries(filesOf(version))) write(name, text)
    return specOf(at('main.mjs'))
  }

  it('a job sees no imports, tables or variables of another job, and keeps the code that it has loaded', async () => {
    const first = submit(1)
    expect(await map(first)).toBe('111111\t1\n111111\t2\n')
    expect(await map(submit(2))).toBe('222222\t1\n222222\t2\n')
    expect(await map(first)).toMatch(/^111111\t/)
  })

  it.each(Object.keys(filesOf(1)))('a thread that would load a changed %s names it', async name => {
    const spec = submit(1)
    rewrite(name, filesOf(2)[name]!)
    await expect(map(spec)).rejects.toMatchObject({
      name: 'Error',
      message: `${at(name)} has changed since the job was submitted`,
    })
  })

  it('a worker may have installed Putnext after the job was submitted', async () => {
    fs.mkdirSync(at('node_modules'))
    fs.symlinkSync(PACKAGE_ROOT, at('node_modules/putnext'))
    const module = `import 'putnext'
      import 'putnext/mapreduce'
      import 'putnext/node'
      export const map = (line, emit) => emit(line, 1)`
    const early = (spec: PinnedSpec): PinnedSpec => ({ ...spec, code: { ...spec.code!, submittedMs: 1 } })
    expect(await map(early(specOf(`sh ${write('map', 'cat')}`)))).toBe('a\t\nb\t\n')
    expect(await map(early(specOf(write('uses.mjs', module))))).toBe('a\t1\nb\t1\n')
    const example = join(PACKAGE_ROOT, 'docs/examples/labs/tour.yaml')
    const reader = `${module}; (await import('node:fs')).readFileSync('${example}')`
    await expect(map(early(specOf(write('reads.mjs', reader))))).rejects.toThrow(`${example} has changed`)
  })

  it('a table behind a link that was switched is named', async () => {
    for (const version of ['v1', 'v2']) fs.mkdirSync(at(version))
    for (const version of ['v1', 'v2']) write(`${version}/table`, version)
    fs.symlinkSync('v1', at('current'))
    const module = `import { readFileSync } from 'node:fs'
      const table = readFileSync('${at('current/table')}', 'utf8')
      export const map = (line, emit) => emit(table)`
    const spec = specOf(write('linked.mjs', module))
    rewrite('clock', '')
    fs.rmSync(at('current'))
    fs.symlinkSync('v2', at('current'))
    await expect(map(spec)).rejects.toThrow(`${at('current/table')} has changed`)
  })

  it('a module may read its own cache, and the header of an input that grows', async () => {
    const module = `import * as fs from 'node:fs'
      fs.writeFileSync('${at('draft')}', fs.readFileSync('${at('in')}', 'utf8')[0])
      fs.renameSync('${at('draft')}', '${at('cache')}')
      const header = await fs.promises.readFile('${at('cache')}', 'utf8')
      export const map = (line, emit) => emit(header, line)`
    const spec = specOf(write('cached.mjs', module))
    rewrite('clock', '')
    fs.appendFileSync(at('in'), 'c\n')
    expect(await map(spec)).toBe('a\ta\na\tb\n')
  })

  it('a script that changes while its task runs is named', async () => {
    const script = write('map', `cat; echo '# edited' >> ${at('map')}\n`)
    await expect(map(specOf(`sh ${script}`))).rejects.toThrow(`${script} has changed`)
  })

  it('a failed attempt leaves no variables for the next one', async () => {
    const module = `import { existsSync } from 'node:fs'
      const seen = new Set()
      export function map(line, emit) {
        if (line === 'b' && !existsSync('${at('ready')}')) throw new Error('not yet')
        if (!seen.has(line)) emit(line)
        seen.add(line)
      }`
    const spec = specOf(write('once.mjs', module))
    await expect(map(spec)).rejects.toThrow('not yet')
    write('ready', '')
    expect(await map(spec)).toBe('a\nb\n')
  })

  it.each([
    ['log', (text: string) => Buffer.from(text)],
    ['log.gz', (text: string) => gzipSync(text)],
    ['wide', (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ])('%s is read up to its size at submission, and is named if it is rewritten', async (name, encode) => {
    const module = "export function map(line, emit) { if (line === 'x') throw new Error('bad'); emit(line) }"
    const spec = specOf(write('copy.mjs', module), { inputs: [write(name, encode('a\nhal'))] })
    fs.appendFileSync(at(name), encode('f\nb\n'))
    expect(await map(spec)).toBe('a\nhal\n')
    write(name, Buffer.concat([encode('x\nhal'), encode('f\n')]))
    // As a RecordFailure, `--skip` would hide the change.
    await expect(map(spec)).rejects.toMatchObject({
      name: 'Error',
      message: `${at(name)} has changed since the job was submitted`,
    })
  })

  it("a cut-off run and a missing scratch folder are the worker's trouble, whatever reduce catches", async () => {
    const module = `export const map = (line, emit) => emit('key', line)
      export function reduce(key, values, emit) { try { for (const value of values); } catch {} }`
    const path = write('catch.mjs', module)
    const spec = specOf(path, { reduce: path, reduces: 1, inputs: [write('in', 'line\n'.repeat(20_000))] })
    const work = { ...workOf(spec), file: 0, start: 0, end: spec.files[0]!.size }
    const { size } = await workplace.map({ ...work, destination: 'run' })
    fs.truncateSync(at('scratch/run'), size - 9)
    await expect(
      workplace.reduce({ ...workOf(spec), runs: [{ name: 'run', offset: 0, size }], into: at('part') }),
    ).rejects.toMatchObject({ name: 'WorkerTrouble', message: `${at('scratch/run')} is shorter than it was` })
    expect(fs.existsSync(at('part'))).toBe(false)
    fs.rmSync(at('scratch'), { recursive: true })
    await expect(workplace.map({ ...work, destination: 'run' })).rejects.toMatchObject({
      name: 'WorkerTrouble',
    })
  })

  it('a program that is killed fails, and one that leaves input unread is warned of', async () => {
    const inputs = [write('in', 'line\n'.repeat(100_000))]
    const warnings: string[] = []
    const onWarning = (text: string): void => void warnings.push(text)
    expect(await map(specOf('head -n 1', { inputs }), { onWarning })).toBe('line\t\n')
    await map(specOf('wc -l', { inputs }), { onWarning })
    expect(warnings).toEqual(['head -n 1 exited before it had read all its input'])
    await expect(map(specOf("sh -c 'cat; kill -9 $$'"), { isLast: false })).rejects.toThrow('SIGKILL')
  })

  it('a process that outlives its program may finish the output', async () => {
    const script = write(
      'map',
      '(while kill -0 $$ 2>/dev/null; do sleep 0.01; done; sleep 0.1; echo late) &\ncat',
    )
    expect(await map(specOf(`sh ${script}`))).toBe('a\t\nb\t\nlate\t\n')
  })

  it.each(['exits', 'is stopped'])('all processes of a program end when it %s', async how => {
    const pids = (): number[] => fs.readFileSync(at('pids'), 'utf8').split('\n').filter(Boolean).map(Number)
    write('pids', '')
    const sleeper = `sh -c 'echo $$ >> ${at('pids')}; exec sleep 600' >/dev/null 2>&1`
    const script = `${sleeper} & timeout 600 ${sleeper} & (setsid ${sleeper} &)
      while [ ! -e ${at('go')} ]; do sleep 0.05; done`
    const stop = new AbortController()
    const task = map(specOf(`sh ${write('map', script)}`), { signal: stop.signal }).then(
      () => 'exits',
      () => 'is stopped',
    )
    await until(() => pids().length === 3)
    const running = (): number[] => pids().filter(pid => (statFields(pid)?.[0] ?? 'Z') !== 'Z')
    try {
      if (how === 'exits') write('go', '')
      else stop.abort()
      expect(await task).toBe(how)
      await until(() => running().length === 0)
    } finally {
      for (const pid of running()) process.kill(pid, 'SIGKILL')
    }
  })
})

it.skipIf(!isBuilt)(
  titleWithSkipReason('only the threads after a large job warm up', isBuilt ? '' : 'dist is not built'),
  async () => {
    const posts = vi.spyOn(Worker.prototype, 'postMessage')
    onTestFinished(() => posts.mockRestore())
    async function warmUpsAfter(lines: number): Promise<number> {
      write('in', `${'a'.repeat(1_023)}\n`.repeat(lines))
      await map(specOf('cat'), { job: 'job' })
      posts.mockClear()
      await workplace.release('job')
      workplace.prepare()
      return posts.mock.calls.filter(([task]) => task.kind === 'warm').length
    }
    const large = LARGE_JOB_BYTES / 1_024
    expect([await warmUpsAfter(large - 1), await warmUpsAfter(large), await warmUpsAfter(1)]).toEqual([
      0, 1, 0,
    ])
  },
)
