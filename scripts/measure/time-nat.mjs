// Times docs/examples/modules/nat.ts against a NAT written by hand, or measures its allocations. Both are bundled, as
// dist/ is. Usage: node scripts/measure/time-nat.mjs [--heap]

import { fileURLToPath } from 'node:url'
import { build } from 'rolldown'
import { enterInstalled } from '../project/build/installed.mjs'

// Only for its Node and environment: the two NATs are driven through modules that the package does not export.
if (!process.argv.includes('--heap')) await enterInstalled()

/** @param {string} path */
const inTree = path => fileURLToPath(new URL(`../../${path}`, import.meta.url))
const ENTRY = ['docs/examples/modules/nat.ts', 'test/heap/nat.ts'].map(
  path => `export * from ${JSON.stringify(inTree(path))}`,
)

const file = inTree('build/time-nat.mjs')
await build({
  input: 'entry',
  platform: 'node',
  resolve: { alias: { 'putnext/packet': inTree('src/stack/packet/index.ts') } },
  plugins: [
    {
      name: 'entry',
      resolveId: id => (id === 'entry' ? id : null),
      load: id => (id === 'entry' ? ENTRY.join('\n') : null),
    },
  ],
  output: { file },
})
const { nat, natAllocation, natTimes } = await import(file)
if (process.argv.includes('--heap')) console.log(JSON.stringify(await natAllocation(nat)))
else console.table(natTimes(nat))
