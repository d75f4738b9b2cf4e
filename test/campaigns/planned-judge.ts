/** The judge of the campaign of planned operations: it compares what callers were told with what happened. */
import { StackError } from '../../src/stack/base/errors.ts'

export type Told = 'done' | 'not done' | 'unknown'

/** Only an error without `mayHaveRun` promises that nothing was done. */
export const toldBy = (error: unknown): Told =>
  error instanceof StackError && !error.mayHaveRun ? 'not done' : 'unknown'

export class PlannedRecord {
  readonly problems: string[] = []
  /** The operations that the seed drew, as text. */
  readonly log: string[] = []
  /** By the name of each call. One that has not returned is unknown. */
  readonly told = new Map<string, Told>()
  private readonly effects = new Map<string, number>()

  /** Notes what a call tells its caller. @returns its result; null after an error */
  async call<T>(name: string, act: () => Promise<T>): Promise<{ readonly result: T } | null> {
    this.told.set(name, 'unknown')
    try {
      const result = await act()
      this.told.set(name, 'done')
      return { result }
    } catch (error) {
      if (!(error instanceof StackError)) this.problems.push(`${name} throws ${(error as Error).stack}`)
      this.told.set(name, toldBy(error))
      return null
    }
  }

  /** Notes the effect of a call, as seen where it takes place. */
  happened(name: string): void {
    this.effects.set(name, (this.effects.get(name) ?? 0) + 1)
  }

  require(holds: boolean, problem: string): void {
    if (!holds) this.problems.push(problem)
  }

  /** @param kinds - the first words of calls that must have succeeded at least once, or the run proves nothing */
  judge(kinds: readonly string[]): string[] {
    for (const [name, told] of this.told) {
      const count = this.effects.get(name) ?? 0
      this.require(count <= 1, `${name} happened ${count} times`)
      this.require(count > 0 || told !== 'done', `${name} was reported as done, but did not happen`)
      this.require(count === 0 || told !== 'not done', `${name} was reported as not done, but happened`)
    }
    for (const kind of kinds) {
      const hasSucceeded = [...this.told].some(([name, told]) => name.startsWith(kind) && told === 'done')
      this.require(hasSucceeded, `no ${kind} has succeeded`)
    }
    return this.problems
  }
}

export interface PlannedRun {
  readonly problems: readonly string[]
  /** The operations that the seed drew, as text. */
  readonly drawn: string
  readonly told: ReadonlyMap<string, Told>
}

/** Plays a run, and judges it. An exception is one more problem. */
export async function judged(
  kinds: readonly string[],
  play: (record: PlannedRecord) => Promise<void>,
): Promise<PlannedRun> {
  const record = new PlannedRecord()
  const result = { problems: record.problems, told: record.told }
  try {
    await play(record)
    record.judge(kinds)
  } catch (error) {
    record.problems.push((error as Error).stack!)
  }
  return { ...result, drawn: record.log.join('\n') }
}
