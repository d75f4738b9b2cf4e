/** Fails the test for work that the simulation cannot wait for, since the clock would run away from it. */
import childProcess from 'node:child_process'
import { readFileSync } from 'node:fs'
import { Readable } from 'node:stream'
import { Worker } from 'node:worker_threads'
import { StackError } from '../../../stack/base/errors.ts'
import { currentIncarnation, type ProgramIncarnation, perIncarnation } from '../incarnation.ts'
import { spawnMethod, WORK } from '../internals.ts'
import type { Patches } from '../patches.ts'
import { warn } from './warnings.ts'

/** Kinds of work, with a description and advice. */
const REFUSALS: readonly (readonly [RegExp, string, string])[] = [
  [/^PROCESSWRAP$/, 'a child process', 'Make that program a host of its own.'],
  [/^WORKER$/, 'a worker thread', 'Do its work in the main thread.'],
  [/^(FSEVENTWRAP|STATWATCHER)$/, 'a watcher of files', 'Switch watching off, or poll with a timer.'],
  [/^stdin$/, 'standard input', 'Pass the input in a file, in "args" or in "env".'],
  [/^STREAMPIPE$/, "HTTP/2's respondWithFile or respondWithFD", 'Pipe a read stream instead.'],
  [/^PIPE/, 'a pipe or a Unix socket', 'Use TCP.'],
  [/^add-on /, 'an add-on with sockets or events of its own', 'Use a package in plain JavaScript.'],
  [/^/, 'unknown asynchronous work', 'Use its synchronous form, or a package in plain JavaScript.'],
]

/** Imports of an add-on that start work of which Node's hooks see nothing. */
const UNSEEN_CALLS =
  /\0_?(socket|uv_(?:poll_start|tcp_init|udp_init|timer_start|async_init|queue_work|spawn))\0/

/** Imports of an add-on that read the real clock or real random numbers. */
const REAL_VALUES =
  /\0_?(gettimeofday|clock_gettime|uv_hrtime|uv_now|getrandom|getentropy|arc4random\w*|RAND_bytes|_ZNSt6chrono\w*3nowEv)\0/

/** Fails the test. @returns the error, whose stack shows the program's call */
export function refuse(incarnation: ProgramIncarnation, kind: string): Error {
  const [, description, advice] = REFUSALS.find(([pattern]) => pattern.test(kind))!
  const hint = incarnation.node === null ? 'Do it before simulate(), or in sim.outside(() => ...).' : advice
  const error = new StackError(
    'ERR_NOT_SUPPORTED',
    `${incarnation.name} uses ${description} (${kind}), which cannot be simulated. ${hint}`,
  )
  incarnation.fail(error)
  return error
}

const stdinOf = perIncarnation(incarnation => new Readable({ read: () => void refuse(incarnation, 'stdin') }))

export function patchGuards(patches: Patches): void {
  // Node opens these at their first use, which must not count as the work of an incarnation.
  void [process.stdout, process.stderr]
  const stdin = Object.getOwnPropertyDescriptor(process, 'stdin')!
  patches.define(process, 'stdin', {
    get: () => {
      const incarnation = currentIncarnation()
      return incarnation ? stdinOf(incarnation) : (stdin.get?.call(process) ?? stdin.value)
    },
  })
  patches.swap(childProcess.ChildProcess.prototype, spawnMethod, incarnation => {
    throw refuse(incarnation, 'PROCESSWRAP')
  })
  for (const name of ['spawnSync', 'execSync', 'execFileSync'])
    patches.swap(childProcess, name, (incarnation, args, original) => {
      if (incarnation.node !== null) throw refuse(incarnation, 'PROCESSWRAP')
      return original(...args)
    })
  patches.swap(Worker.prototype, 'postMessage', function (incarnation, args, original) {
    if (!WORK.isLoaderThread(this)) throw refuse(incarnation, 'WORKER')
    return original.apply(this, args)
  })
  patches.swap(Atomics, 'waitAsync', (incarnation, args, original) => {
    if (incarnation.node !== null) throw refuse(incarnation, 'Atomics.waitAsync')
    return original(...args)
  })
  patches.swap(process, 'dlopen', (incarnation, args, original) => {
    const binary = readFileSync(args[1], 'latin1')
    const call = UNSEEN_CALLS.exec(binary)
    if (call !== null) throw refuse(incarnation, `add-on ${args[1]} calls ${call[1]}`)
    const real = REAL_VALUES.exec(binary)
    const advice = binary.includes('SQLite format 3') ? ' So does its SQL, unlike that of node:sqlite.' : ''
    if (real !== null)
      warn(
        incarnation,
        `the add-on ${args[1]}`,
        `It calls ${real[1]}, and so sees real time or randomness.${advice}`,
      )
    return original(...args)
  })
}
