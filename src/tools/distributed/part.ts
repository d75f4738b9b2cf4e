/** The commands and benchmarks of the distributed layer. */
import type { ToolPart } from '../part.ts'

export const distributedTools: ToolPart = {
  name: 'distributed tools',
}
