/** A host as a test sees it, and the starts and ends of its program. */
import { StackError } from '../../stack/base/errors.ts'
import { eventWords, optionTexts } from '../file/events.ts'
import type { LabAction } from '../file/topology.ts'
import type { Life } from './life.ts'
import { refuse } from './options.ts'
import type { Untyped } from './patches.ts'
import { loadProgram } from './program/program.ts'

const LOG_LINES_MAX = 10_000

export class HostProgram {
  readonly log: string[] = []
  life: Life | null = null
  /** Settles when the latest start has loaded its file, or has ended. */
  loaded: Promise<unknown> = Promise.resolve()
  private exports: Promise<unknown> = this.loaded
  private readonly command: { file: string; env: Record<string, string>; args: string[] }

  constructor(command: HostProgram['command']) {
    this.command = command
  }

  start(life: Life): void {
    const log = (_stream: string, text: string): void => {
      if (this.log.push(text) > LOG_LINES_MAX) this.log.shift()
      life.node?.runtime.watcher?.mark({ kind: 'log', text: text.slice(0, 2_000) })
    }
    const onExit = (code: number): void => {
      if (code !== 0) life.fail(new Error(`the program exited with code ${code}`))
    }
    const load = (): unknown => loadProgram(life, this.command.file, { ...this.command, log, onExit })
    this.life = life
    this.exports = new Promise(resolve => life.machine.soon(() => life.guard(() => resolve(load())), null))
    this.loaded = new Promise(resolve => {
      life.onEnd(resolve)
      this.exports.then(resolve, error => life.fail(error))
    })
  }

  run<T>(work: (exports: Untyped) => T | Promise<T>, isOver: () => boolean): Promise<T> {
    const life = this.life!
    if (life.isDead) return Promise.reject(new StackError('ERR_HANGUP', `${life.name} is down: restart() it`))
    const result = new Promise<T>((resolve, reject) => {
      const forget = life.onEnd(how => {
        // The test may await the result only after the fault that it causes.
        result.catch(() => {})
        if (!isOver()) reject(new StackError('ERR_HANGUP', `${life.name} ended during run(): ${how}`))
      })
      const call = async (exports: unknown): Promise<T> => work(exports)
      this.exports.then(all => life.guard(() => call(all).then(resolve, reject).finally(forget)), reject)
    })
    return result
  }
}

interface HostsRun {
  readonly programs: ReadonlyMap<string, HostProgram>
  readonly isOver: boolean
  isRunning(name: string): boolean
  happen(text: string): Promise<void>
}

export const eventOf = (action: LabAction, targets: string[], options: object = {}): string =>
  eventWords({ action, targets, options: optionTexts(JSON.parse(JSON.stringify(options))) })

export interface SimHost<Exports = Untyped> {
  readonly name: string
  readonly address: string
  /** Folder for the program's files, in its `PUTNEXT_DATA`. It outlasts restarts, and is new for each run. */
  readonly folder: string
  /** The last lines that the program printed. */
  readonly log: readonly string[]
  readonly isRunning: boolean
  /** Calls `work` as a part of the program. Rejects with `ERR_HANGUP` if the host ends first. */
  run<T>(work: (exports: Exports) => T | Promise<T>): Promise<T>
  /** Kills the program. Its stack closes the sockets. */
  crash(): Promise<void>
  /** Ends the program and its stack. Peers get nothing. */
  powerOff(): Promise<void>
  restart(): Promise<void>
  pause(): Promise<void>
  continue(): Promise<void>
  /** Makes the clock wrong, as `{ wall: '-5s', speed: 1.01 }`, or right again. */
  clock(error?: { wall?: string; speed?: number }): Promise<void>
}

export function hostOf(run: HostsRun, name: string, address: string, folder: string): SimHost {
  const program = run.programs.get(name)
  return {
    name,
    address,
    folder,
    log: program?.log ?? [],
    get isRunning() {
      return run.isRunning(name)
    },
    run: work => program?.run(work, () => run.isOver) ?? refuse(`${name} has services, and no program`),
    crash: () => run.happen(`kill ${name}`),
    powerOff: () => run.happen(`power-off ${name}`),
    restart: () => run.happen(`restart ${name}`),
    pause: () => run.happen(`pause ${name}`),
    continue: () => run.happen(`continue ${name}`),
    clock: error => run.happen(eventOf('clock', [name], error)),
  }
}
