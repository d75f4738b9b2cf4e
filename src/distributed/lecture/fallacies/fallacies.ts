/** Each fallacy, with a naive program that assumes it and our program that does not. */
import { administrator } from './administrator.ts'
import { bandwidth } from './bandwidth.ts'
import { cost } from './cost.ts'
import { homogeneous } from './homogeneous.ts'
import { latency } from './latency.ts'
import { reliable } from './reliable.ts'
import type { Fallacy } from './scene.ts'
import { secure } from './secure.ts'
import { topology } from './topology.ts'

export const fallacies = {
  reliable,
  latency,
  bandwidth,
  secure,
  topology,
  administrator,
  cost,
  homogeneous,
} satisfies Record<string, Fallacy>
