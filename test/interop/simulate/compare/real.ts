/** Runs a scenario on Linux: with real processes, on the loopback interface. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { until } from '../../../support/until.ts'
import { LOOPBACK, RealServer } from './real-server.ts'
import type { Stage, StageProgram, StageScenario } from './stage.ts'

class RealProgram implements StageProgram {
  readonly address = LOOPBACK
  readonly file: string
  private readonly child: ChildProcess
  private readonly exited: Promise<unknown>
  private calls = 0

  constructor(file: string) {
    this.file = file
    this.child = fork(new URL('child.mjs', import.meta.url), [`./${file}`], { execArgv: [] })
    this.exited = once(this.child, 'exit')
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null
  }

  call<T>(name: string, ...args: unknown[]): Promise<T> {
    const { child } = this
    const id = ++this.calls
    return new Promise((resolve, reject) => {
      const hear = (answer: { id: number; value: T; failure?: string }): void => {
        if (answer.id !== id) return
        child.off('message', hear)
        if (answer.failure) reject(new Error(answer.failure))
        else resolve(answer.value)
      }
      // A process that has exited cannot be sent the call.
      child.on('message', hear).send({ id, name, args }, () => {})
      void this.exited.then(() => resolve('exited' as T))
    })
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL')
    await this.exited
  }
}

/** Processes that earlier scenarios have left, since starting one takes longer than most scenarios. */
const spares: RealProgram[] = []

export const endSpares = (): Promise<unknown> => Promise.all(spares.splice(0).map(each => each.kill()))

/** Unread bytes from which a socket counts as full. Only a large output exceeds this. */
const FULL_BYTES = 16 * 1024

/** The connections of a port, from /proc/net/tcp. */
function socketsOf(port: number) {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  return readFileSync('/proc/net/tcp', 'latin1')
    .split('\n')
    .map(line => {
      const [, local = '', remote = '', state, queues = '', timer = ''] = line.trim().split(/\s+/)
      const [unacknowledged, unread = 0] = queues.split(':').map(hex => Number.parseInt(hex, 16))
      return {
        local,
        remote,
        unacknowledged,
        unread,
        isListener: state === '0A',
        isOver: timer.startsWith('03'),
      }
    })
    .filter(
      ({ local, remote, isListener }) => !isListener && [local, remote].some(end => end.endsWith(suffix)),
    )
}

/** True if each open socket has its peer, and that peer has acknowledged all data or is full. */
function isQuiet(port: number): boolean {
  const sockets = socketsOf(port)
  return sockets.every(({ local, remote, unacknowledged, isOver }) => {
    const peer = sockets.find(each => each.local === remote && each.remote === local)
    return isOver || (peer !== undefined && (unacknowledged === 0 || peer.unread >= FULL_BYTES))
  })
}

export async function runReal(scenario: StageScenario): Promise<readonly string[]> {
  const programs: RealProgram[] = []
  const servers: RealServer[] = []
  const stage: Stage = {
    async program(file) {
      const index = spares.findIndex(each => each.file === file)
      programs.push(index < 0 ? new RealProgram(file) : spares.splice(index, 1)[0]!)
      return programs.at(-1)!
    },
    async server(description) {
      const server = await RealServer.create(description)
      servers.push(server)
      await server.start()
      return server
    },
    settle: port => until(() => isQuiet(port), `silence on port ${port}`),
    until,
  }
  try {
    return await scenario(stage)
  } finally {
    for (const program of programs) await program.call('close')
    spares.push(...programs.filter(each => each.isRunning))
    for (const server of servers) await server.remove()
  }
}
