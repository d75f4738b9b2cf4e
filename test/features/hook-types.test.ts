// @module-tag short
/** Calls of hooks are type-checked. The assertions here are for `npm run check`: they do nothing at run time. */
import { expectTypeOf, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import type { Node } from '../../src/entry/node.ts'
import { labHooks } from '../../src/lab/lab-feature.ts'
import { agentOf, nodeHooks } from '../../src/node/node-feature.ts'
import { isProtected } from '../../src/node/security.ts'
import type { StartContext } from '../../src/node/steps.ts'

it('a hook accepts only the arguments that it declares', () => {
  const neverCalled = (node: Node, start: StartContext): void => {
    isProtected(FEATURES, node.config)
    // @ts-expect-error
    isProtected(FEATURES, 42)
    // @ts-expect-error
    agentOf(FEATURES, node.config)?.started(node.config)
    for (const feature of nodeHooks(FEATURES)) {
      feature.beforeServices?.(node, start)
      // @ts-expect-error
      feature.beforeServices?.('not a node', start)
      // @ts-expect-error
      feature.beforeServices?.(node, null)
    }
    // @ts-expect-error
    for (const feature of labHooks(FEATURES)) feature.announcedBy?.(node)
  }
  expectTypeOf(neverCalled).toBeFunction()
})
