/** One run of one seed: its lab, its programs and their incarnations. */

import { createHook } from 'node:async_hooks'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { declaredServices } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import type { Node } from '../../node/node.ts'
import { Prng } from '../../stack/base/prng.ts'
import { checkVerdict, type VerdictRules } from '../../stack/base/verdict-rules.ts'
import { readEvent } from '../file/events/events.ts'
import { plainEvents, undoEvents } from '../file/events/plain-events.ts'
import { Simulation } from '../sim/lab.ts'
import { World } from '../sim/world.ts'
import type { LabEvent, LabNode } from '../topology/topology.ts'
import { withAliases } from './aliases.ts'
import { TestCalls } from './calls.ts'
import { CrashPoints } from './disk/crash-points.ts'
import { HostDisks } from './disk/disks.ts'
import { maxTransitUs } from './disk/sync-time.ts'
import { Driver } from './driver.ts'
import { type HostEnd, hostEnd } from './ending.ts'
import { FaultEffects, type FaultOrigin, type SimFaultEffect } from './fault-effects.ts'
import type { HostProgram } from './host.ts'
import { currentIncarnation, ProgramIncarnation } from './incarnation.ts'
import { WORK } from './internals.ts'
import { buildMesh, joinLan } from './mesh.ts'
import {
  type HostStopOptions,
  parseOptions,
  type RestartPolicy,
  refuse,
  restartPolicy,
  type SimulateSettings,
  stopSchema,
} from './options.ts'
import { asError, messageOf, withMessage } from './report.ts'
import { callerLocation } from './runner/caller-location.ts'
import { Site } from './site.ts'

interface HostSettings {
  readonly names?: readonly string[]
  readonly restart?: boolean | RestartPolicy
}

const usesRealFiles = (features: Features, { services }: LabNode): boolean =>
  declaredServices(features).some(([name, info]) => info.usesRealFiles && services[name])

export const rulesOfTest = ({ strict, expect }: SimulateSettings): VerdictRules => ({
  isStrict: strict,
  expect: expect?.filter(kind => kind !== 'unmatched' && kind !== 'untracked'),
})

export class SeedRun {
  readonly settings: SimulateSettings
  readonly stage: Simulation
  readonly driver: Driver
  readonly programs = new Map<string, HostProgram>()
  /** The random faults, also those that were left out. */
  readonly randomFaults: LabEvent[] = []
  readonly folder: string
  readonly body: ProgramIncarnation
  readonly calls = new TestCalls()
  readonly effects: FaultEffects
  readonly workUs: number
  readonly disks: HostDisks = new HostDisks()
  readonly crashPoints: CrashPoints = new CrashPoints()
  readonly site: Site
  /** Work that frees real resources, once all incarnations have ended. */
  readonly cleanups: (() => Promise<void>)[] = []
  isStopped = false
  private workCount = 0
  private nodes: object
  private aliases: ReadonlyMap<string, readonly string[]> = new Map()
  /** The latest end of each node with services. */
  private readonly nodeEnds = new Map<string, HostEnd>()
  private readonly seeds: Prng
  /** Some services use real files, outside any incarnation. The clock must wait for those too. */
  private readonly fileRequests = createHook({
    init: (id, type) => {
      if (WORK.fileCalls.test(type) && !currentIncarnation())
        this.driver.freezes.set(id, 'the files of a service')
    },
    after: id => this.driver.freezes.delete(id),
  })

  /** @param folder - path of an earlier run's folder, for a run that must not differ from it */
  static async start(settings: SimulateSettings, seed: number, folder?: string): Promise<SeedRun> {
    const world = new World(settings.features, {
      seed,
      onEvent(host, { name, text }) {
        if (name === 'stream.module-fault' && !settings.expect?.includes('code'))
          driver.fail(new Error(`host ${host}: ${text}`))
      },
    })
    const driver = new Driver(world, { limitMs: settings.limit, realLimitMs: settings.realLimit })
    const topology = buildMesh(settings, settings.lab.nodes ?? {}, seed)
    return new SeedRun(
      settings,
      await Simulation.start(settings.features, topology, {
        world,
        log() {},
        isSilent: true,
        onStarted: joinLan,
        rules: rulesOfTest(settings),
      }),
      driver,
      folder,
    )
  }

