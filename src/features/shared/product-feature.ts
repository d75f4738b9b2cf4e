/** A feature of the product: its hooks for nodes, for labs and for the `putnext` command. All are optional. */
import type { LabFeature } from '../../lab/plugin.ts'
import type { ToolHooks } from '../../tools/cli/plugin.ts'

export interface ProductFeature extends LabFeature, ToolHooks {}
