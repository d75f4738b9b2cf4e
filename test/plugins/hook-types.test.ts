// @module-tag short
/** Calls of hooks are type-checked. The assertions here are for `npm run check`: they do nothing at run time. */
import { expectTypeOf, it } from 'vitest'
import { labPlugins } from '../../src/lab/plugin.ts'
import type { Node } from '../../src/node/node.ts'
import { agentOf, nodePlugins } from '../../src/node/plugin.ts'
import { isProtected } from '../../src/node/services/hooks.ts'
import type { StartContext } from '../../src/node/steps.ts'

it('a hook accepts only the arguments that it declares', () => {
  const neverCalled = (node: Node, start: StartContext): void => {
    isProtected(node.config)
    // @ts-expect-error
    isProtected(42)
    // @ts-expect-error
    agentOf(node.config)?.started(node.config)
    for (const plugin of nodePlugins()) {
      plugin.beforeServices?.(node, start)
      // @ts-expect-error
      plugin.beforeServices?.('not a node', start)
      // @ts-expect-error
      plugin.beforeServices?.(node, null)
    }
    // @ts-expect-error
    for (const plugin of labPlugins()) plugin.announcedBy?.(node)
  }
  expectTypeOf(neverCalled).toBeFunction()
})
