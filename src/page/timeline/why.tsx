/** The causes of the selected event. */
import type { VNode } from 'preact'

export function WhyPanel(): VNode {
  return <section class="panel why" aria-label="Causes" />
}
