/** Measures the links of a lab in real time, by requests to its stacks and its cable process. */

import { randomUUID } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { ControlClient } from '../../node/control/client.ts'
import type { NoteDeviation } from '../../node/flows/channel-client.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { US_BITS } from '../../stack/module/impair/transmitter.ts'
import { UseMeter } from '../../stack/module/impair/use-meter.ts'
import type { StreamUse } from '../../stack/module/impair/use-meters.ts'
import { isImpairedInCable } from '../file/impairments.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { FABRIC, type LabEvent, nodeOf, type Topology } from '../topology/topology.ts'
import type { LinkReport } from './link-reports.ts'
import { linkReports, type ProcessUse } from './link-sums.ts'
import { MeasuredPeriod } from './measured-period.ts'

/** Longest wait for an answer, in ms. */
const REPLY_TIMEOUT_MS = 5_000
/** Longest time for which a process that does not answer holds up the events, in ms. */
const READY_MS = 1_000
/** After these actions, their node answers no more. */
const STOPPING_ACTIONS = ['kill', 'stop', 'restart', 'power-off', 'pause']

const withShortTimeout = (work: Promise<unknown>): Promise<unknown> =>
  Promise.race([work, delay(READY_MS, null, { ref: false })])

/** The same links, idle for a time. */
const idle = (uses: readonly StreamUse[], us: number): StreamUse[] =>
  uses
    .filter(({ rate }) => rate > 0 && us > 0)
    .map(({ stream, isInbound, rate }) => {
      const time = { us, rate, capacityBytes: (us * rate) / US_BITS }
      return { stream, isInbound, ...new UseMeter(0).read(0), ...time }
    })

/** One measurement in one process. Its requests take turns. */
class ProcessMeter {
  private readonly client: ControlClient
  private readonly id = randomUUID()
  private readonly fromUs: number
  private queue: Promise<unknown>
  private hasStarted = false
  /** The readings of its earlier runs. */
  private readonly earlier: StreamUse[][] = []
  /** The reading before an event ended or paused it; null while it runs. */
  private saved: { readonly uses: StreamUse[]; readonly us: number } | null = null

  /** @param before - the measurement that this one replaces */
  constructor(socket: string, fromUs: number, before: ProcessMeter | undefined) {
    this.client = new ControlClient(socket, REPLY_TIMEOUT_MS)
    this.fromUs = fromUs
    this.queue = before?.queue ?? Promise.resolve()
  }

  /** @returns null if the process does not have this measurement, and undefined if it does not answer */
  private async query(query = ''): Promise<StreamUse[] | null | undefined> {
    const path = `/link-use?id=${this.id}${query}`
    return (await this.client.json<{ uses: StreamUse[] | null }>('GET', path).catch(() => {}))?.uses
  }

  private serialize<Result>(act: () => Promise<Result>): Promise<Result> {
    const done = this.queue.then(act)
    this.queue = done
    return done
  }

  /** The saved reading, and the idle time since then. */
  private get offlineReadings(): StreamUse[][] {
    const { saved, fromUs } = this
    return saved === null ? [] : [saved.uses, idle(saved.uses, hostNowUs() - Math.max(fromUs, saved.us))]
  }

  /** Begins or goes on, if the process runs by now. */
  resume(): Promise<void> {
    return this.serialize(async () => {
      if (this.hasStarted && this.saved === null) return
      if (this.saved === null || !(await this.query())) {
        if (!(await this.query(`&from=${Math.round(this.fromUs)}`))) return
        this.earlier.push(...this.offlineReadings)
      }
      this.hasStarted = true
      this.saved = null
    })
  }

  save(): Promise<void> {
    return this.serialize(async () => {
      const uses = this.saved === null && (await this.query())
      if (uses) this.saved = { uses, us: hostNowUs() }
    })
  }

  /** @returns null if a part of the measurement is lost */
  read(isPaused: boolean): Promise<StreamUse[][] | null> {
    return this.serialize(async () => {
      const uses = isPaused ? undefined : await this.query()
      if (uses) return [...this.earlier, uses]
      const isOffline = uses === undefined && (this.saved !== null || !this.hasStarted)
      return isOffline ? [...this.earlier, ...this.offlineReadings] : null
    })
  }

