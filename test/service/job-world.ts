/** Jobs of a cluster in virtual time. Programs are processes of their own: they go on while the process of their node stands still, or has died. */

import { Mirror } from '../../src/distributed/cluster/mirror.ts'
import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import { JobBoard } from '../../src/features/cluster/service/jobs/board.ts'
import { hasJobEnded, type TaskEnd } from '../../src/features/cluster/service/jobs/job.ts'
import {
  JobNode,
  type Launch,
  type TaskControl,
  type TaskRunner,
} from '../../src/features/cluster/service/jobs/job-node.ts'
import type { Job, Order } from '../../src/features/cluster/service/jobs/jobs-types.ts'
import { delay } from '../../src/stack/base/delay.ts'
import type { Mark } from '../../src/stack/base/mark.ts'
import { after, milliseconds } from '../../src/stack/base/time.ts'
import { Timer } from '../../src/stack/base/timers.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'
import { MemberWorld, type Process } from '../cluster/member-world.ts'

/** As the guard of real programs: it ends them before others may begin. */
const EARLY_MS = 500
const TOLD_MS = 100

export interface Program extends Launch {
  readonly on: Process
  /** When it ends by itself. */
  readonly endMs: number
  /** When it is ended unless its node tells more. */
  untilMs: number
  end: TaskEnd | null
}

export const order = (more: Partial<Order> = {}): Order => ({
  ...{ name: 'test', command: ['true'], files: [], environment: [], nodes: 1, cpus: 1, memory: 0 },
  ...{ retries: 0, timeoutMs: 0, onStack: false, ...more },
})

export class JobWorld {
  readonly members: MemberWorld
  readonly nodes = new Map<string, JobNode>()
  readonly programs: Program[] = []
  /** As the store has it. */
  readonly board = new JobBoard('c', new XdrBytes())
  /** What a program does, by the name of its job. */
  behave: (launch: Launch) => { readonly ms: number; readonly exitCode: number } = () => ({
    ms: 1_000,
    exitCode: 0,
  })
  /** Why a node cannot run programs, by its name. */
  readonly troubles = new Map<string, string>()
  /** Whether a node can get the files of jobs. */
  hasFiles: (node: string) => boolean = () => true
  /** What a program does when it is asked to stop. */
  onStop: { readonly ms: number; readonly exitCode: number } = { ms: 0, exitCode: 143 }
  readonly events: string[] = []
  readonly marks: string[] = []
  private readonly ended = new Map<number, string>()

  private constructor(members: MemberWorld) {
    this.members = members
    const { client, time } = members.site
    const mirror = new Mirror(client, time, this.board)
    mirror.listen(() => this.look())
    void mirror.run()
  }

  static async open(seed = 1): Promise<JobWorld> {
    return new JobWorld(await MemberWorld.open(seed))
  }

  start(name: string, cpus = 2): Process {
    const process = this.members.start(name, {}, 0)
    const { machine, member, store } = process
    const time = {
      clock: machine.clock,
      timers: createTimers(machine),
      wallMs: () => this.members.world.nowMs + 1,
      watcher: { mark: ({ text }: Mark) => void this.marks.push(`${name} ${text}`) },
    }
    const runner: TaskRunner = {
      run: async (launch, leash) => {
        const failure = this.troubles.get(name)
        if (failure !== undefined) return { exitCode: -1, failure, externalCause: 'node' }
        if (!this.hasFiles(name))
          return { exitCode: -1, failure: 'its files are missing', externalCause: 'files' }
        return this.begin(process, launch, leash)
      },
      check: async () => this.troubles.get(name) ?? null,
      fetch: async () => this.hasFiles(name),
    }
    const offer = { address: `at ${name}`, addresses: [], port: 1, cpus, memory: 0, submitters: [] }
    this.nodes.set(
      name,
      new JobNode({
        cluster: 'c',
        member,
        store,
        time,
        runner,
        offer,
        onEvent: (...said) => this.events.push(said.join(' ')),
      }),
    )
    return process
  }

  private async begin(
    on: Process,
    launch: Launch,
    { kill, stop, remainingMs }: TaskControl,
  ): Promise<TaskEnd> {
    const { world } = this.members
    const { machine } = on
    const time = { clock: machine.clock, timers: createTimers(machine) }
    const told = (): number => world.nowMs + remainingMs() / machine.clockSpeed - EARLY_MS
    const { ms, exitCode } = this.behave(launch)
    const program: Program = { ...launch, on, endMs: world.nowMs + ms, untilMs: told(), end: null }
    this.programs.push(program)
    const ended = (end: TaskEnd): void => {
      program.end ??= end
    }
    // What the guard does, in a process of its own.
    const guard = (): void => {
      if (program.end !== null) return
      if (world.nowMs >= program.untilMs) return ended({ exitCode: -1, failure: 'its node was cut off' })
      if (world.nowMs >= program.endMs) return ended({ exitCode, failure: '', isUnprompted: !stop.aborted })
      world.at(world.nowMs + 10, guard)
    }
    guard()
    const tell = new Timer(() => {
      program.untilMs = told()
      time.timers.arm(tell, after(time.clock.now(), milliseconds(TOLD_MS)))
    })
    time.timers.arm(tell, time.clock.now())
    kill.addEventListener('abort', () => ended({ exitCode: -1, failure: 'killed' }))
    stop.addEventListener('abort', () => {
      const end = (): void => ended({ exitCode: this.onStop.exitCode, failure: '' })
      if (this.onStop.ms === 0) end()
      else world.at(world.nowMs + this.onStop.ms, end)
    })
    while (program.end === null) await delay(time, 10)
    time.timers.cancel(tell)
    return program.end
  }

  /** A job that is over stays what it is. */
  private look(): void {
    for (const [id, job] of this.board.jobs) {
      if (!hasJobEnded(job)) {
        if (this.ended.has(id)) this.members.fail(`job ${id} goes on after its end`)
        continue
      }
      const text = JSON.stringify(job, (_, value) => (typeof value === 'bigint' ? `${value}` : value))
      if ((this.ended.get(id) ?? text) !== text) this.members.fail(`job ${id} ends twice`)
      this.ended.set(id, text)
    }
  }

  get running(): Program[] {
    return this.programs.filter(({ end }) => end === null)
  }

  /** Never twice at once. */
  check(): void {
    const seen = new Map<string, Program>()
    for (const program of this.running) {
      const key = `${program.id}.${program.task}`
      const other = seen.get(key)
      if (other !== undefined) this.members.fail(`${key} runs on ${other.on.name} and ${program.on.name}`)
      seen.set(key, program)
    }
  }

  async run(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 20) {
      await this.members.run(Math.min(left, 20))
      this.check()
    }
  }

  /** Its process dies; what it started ends when its guard notices. */
  kill(name: string): void {
    const process = this.members.processes.get(name)!
    this.members.kill(name)
    this.nodes.delete(name)
    for (const program of this.running)
      if (program.on === process) program.end = { exitCode: -1, failure: 'its node died' }
  }

  submit(by: string, more: Partial<Order> = {}, request?: string): Promise<number> {
    return this.members.world.until(this.nodes.get(by)!.submit(order(more), '', request))
  }

  job(id: number): Job {
    return this.board.jobs.get(id)!
  }
}