  private constructor(settings: SimulateSettings, stage: Simulation, driver: Driver, folder?: string) {
    if (folder !== undefined) mkdirSync(folder, { mode: 0o700 })
    this.folder = folder ?? mkdtempSync(join(tmpdir(), 'putnext-hosts-'))
    this.settings = settings
    this.stage = stage
    this.nodes = settings.lab.nodes ?? {}
    this.seeds = new Prng(stage.world.seed)
    this.driver = driver
    this.workUs = Math.round((settings.workTime ?? 0) * 1_000)
    this.site = new Site(stage)
    this.effects = new FaultEffects(this, settings.link, settings.callSite)
    this.body = this.newIncarnation('the test', null)
    this.body.waits.push(() => [...this.calls.running.values()])
  }

  private newIncarnation(name: string, node: Node | null): ProgramIncarnation {
    const random = new Prng(this.seeds.below(2 ** 31))
    const incarnation = new ProgramIncarnation({
      name,
      node,
      random,
      machine: this.stage.world.machine(name),
      owner: this,
    })
    this.driver.add(incarnation)
    return incarnation
  }

  fail(thrown: unknown, { name, node }: ProgramIncarnation): void {
    const error = asError(thrown)
    // The program's own errors may begin with the host's name too.
    const isNamed = node === null || error.message.startsWith(`${name} `)
    this.driver.fail(isNamed ? error : withMessage(error, `host ${name}: ${messageOf(error)}`))
  }

  transitUsFrom(name: string): number {
    const { topology, lab } = this.stage
    const links = topology.links.filter(({ ends }) => ends.some(({ node }) => node === name))
    return maxTransitUs(
      links.map(link => lab.impairment(link.name)),
      name,
    )
  }

  noteWork(): void {
    this.workCount++
  }

  /** Lists the effects of the run's faults so far, with those of the options for files. */
  faultEffects(): SimFaultEffect[] {
    const { callSite, workTime } = this.settings
    const { effect } = this.disks
    const option = { target: '', by: 'option', place: callSite } as const
    return [
      ...(workTime ? [{ kind: 'workTime', ...option, times: 1, count: this.workCount }] : []),
      ...this.effects.list(),
      ...(effect.count > 0
        ? [{ kind: 'data-loss', target: '', by: 'call' as const, place: callSite, ...effect }]
        : []),
    ]
  }

  /** @param keys - those of a node in a lab file */
  async add(
    name: string,
    keys: object,
    program?: HostProgram,
    { names = [], restart = false }: HostSettings = {},
  ): Promise<void> {
    if (name.includes('.'))
      refuse(`a host has a short name: write sim.host('${name.split('.')[0]}', …, { names: ['${name}'] })`)
    if (Object.hasOwn(this.nodes, name)) refuse(`there is a host ${name} already`)
    const nodes = { ...this.nodes, [name]: keys }
    const aliases = new Map(this.aliases).set(name, names)
    const topology = withAliases(buildMesh(this.settings, nodes, this.stage.world.seed), aliases)
    this.nodes = nodes
    this.aliases = aliases
    const policy = restartPolicy(restart)
    if (policy) program?.supervise(policy, (ms, isWanted) => this.restartLater(name, ms, isWanted))
    if (topology.nodes.some(node => usesRealFiles(this.settings.features, node))) this.fileRequests.enable()
    await this.driver.exclusive(async () => {
      mkdirSync(join(this.folder, name))
      await this.stage.grow(topology)
      if (program !== undefined) this.programs.set(name, program)
      if (program !== undefined) this.disks.add(name, join(this.folder, name))
      await this.start(name)
    })
    await program?.loaded
  }

  /** A pause stops the host's supervisor too. */
  private restartLater(name: string, ms: number, isWanted: () => boolean): void {
    const { world } = this.stage
    const restart = async (): Promise<void> => {
      if (this.isStopped || !isWanted()) return
      if (world.machine(name).isPaused) return world.machine(name).nextTurn(inTurn, null)
      this.programs.get(name)!.supervisor!.restarts++
      await this.start(name)
    }
    const inTurn = (): void =>
      void this.driver.exclusive(restart, this.body).catch(error => this.body.fail(error))
    world.at(world.nowMs + ms, inTurn)
  }

