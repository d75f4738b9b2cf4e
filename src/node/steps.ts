/** The insides of a node that plug-ins get at its start, and the members that they add to it. */

import type { Machine } from '../stack/machine/machine.ts'
import { whenGiven } from './given-plugins.ts'
import type { NodeOptions } from './node-options.ts'
import type { HookWork, NodePlugin } from './plugin.ts'
import type { ConfiguredParts } from './running/apply-settings.ts'

/** The insides of a node that the hooks of its start may use. */
export interface StartContext extends ConfiguredParts {
  readonly options: NodeOptions
  readonly version: string
  readonly machine: Machine
  /** Starts the services of the current configuration. Call it once. */
  startServices(): Promise<void>
}

/** Begins the step of each plug-in in turn, and yields those for which the caller must wait before the next. */
export function* stepsOf<Hooks>(
  plugins: readonly Hooks[],
  step: (plugin: Hooks) => HookWork,
): Generator<Promise<void>> {
  for (const plugin of plugins) {
    const work = step(plugin)
    if (work !== undefined) yield work
  }
}

/** Adds the members of the plug-ins, as soon as these are given. */
export function addMembers(prototype: object): void {
  whenGiven((plugins: readonly NodePlugin[]) => {
    for (const plugin of plugins)
      for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(plugin.members ?? {}))) {
        if (name in prototype)
          throw new Error(`the plug-in ${plugin.name} adds the member ${name}, which a node has`)
        Object.defineProperty(prototype, name, { ...member, enumerable: false })
      }
  })
}
