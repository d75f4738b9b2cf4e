// @module-tag short
/** Calls of hooks are type-checked. The assertions here are for `npm run check`: they do nothing at run time. */
import { expectTypeOf, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import type { Node } from '../../src/entry/node.ts'
import { labHooks } from '../../src/lab/plugin.ts'
import { agentOf, nodeHooks } from '../../src/node/plugin.ts'
import { isProtected } from '../../src/node/services/hooks.ts'
import type { StartContext } from '../../src/node/steps.ts'

it('a hook accepts only the arguments that it declares', () => {
  const neverCalled = (node: Node, start: StartContext): void => {
    isProtected(FEATURES, node.config)
    // @ts-expect-error
    isProtected(FEATURES, 42)
    // @ts-expect-error
    agentOf(FEATURES, node.config)?.started(node.config)
    for (const plugin of nodeHooks(FEATURES)) {
      plugin.beforeServices?.(node, start)
      // @ts-expect-error
      plugin.beforeServices?.('not a node', start)
      // @ts-expect-error
      plugin.beforeServices?.(node, null)
    }
    // @ts-expect-error
    for (const plugin of labHooks(FEATURES)) plugin.announcedBy?.(node)
  }
  expectTypeOf(neverCalled).toBeFunction()
})