  isRunning(name: string): boolean {
    return this.stage.lab.names.includes(name) && this.programs.get(name)?.incarnation?.isDead !== true
  }

  canCrash(name: string): boolean {
    const incarnation = this.programs.get(name)?.incarnation
    return this.isRunning(name) || Boolean(incarnation && this.crashPoints.crashed.has(incarnation))
  }

  async happen(text: string): Promise<void> {
    const event = readEvent(this.settings.features, 'at 0s', text, this.stage.topology)
    if (event.action === 'stop') await this.stopHost(event.targets[0]!)
    else {
      const played = this.play(event, { by: 'call', place: callerLocation() })
      const incarnation = this.programs.get(event.targets[0]!)?.incarnation
      // In every second seed, the end of a program comes before the writes that it has only begun.
      if (
        incarnation &&
        ['kill', 'power-off', 'restart'].includes(event.action) &&
        this.stage.world.seed % 2 === 1
      )
        this.driver.postpone(incarnation, /^fs\.write/)
      await played
    }
    if (event.forMs !== undefined) this.undoLater(event).catch(error => this.body.fail(error))
    if (event.action.endsWith('start')) await this.programs.get(event.targets[0]!)?.loaded
  }

  /** Stops a host as `docker stop` does: it sends a signal, and kills the host after a grace period. */
  async stopHost(name: string, options: HostStopOptions = {}): Promise<HostEnd> {
    if (typeof options !== 'object')
      refuse(`${name}.stop: write its options as { signal: 'SIGINT', grace: '30s' }`)
    const { signal, grace } = parseOptions(`${name}.stop`, stopSchema, options)
    const event = readEvent(this.settings.features, 'at 0s', `stop ${name}`, this.stage.topology)
    let ended: Promise<HostEnd> | undefined
    const begin = async (): Promise<void> => {
      const program = this.programs.get(name)
      if (!program) {
        if (options.signal !== undefined || options.grace !== undefined)
          refuse(`${name}.stop: "signal" and "grace" are for programs and servers, and ${name} has services`)
        return void (await this.playPlain(event))
      }
      const incarnation = program.incarnation!
      const reason = `the grace period of ${grace / 1_000} s after ${signal} ran out`
      const kill = (): void =>
        void this.driver.exclusive(() => program.timeOut(incarnation, reason), this.body)
      ended = program.stop(signal)
      // The caller gets the promise only when this turn has ended.
      ended.catch(() => {})
      if (!incarnation.isDead) this.stage.world.at(this.stage.world.nowMs + grace, kill)
    }
    await this.playSerialized(() => [event], undefined, begin)
    const end = (await ended) ?? this.nodeEnds.get(name) ?? hostEnd('SIGKILL')
    // The end of the run ends all programs, and the test must not go on after it.
    return this.isStopped ? new Promise(() => {}) : end
  }

  play(event: LabEvent, origin: FaultOrigin): Promise<void> {
    return this.playSerialized(() => [event], origin)
  }

  /** Restores the values of a link. A lab's `reset` would also end its cut. */
  async resetLink(link: string): Promise<void> {
    const { stage } = this
    const reset = readEvent(this.settings.features, 'at 0s', `reset ${link}`, stage.topology)
    await this.playSerialized(() =>
      plainEvents(reset, stage.topology, () => stage.faultState()).filter(({ action }) => action !== 'join'),
    )
  }

  /** @param eventsOf - called after all earlier events, on whose effects it may depend */
  private playSerialized(
    eventsOf: () => readonly LabEvent[],
    origin?: FaultOrigin,
    play = (plain: LabEvent) => this.playPlain(plain),
  ): Promise<void> {
    if (this.isStopped) refuse('the simulation is over: await every call of sim and its hosts')
    return this.driver.exclusive(async () => {
      for (const event of eventsOf())
        await this.effects.during(event, origin, () => this.stage.lab.perform(event, play))
    }, this.body)
  }

