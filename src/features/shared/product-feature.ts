/** A feature of the product: its hooks for nodes, for labs and for the `putnext` command. All are optional. */
import type { LabFeature } from '../../lab/lab-feature.ts'
import type { ToolHooks } from '../../tools/cli/tool-hooks.ts'

export interface ProductFeature extends LabFeature, ToolHooks {}
