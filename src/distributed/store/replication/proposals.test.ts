import { expect, it } from 'vitest'
import type { CommandLog } from '../journal/command-log.ts'
import { type Proposal, Proposals } from './proposals.ts'

/** Follows a log of ten commands of one byte. */
class Follower extends Proposals<Proposal> {
  private readonly commandCost: number
  private spent = 0

  constructor(commandCost: number) {
    const log: Partial<CommandLog> = { committedIndex: 10, commandAt: () => Uint8Array.of(0) }
    super(log as CommandLog, 0)
    this.commandCost = commandCost
  }

  protected override get cost(): number {
    return this.spent
  }

  protected applyRemote(): void {
    this.spent += this.commandCost
  }

  protected applyLocal(): void {}
  protected afterBatch(): void {}
}

it.each([
  [16, [10, 10, 10]],
  [4 * 1024, [4, 8, 10]],
  [1024 * 1024, [1, 2, 3]],
])('applies short commands that cost %i in portions up to %j', (cost, portions) => {
  const follower = new Follower(cost)
  expect(portions.map(() => follower.apply())).toEqual(portions)
})
