/** Real programs below the runner of jobs: their process trees, and the blame for their ends. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import type { Order } from '../../src/features/cluster/service/jobs/jobs-types.ts'
import { SEGMENT_BYTES } from '../../src/features/cluster/service/jobs/limits.ts'
import { Outputs } from '../../src/features/cluster/service/jobs/outputs.ts'
import { MissingFile } from '../../src/features/cluster/service/jobs/peers.ts'
import { JobRunner } from '../../src/features/cluster/service/jobs/runner.ts'
import { sendSignal, statFields } from '../../src/stack/host/process/processes.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { order } from './job-world.ts'

const folder = mkdtempSync(join(tmpdir(), 'putnext-runner-'))
const runnerIn = (directory: string): JobRunner =>
  new JobRunner({
    ensureFile: async ({ name }) => Promise.reject(new MissingFile(name)),
    outputs: new Outputs(join(folder, directory)),
    earlyMs: 100,
    node: 'n1',
    stackEnvironment: async () => ({}),
  })
const shared = runnerIn('tasks')
afterAll(() => {
  shared.close()
  rmSync(folder, { recursive: true })
})

let last = 0
/** Runs a script, whose `$0` is a file for its notes. */
function start(script: string, more: Partial<Order> = {}, runner = shared) {
  const id = ++last
  const file = join(folder, `notes.${id}`)
  writeFileSync(file, '')
  const [stop, kill, lease] = [new AbortController(), new AbortController(), { ms: 600_000 }]
  const launch = { id, task: 0, number: 1n, isFollowed: false, nodes: ['n1'], addresses: [''] }
  const end = runner.run(
    { ...launch, order: order({ command: ['sh', '-c', script, file], ...more }) },
    { stop: stop.signal, kill: kill.signal, remainingMs: () => lease.ms },
  )
  const notes = (): string[] => readFileSync(file, 'utf8').split('\n').slice(0, -1)
  return { end, stop, kill, lease, notes, file }
}

const isAlive = (pid: string): boolean => (statFields(Number(pid))?.[0] ?? 'Z') !== 'Z'
/** A process in a new group, one in a new session, and a daemon without its parent and its environment. */
const TREE = `work='echo $$ >>$0; exec sleep 300'
  timeout 300 sh -c "$work" $0 & setsid sh -c "$work" $0 & (env -i setsid /bin/sh -c "$work" $0 >/dev/null 2>&1 &)
  until [ -e $0.end ]; do sleep 0.05; done`
type Started = ReturnType<typeof start>
const parentOf = (pid: number): number => Number(statFields(pid)![1])

function reaperOf({ notes }: Started): number {
  let pid = Number(notes()[0])
  while (parentOf(parentOf(pid)) !== process.pid) pid = parentOf(pid)
  return pid
}

const reason = missing('shim')
describe.skipIf(reason !== '')(titleWithSkipReason('the whole process tree of a task ends', reason), () => {
  it.each<[string, (task: Started) => unknown, object]>([
    [
      'its program exits',
      ({ file }) => writeFileSync(`${file}.end`, ''),
      { exitCode: 0, isUnprompted: true },
    ],
    ['it is stopped', ({ stop }) => stop.abort(), { exitCode: 143, isUnprompted: false }],
    ['it is killed', ({ kill }) => kill.abort(), { exitCode: -1 }],
    [
      'the lease runs out',
      ({ lease }) => Object.assign(lease, { ms: 0 }),
      { exitCode: -1, failure: 'it was killed because the store did not answer in time' },
    ],
    [
      'its guard is killed',
      ({ notes }) => {
        let guard = Number(notes()[0])
        while (parentOf(guard) !== process.pid) guard = parentOf(guard)
        sendSignal(guard, 'SIGKILL')
      },
      { exitCode: -1, externalCause: 'node' },
    ],
    [
      'its reaper is killed',
      task => sendSignal(reaperOf(task), 'SIGKILL'),
      { exitCode: -1, externalCause: 'node' },
    ],
    [
      'all processes get SIGTERM, and the program exits with 0 before its node knows',
      task => sendSignal(reaperOf(task), 'SIGTERM') && writeFileSync(`${task.file}.end`, ''),
      { exitCode: -1, externalCause: 'node' },
    ],
  ])('when %s', async (_, act, expected) => {
    const task = start(TREE)
    await until(() => task.notes().length === 3)
    act(task)
    expect(await task.end).toMatchObject(expected)
    expect(task.notes().filter(isAlive)).toEqual([])
  })

  it('after its grace, although the shell above it has exited at once', async () => {
    const work = 'trap "sleep 0.1; echo tidy >>$0; exit" TERM; echo begun >>$0; while :; do sleep 0.05; done'
    const task = start(`setsid sh -c '${work}' $0; true`)
    await until(() => task.notes().length === 1)
    task.stop.abort()
    await task.end
    expect(task.notes()).toEqual(['begun', 'tidy'])
  })
})

