/** Starts, loads and stops arms, and collects their figures. */
import { StackError } from '../../../stack/base/errors.ts'
import { type BenchFigure, isStarved } from './figures.ts'
import type { BenchGap } from './gaps.ts'
import type { Arm, ArmSetup, LoadTimes, ScenarioTiming } from './harness.ts'

/** Longest warm-up of processes that were kept from an earlier round, as a part of the load. V8 has compiled by then. */
const REUSED_WARMUP_SHARE = 0.3

/** One arm in one round. */
export interface ArmTurn {
  readonly scenario: ScenarioTiming & { readonly name: string }
  readonly arm: Arm
  readonly round: number
}

export class ArmRunner {
  private readonly options: LoadTimes
  private readonly onFailure: ((gap: BenchGap) => void) | undefined
  private readonly results = new Map<string, BenchFigure & { readonly rounds: number[] }>()
  private readonly running = new Set<ArmSetup>()
  private readonly failedNames = new Set<string>()
  private readonly failedBaselines = new Set<Arm>()

  /** @param onFailure - called for each baseline that fails */
  constructor(options: LoadTimes, onFailure?: (gap: BenchGap) => void) {
    this.options = options
    this.onFailure = onFailure
  }

  get figures(): BenchFigure[] {
    return [...this.results.values()].filter(({ arm }) => !this.failedNames.has(arm))
  }

  hasFailed(baseline: Arm): boolean {
    return this.failedBaselines.has(baseline)
  }

  async start(arm: ArmSetup): Promise<void> {
    this.running.add(arm)
    for (const part of arm.parts) await this.attempt(arm, () => part.start())
    await this.attempt(arm, async () => arm.begin?.(this.options))
  }

  /** Runs the turns side by side. */
  async step(turns: readonly ArmTurn[]): Promise<void> {
    // All processes are up before a load begins: a start takes a whole processor.
    for (const turn of turns)
      if (!this.running.has(turn.arm)) await this.tolerateBaselineFailure(turn, () => this.start(turn.arm))
    const load = (turn: ArmTurn): Promise<void> => this.attempt(turn.arm, () => this.load(turn))
    await Promise.all(turns.map(turn => this.tolerateBaselineFailure(turn, () => load(turn))))
  }

  /** Stops all processes, so that pending waits on them fail. `endAll` awaits their exit. */
  interrupt(): void {
    for (const { parts } of this.running) for (const part of parts) void part.stop()
  }

  /** Lets the running arms check their processes, and stops them. */
  async finishAll(): Promise<void> {
    for (const arm of [...this.running].reverse()) await this.finish(arm)
  }

  async endAll(): Promise<void> {
    for (const arm of [...this.running].reverse()) await this.end(arm)
  }

  private async finish(arm: ArmSetup): Promise<void> {
    if (arm.verify !== undefined) await this.attempt(arm, arm.verify)
    await this.end(arm)
  }

  private async end(arm: ArmSetup): Promise<void> {
    for (const part of [...arm.parts].reverse()) await part.stop()
    this.running.delete(arm)
  }

  private async load({ scenario, arm, round }: ArmTurn): Promise<void> {
    const { options, results: found } = this
    const { name, seconds = options.seconds, keep = false } = scenario
    const longest = keep && round > 0 ? REUSED_WARMUP_SHARE * Math.min(1, seconds) : Infinity
    const warmupSeconds = Math.min(options.warmupSeconds, longest)
    const { isTrial, signal } = options
    const given = await arm.run({ seconds, warmupSeconds, isTrial, signal }, round)
    for (const [figure, value] of Object.entries(given)) {
      const key = `${name}/${arm.name}/${figure}`
      const { rounds } = found.getOrInsert(key, { scenario: name, arm: arm.name, figure, rounds: [] })
      while (rounds.length < round) rounds.push(Number.NaN)
      rounds.push(isStarved(figure, value) ? Number.NaN : value)
    }
    if (!keep) await this.finish(arm)
  }

  /** A baseline that fails keeps the figures of its earlier rounds, and has no further turn in its scenario. */
  private async tolerateBaselineFailure(
    { scenario, arm, round }: ArmTurn,
    work: () => Promise<void>,
  ): Promise<void> {
    try {
      if (!this.hasFailed(arm)) await work()
    } catch (error) {
      if (!arm.isBaseline || !(error instanceof StackError) || error.code !== 'ERR_HOST') throw error
      this.failedBaselines.add(arm)
      const reason = `failed in round ${round + 1}: ${error.message.replace(/\s+/g, ' ')}`
      this.onFailure?.({ scenario: scenario.name, arm: arm.name, kind: 'failed', reason })
      await this.end(arm)
    }
  }

  private async attempt(arm: ArmSetup, work: () => Promise<void>): Promise<void> {
    try {
      this.options.signal?.throwIfAborted()
      if (!this.failedNames.has(arm.name)) await work()
    } catch (error) {
      // Ctrl-C also ends the arms' processes. Do not report that as their failure.
      this.options.signal?.throwIfAborted()
      if (arm.failed === undefined || !(error instanceof StackError)) throw error
      this.failedNames.add(arm.name)
      arm.failed(error)
      for (const one of this.running) if (one.name === arm.name) await this.end(one)
    }
  }
}
