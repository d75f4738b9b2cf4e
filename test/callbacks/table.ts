/** The rule of docs/reference/errors.md, "Exceptions in your callbacks", as a table of cases. */
import { expect, it } from 'vitest'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import type { WorldOptions } from '../../src/lab/sim/world.ts'
import { ProcessErrors } from '../support/uncaught.ts'

export const BUG = 'a bug in a callback'

/** What a case gets. */
export class Scene {
  /** Number of exceptions so far. */
  throws = 0
  readonly error = new Error(BUG)
  /** The callback under test. */
  readonly bug = (): never => {
    this.throws++
    throw this.error
  }
  /** Throws only at its first call. */
  readonly bugOnce = (): void => (this.throws === 0 ? this.bug() : undefined)
  /** Set by {@link start}. Its end fails the case if a message has leaked. */
  world!: World

  /** Starts a node in virtual time. */
  start(config: object = {}, options: WorldOptions = {}): Promise<Node> {
    this.world ??= new World(options)
    return this.world.start(checkNodeConfig({ version: 1, name: 'n1', ...config }))
  }
}

/**
 * Where the exceptions must arrive. For `handled`, the case checks the handler or the rejection itself, and nothing may
 * reach the process. Each case also checks that its object goes on working.
 */
type Outcome = 'uncaught' | 'warning' | 'handled'

export type Case = readonly [name: string, outcome: Outcome, play: (scene: Scene) => Promise<void> | void]

export function testCases(cases: readonly Case[]): void {
  it.each(cases)('%s: %s', async (_name, outcome, play) => {
    using seen = new ProcessErrors()
    const scene = new Scene()
    await play(scene)
    await scene.world?.end()
    await seen.flush()
    expect(scene.throws).toBeGreaterThan(0)
    expect(seen.uncaught).toEqual(Array(outcome === 'uncaught' ? scene.throws : 0).fill(scene.error))
    expect(seen.warnings.some(text => text.includes(BUG))).toBe(outcome === 'warning')
  })
}