  async undoLater(event: LabEvent): Promise<void> {
    await this.stage.world.delay(event.forMs!)
    await this.playSerialized(() => [
      ...undoEvents(this.settings.features, event, this.stage.topology),
      ...this.oppositeCut(event),
    ])
  }

  /** A lab joins both directions at the end of a one-way cut. Returns the event that cuts the other one again. */
  private oppositeCut({ action, targets, options: { from } }: LabEvent): LabEvent[] {
    if (action !== 'cut' || from === undefined) return []
    const { cuts, links } = this.stage.faultState()
    if (!cuts.some(cut => cut.link === targets[0] && cut.from !== from)) return []
    const other = links.find(({ name }) => name === targets[0])!.ends.find(({ node }) => node !== from)!
    return [{ atMs: 0, action, targets, options: { from: other.node } }]
  }

  /** Random faults meet those of the test, so a host may already be down, or up. */
  private async playPlain(event: LabEvent): Promise<unknown> {
    const { lab, world } = this.stage
    const { action } = event
    const name = event.targets[0]!
    if (action === 'cut') return this.addCut(event)
    if (action === 'kill' || action === 'power-off') this.programs.get(name)?.supervisor?.cancel()
    const incarnation = this.programs.get(name)?.incarnation
    if (incarnation && (action === 'kill' || action === 'restart')) {
      incarnation.end('crash')
      world.machine(name).isPaused = false
      return action === 'restart' && this.start(name)
    }
    if (action === 'start') return this.isRunning(name) || this.start(name)
    if (incarnation && action === 'power-off') {
      incarnation.end(action)
      const refusal = this.disks.refusalFor(name)
      if (refusal && !this.settings.expect?.includes('untracked')) this.driver.fail(refusal)
      // The files that are written back get virtual dates only from an incarnation.
      const loss = this.body.run(() => this.disks.losePower(incarnation, world.seed))
      if (loss) this.programs.get(name)!.print(loss)
    }
    if (['kill', 'power-off', 'pause', 'stop'].includes(action) && !lab.names.includes(name)) return
    if (!incarnation && ['kill', 'power-off', 'stop'].includes(action))
      this.nodeEnds.set(name, hostEnd(action === 'stop' ? 0 : 'SIGKILL'))
    if (incarnation && ['disk', 'backup', 'restore', 'rot'].includes(action))
      refuse(`${action} is for nodes with services, and ${name} runs a program`)
    return this.stage.playPlain(event)
  }

  /** In a lab, a cut replaces its link's last one. Here the two directions add up. */
  private addCut({ targets: [link], options: { from } }: LabEvent): void {
    const { lab } = this.stage
    const isBidirectional = lab.faultState().cuts.some(cut => cut.link === link && cut.from !== from)
    lab.setLink(link!, 'down', isBidirectional ? undefined : from)
  }

  private async start(name: string): Promise<void> {
    const { lab } = this.stage
    if (!lab.names.includes(name)) await lab.startNode(name)
    this.programs.get(name)?.start(this.newIncarnation(name, lab.node(name)))
  }

  /** Throws for the failures that show only when the test's function has returned. */
  checkEnd(): void {
    this.calls.check()
    for (const [name, { pendingExitCode, supervisor }] of this.programs) {
      const error = supervisor?.loadError
      if (error) throw withMessage(error, `host ${name} never loaded: ${error.message}`)
      if (pendingExitCode) throw new Error(`host ${name}: the program set exit code ${pendingExitCode}`)
    }
    checkVerdict(this.stage.verdict(), rulesOfTest(this.settings))
  }

  /** Ends the recording, the test's body and all programs at once. */
  stop(): void {
    this.isStopped = true
    this.fileRequests.disable()
    this.stage.watch.close()
    this.body.end('power-off')
    for (const { incarnation } of this.programs.values()) incarnation?.end('power-off')
  }

  async close(): Promise<void> {
    const { lab } = this.stage
    this.stop()
    for (const close of this.cleanups) await close()
    for (const name of lab.names) await lab.killNode(name)
    this.removeFolder()
  }

  removeFolder(): void {
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 })
  }
}
