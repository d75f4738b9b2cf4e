/** A feature of the product: its hooks for nodes, for labs and for the `putnext` command. All are optional. */
import type { LabFeature } from '../../lab/plugin.ts'
import type { ToolHooks } from '../../tools/cli/plugin.ts'

export interface ProductFeature<Keys = unknown, Services = unknown> extends LabFeature, ToolHooks {
  readonly keys?: Keys & NonNullable<LabFeature['keys']>
  readonly services?: Services & NonNullable<LabFeature['services']>
}

/** Infers the types of a feature's keys and services, from which those of a node file are derived. */
export const declareFeature = <Keys, Services>(feature: ProductFeature<Keys, Services>) => feature