  close(): Promise<unknown> {
    return this.serialize(() => this.query('&end'))
  }
}

/** The processes that impair the lab's links. */
function impairingProcesses(topology: Topology): string[] {
  const isStack = (node: string): boolean =>
    topology.mode !== 'netns' || nodeOf(topology, node).kind !== 'linux'
  const all = topology.links.flatMap(link =>
    isImpairedInCable(topology, link) ? FABRIC : link.ends.map(({ node }) => node).filter(isStack),
  )
  return [...new Set(all)]
}

export class RemoteLinkMeters {
  readonly period = new MeasuredPeriod({ begin: fromUs => this.begin(fromUs), read: () => this.read() })
  /** Resolves when the processes have begun to measure. */
  ready: Promise<unknown> = Promise.resolve()
  private readonly topology: Topology
  private readonly nowUs: () => number
  private readonly note: NoteDeviation
  private readonly processes = new Map<string, ProcessMeter>()
  private readonly paused = new Set<string>()

  /** @param nowUs - reads the lab's clock */
  constructor(topology: Topology, nowUs: () => number, note: NoteDeviation) {
    this.topology = topology
    this.nowUs = nowUs
    this.note = note
  }

  /** Lets the processes load their code for this, so that they can begin at once. */
  prepare(): Promise<unknown> {
    const directory = new LabDirectory(this.topology.name)
    const ask = (name: string): Promise<unknown> =>
      new ControlClient(directory.socket(name), READY_MS).json('GET', '/link-use?id=')
    return Promise.allSettled(impairingProcesses(this.topology).map(ask))
  }

  private begin(labUs: number): void {
    const fromUs = hostNowUs() + labUs - this.nowUs()
    const { topology, processes } = this
    const directory = new LabDirectory(topology.name)
    for (const name of impairingProcesses(topology))
      processes.set(name, new ProcessMeter(directory.socket(name), fromUs, processes.get(name)))
    this.ready = withShortTimeout(this.eachUnpaused(process => process.resume()))
  }

  private eachUnpaused(act: (process: ProcessMeter) => Promise<unknown>): Promise<unknown> {
    return Promise.all([...this.processes].map(([name, process]) => this.paused.has(name) || act(process)))
  }

  private read(): Promise<(readonly [process: string, runs: StreamUse[][] | null])[]> {
    const { processes, paused } = this
    return Promise.all(
      [...processes].map(async ([name, one]) => [name, await one.read(paused.has(name))] as const),
    )
  }

  /** Plays a fault, and keeps the figures of a node that it ends. */
  async around({ action, targets: [node = ''] }: LabEvent, apply: () => Promise<void>): Promise<void> {
    if (STOPPING_ACTIONS.includes(action))
      await withShortTimeout(Promise.resolve(this.processes.get(node)?.save()))
    try {
      await apply()
      if (action === 'reset') this.paused.clear()
      else if (action === 'pause') this.paused.add(node)
      else if (action === 'continue' || STOPPING_ACTIONS.includes(action)) this.paused.delete(node)
    } finally {
      await withShortTimeout(this.eachUnpaused(process => process.resume()))
    }
  }

  /** The figures so far, of the processes that answer. */
  async peek(): Promise<LinkReport[]> {
    const readings = (await this.read()).flatMap(([process, runs]) =>
      (runs ?? []).map(uses => ({ process, uses })),
    )
    return linkReports(this.topology, readings)
  }

  async end(): Promise<LinkReport[]> {
    const readings: ProcessUse[] = []
    for (const [process, runs] of (await this.period.end()) ?? []) {
      readings.push(...(runs ?? []).map(uses => ({ process, uses })))
      if (runs === null)
        this.note({
          kind: 'late',
          place: process === FABRIC ? 'the cable process' : process,
          count: 1,
          unit: 'reading',
          text: 'of links left out, because the process did not answer, or had lost its figures',
          remedy: 'repeat the run, and let no other command play events or restart nodes meanwhile',
        })
    }
    await withShortTimeout(this.eachUnpaused(process => process.close()))
    return linkReports(this.topology, readings)
  }
}
