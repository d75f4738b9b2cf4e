import type { InprocLab } from '../inproc/inproc-lab.ts'
import type { SimStage } from '../player/player.ts'
import type { LabLinks } from './lab-links.ts'
import type { World } from './world.ts'

/** A simulation as the core's own players see it: with its links, its machines and its watch. */
export interface CoreStage extends SimStage {
  readonly world: World
  readonly lab: InprocLab
  readonly links: LabLinks
}
