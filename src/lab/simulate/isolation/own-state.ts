/** State that Node keeps once for a process, and that each host must have for itself. */
import type { Patches } from '../patches.ts'
import { patchHooks } from './hooks.ts'
import { patchRegistries } from './registries.ts'
import { patchSettings } from './settings.ts'
import { patchTimeline } from './timeline.ts'

export function patchOwnState(patches: Patches): void {
  patchHooks(patches)
  patchRegistries(patches)
  patchSettings(patches)
  patchTimeline(patches)
}
