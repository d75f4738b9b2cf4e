/** The map: nodes and links, with their state and traffic. */
import type { VNode } from 'preact'
import { now } from '../state.ts'

export function LabMap(): VNode {
  return (
    <section class="panel map" aria-label="Map">
      {JSON.stringify(now.value?.moment)}
    </section>
  )
}
