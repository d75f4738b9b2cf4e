/** The plumbing of one node. */
import type { VNode } from 'preact'

export function Plumbing({ node }: { readonly node: string }): VNode {
  return <section class="panel plumbing" aria-label={`Plumbing of ${node}`} />
}
