// Makes the scripts that share no code with the rest of dist/. Each is one file of CommonJS.

import { build } from 'rolldown'

/** @param {string} root of the package, ending in a slash */
export async function buildStandalone(root) {
  /** @type {import('rolldown').OutputOptions} */
  const output = { format: 'cjs', strict: true, comments: false }
  // "putnext copies" loads this into a program. Only --require also reaches worker threads, and the script must share no
  // code with a Putnext that it counts.
  await build({
    cwd: root,
    input: `${root}src/tools/copies/preload.ts`,
    platform: 'node',
    output: { ...output, file: `${root}dist/copies/preload.cjs`, postBanner: '/* node:coverage disable */' },
  })
  // A thread has no compile cache, and the chunks with this one's few helpers would bring much of the stack along.
  await build({
    cwd: root,
    input: `${root}src/stack/host/process/stall-thread.ts`,
    platform: 'node',
    treeshake: { moduleSideEffects: false },
    output: { ...output, file: `${root}dist/host/stall-thread.cjs` },
  })
}