it('blames the job for a missing program, and nobody for a missing file', async () => {
  expect(await start('', { command: ['no-such-program'] }).end).toMatchObject({
    exitCode: 127,
    isFinal: true,
  })
  expect(await start('exit 127').end).toEqual({ exitCode: 127, failure: '', isUnprompted: true })
  const files = [{ name: 'words', hash: new Uint8Array(32), size: 1, isProgram: false }]
  expect(await start('true', { files }).end).toMatchObject({ externalCause: 'files' })
})

it('blames the node if its directory breaks while a program runs, and sees it recover', async () => {
  const runner = runnerIn('broken')
  const path = join(folder, 'broken')
  expect(await start(`rm -r ${path}; touch ${path}; exit 1`, {}, runner).end).toMatchObject({
    externalCause: 'node',
  })
  expect(await runner.check(true)).toContain('cannot be written')
  rmSync(path)
  expect(await runner.check(true)).toBeNull()
  runner.close()
})

it('makes room by shortening an output that has filled the disk, and no other', async () => {
  const [outputs, task] = [new Outputs(join(folder, 'full')), { id: 1, task: 0, number: 1n }]
  const { output } = await outputs.begin(task)
  const sizes = {
    'stdout.0': SEGMENT_BYTES,
    'stdout.1': SEGMENT_BYTES,
    'stdout.2': 1_000,
    'stderr.0': SEGMENT_BYTES,
  }
  for (const [name, size] of Object.entries(sizes)) writeFileSync(join(output, name), Buffer.alloc(size))
  outputs.markTruncated(join(output, 'stdout'), 'ENOSPC')
  await outputs.end(task)
  const left = readdirSync(output).map(name => [name, statSync(join(output, name)).size])
  expect(Object.fromEntries(left)).toEqual({
    'stdout.0': SEGMENT_BYTES,
    'stdout.1': 1_000,
    'stderr.0': SEGMENT_BYTES,
  })
})

const noNamespaces = missing('shim', 'namespaces')
describe.skipIf(noNamespaces !== '')(titleWithSkipReason('a task on the stack', noNamespaces), () => {
  const HOST_NETWORK = [{ name: 'PUTNEXT_HOST_NETWORK', value: '1' }]

  it.each<[Partial<Order>, boolean]>([
    [{ onStack: true }, false],
    [{ onStack: true, environment: HOST_NETWORK }, true],
    [{}, true],
  ])("with %j is in the machine's network: %s", async (more, isInside) => {
    const task = start('readlink /proc/self/ns/net >$0', more)
    expect(await task.end).toMatchObject({ exitCode: 0 })
    expect(task.notes()[0] === readlinkSync('/proc/self/ns/net')).toBe(isInside)
  })

  it('has a door to the machine until its runner closes', async () => {
    const runner = runnerIn('door')
    const task = start('test -S $PUTNEXT_HOST_DOOR && echo $PUTNEXT_HOST_DOOR >$0', { onStack: true }, runner)
    expect(await task.end.finally(() => runner.close())).toMatchObject({ exitCode: 0 })
    await until(() => !existsSync(task.notes()[0]!))
  })

  it.each([
    ['no-such-program', 127, 'there is no program no-such-program'],
    ['/etc/passwd', 126, '/etc/passwd cannot be run: EACCES'],
  ])('cannot run %s, and says why', async (program, exitCode, failure) => {
    const { end } = start('', { onStack: true, command: [program] })
    expect(await end).toMatchObject({ exitCode, failure, isFinal: true })
  })
})

it('removes the read-only folders of a program, as an ordinary user', async () => {
  // The folder for temporary files of the tests may be closed to other users.
  const home = mkdtempSync('/tmp/putnext-runner-')
  const isRoot = process.geteuid!() === 0
  try {
    if (isRoot) chownSync(home, 65_534, 65_534)
    if (isRoot) process.seteuid!(65_534)
    const [outputs, task] = [new Outputs(home), { id: 1, task: 0, number: 1n }]
    const { work } = await outputs.begin(task)
    mkdirSync(join(work, 'go/mod'), { recursive: true })
    writeFileSync(join(work, 'go/mod/file'), '')
    for (const name of ['go/mod', 'go', '']) chmodSync(join(work, name), 0o500)
    await outputs.end(task)
    expect(existsSync(work)).toBe(false)
  } finally {
    if (isRoot) process.seteuid!(0)
    rmSync(home, { recursive: true })
  }
})
