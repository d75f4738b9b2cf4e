// Lets the workers of one run share the bytecode of our modules, from Node 22 on. It is a set-up file of vitest.
// The campaigns go without it: some count steps by V8's coverage, which is coarser for cached code.

import nodeModule from 'node:module'

const { enableCompileCache, flushCompileCache } =
  /** @type {{ enableCompileCache?: (folder?: string) => void, flushCompileCache?: () => void }} */ (
    nodeModule
  )

enableCompileCache?.(process.env['PUTNEXT_TEST_BYTECODE'])

// Node writes the cache at a normal exit, but vitest kills a worker once that has answered this message.
process.prependListener('message', message => {
  if (Object(message).type === 'stop') flushCompileCache?.()
})
