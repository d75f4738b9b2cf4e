// Makes the script that "putnext copies" loads into a program. Unlike the rest of dist/, it is one file of CommonJS:
// only --require also reaches worker threads, and the script must share no code with a Putnext that it counts.

import { build } from 'rolldown'

/** @param {string} root of the package, ending in a slash */
export async function buildPreload(root) {
  await build({
    cwd: root,
    input: `${root}src/tools/copies/preload.ts`,
    platform: 'node',
    output: { file: `${root}dist/copies/preload.cjs`, format: 'cjs', strict: true, comments: false },
  })
}
