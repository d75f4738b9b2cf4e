// Saves a worker's bytecode for the next workers of the run. It is a set-up file of vitest.

import nodeModule from 'node:module'

const { flushCompileCache } = /** @type {{ flushCompileCache?: () => void }} */ (nodeModule)

// Node writes the cache at a normal exit, but vitest kills a worker once that has answered this message.
process.prependListener('message', message => {
  if (Object(message).type === 'stop') flushCompileCache?.()
})
